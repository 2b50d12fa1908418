using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Manages keyspaces. They are stored in the ring, which the ring grain of any datacenter can change.</summary>
internal sealed partial class MultiDcClient
{
    private static readonly TimeSpan ChangePause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestChangePause = TimeSpan.FromSeconds(1);

    public Task<WriteResult> CreateKeyspaceAsync(string keyspace, int shardCount, CancellationToken cancellationToken) =>
        CreateKeyspaceAsync(new KeyspaceDescriptor(keyspace, shardCount, default), cancellationToken);

    public async Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keyspace);

        // Silos choose the default datacenters, because only they know the witnesses and see a replacement at once.
        var wanted = keyspace.Datacenters.IsDefault ? keyspace with { Datacenters = [] } : keyspace;
        return await ChangeRingAsync<IRingGrain>(grain => grain.DefineKeyspaceAsync(wanted), cancellationToken).ConfigureAwait(false);
    }

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        return ChangeRingAsync<IRingGrain>(grain => grain.AlterKeyspaceAsync(keyspace, change), cancellationToken);
    }

    public async Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken)
    {
        var (known, problem) = await ring.GetAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        if (known is null)
        {
            return problem!;
        }

        // Drop only the keyspace that the caller knows, not one that is created under its name meanwhile. If a datacenter lags behind, the
        // incarnation is not known. Then the drop must not be repeated.
        var meant = known.TryGetKeyspace(keyspace, out var found) ? found.Incarnation : (ulong?)null;
        return await ChangeRingAsync<IOperatorGrain>(
            grain => grain.DropKeyspaceAsync(keyspace, meant), cancellationToken, mayRepeat: meant is not null).ConfigureAwait(false);
    }

    public Task<WriteResult> RestoreKeyspaceAsync(string keyspace, RingVersion? droppedIn, CancellationToken cancellationToken) =>
        ChangeDroppedAsync(grain => grain.RestoreKeyspaceAsync(keyspace, droppedIn?.Value), droppedIn, cancellationToken);

    public Task<WriteResult> EraseKeyspaceAsync(string keyspace, RingVersion? droppedIn, CancellationToken cancellationToken) =>
        ChangeDroppedAsync(grain => grain.EraseKeyspaceAsync(keyspace, droppedIn?.Value), droppedIn, cancellationToken);

    public async Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken) =>
        (await ring.GetAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false)).Ring?.Keyspaces;

    // Without a number, a repeated request could mean another keyspace that was dropped under this name meanwhile.
    private Task<WriteResult> ChangeDroppedAsync(
        Func<IOperatorGrain, Task<OperatorReply>> change, RingVersion? droppedIn, CancellationToken cancellationToken) =>
        ChangeRingAsync<IOperatorGrain>(
            async grain => (await change(grain).ConfigureAwait(false)).Failure ?? new Applied(default), cancellationToken,
            mayRepeat: droppedIn is not null);

    // Waits until a datacenter is connected and the ring's shard has a leader, as a write does.
    private Task<WriteResult> ChangeRingAsync<TGrain>(
        Func<TGrain, Task<WriteResult>> change, CancellationToken cancellationToken, bool mayRepeat = true)
        where TGrain : class, IGrainWithStringKey =>
        Disposal.OrEndedAsync(stop => ChangeRingUntilAsync(change, mayRepeat, stop), router.Ended, cancellationToken);

    private async Task<WriteResult> ChangeRingUntilAsync<TGrain>(
        Func<TGrain, Task<WriteResult>> change, bool mayRepeat, CancellationToken cancellationToken)
        where TGrain : class, IGrainWithStringKey
    {
        var deadline = new Deadline(time, options.DefaultTimeout);
        var backoff = new Backoff(ChangePause, LongestChangePause);
        while (true)
        {
            if (await ring.ConnectedAsync(deadline.Remaining, cancellationToken).ConfigureAwait(false) is { } notConnected)
            {
                return notConnected;
            }

            var outcome = await TryChangeRingAsync(change, mayRepeat, cancellationToken).ConfigureAwait(false);
            var pause = backoff.Next();
            if (outcome is not Rejected { Reason: RejectionReason.Unavailable } || deadline.Remaining <= pause)
            {
                return outcome;
            }

            // Silos write every attempt to their audit log.
            await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    // Nearly all these changes can be repeated safely. So after an unknown outcome, try another datacenter.
    private async Task<WriteResult> TryChangeRingAsync<TGrain>(
        Func<TGrain, Task<WriteResult>> change, bool mayRepeat, CancellationToken cancellationToken)
        where TGrain : class, IGrainWithStringKey
    {
        WriteResult last = new Rejected(RejectionReason.Unavailable, "no datacenter is connected");
        Unknown? mayHaveHappened = null;
        var wasAsked = false;
        var inOrder = links.Datacenters.OrderBy(d => links.TryGetLink(d, out var way) && way.IsUp ? 0 : 1)
            .ThenBy(d => d == links.Local ? 0 : 1);
        foreach (var datacenter in inOrder)
        {
            // A call to a datacenter that is down would only turn the refusal of another one into an unknown outcome.
            if (links.TryGetLink(datacenter, out var link) && (link.IsUp || !wasAsked)
                && link.TryGetGrain<TGrain>(datacenter.Value, out var grain))
            {
                var askedAt = time.GetTimestamp();
                wasAsked = true;
                try
                {
                    last = await change(grain).WaitAsync(WaitTime.Finite(options.DefaultTimeout), time, cancellationToken)
                        .ConfigureAwait(false);
                }
                catch (Exception exception)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    last = new Unknown($"datacenter {datacenter} did not answer" + (exception is TimeoutException
                        ? $" within {time.GetElapsedTime(askedAt).TotalSeconds:0.#} s" : $": {exception.Message}"));
                }

                // These answers are true for every attempt. Other rejections concern only the last attempt.
                if (last is Applied or Rejected { Reason: RejectionReason.InvalidArgument or RejectionReason.UnknownKeyspace })
                {
                    // This client's next calls should see the change. If no datacenter returns the ring, the client learns of the change
                    // later.
                    await ring.RefreshAsync(cancellationToken, changedBy: datacenter).ConfigureAwait(false);

                    // An earlier attempt may have dropped the keyspace.
                    return mayHaveHappened is not null && last is Rejected { Reason: RejectionReason.UnknownKeyspace } gone ? new Unknown($"{mayHaveHappened.Detail}; now {gone.Detail}") : last;
                }

                mayHaveHappened ??= last as Unknown;
                if (last is Rejected { Reason: not RejectionReason.Unavailable } || (last is Unknown && !mayRepeat))
                {
                    break;
                }
            }
        }

        return mayHaveHappened ?? last;
    }
}
