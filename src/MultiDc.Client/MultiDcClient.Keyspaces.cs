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
        if (keyspace.Datacenters.IsDefaultOrEmpty
            && await ring.ConnectedAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false) is { } notConnected)
        {
            return notConnected;
        }

        var descriptor = keyspace;
        RingSnapshot? known = null;
        if (keyspace.Datacenters.IsDefaultOrEmpty)
        {
            known = await ring.RefreshAsync(cancellationToken).ConfigureAwait(false);
            var chosen = (known ?? RingSnapshot.Empty).ChooseDatacenters(keyspace.Name, AllDatacenters(known));
            descriptor = keyspace with { Datacenters = chosen };
        }

        if (descriptor.DescribeProblem() is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        if (ReleaseGate.DefaultDatacenters.Ask(known).IsYes)
        {
            // Silos choose, because only they see a replacement at once. Those of earlier releases need the list.
            descriptor = keyspace with { Datacenters = [] };
        }

        return descriptor.HasRegisters ? await CreateRegistersAsync(keyspace, cancellationToken).ConfigureAwait(false)
            : descriptor.HasFollowerCommits ? await ChangeWithoutEarlierSilosAsync(
                ReleaseGate.FollowerAnswers, keyspace.Name, grain => grain.DefineKeyspaceAsync(descriptor),
                earlier => EarlierSilos.RefuseFollowerCommits(keyspace.Name, earlier),
                static created => FindOtherFollowerCommits(created, true), cancellationToken).ConfigureAwait(false)
            : descriptor.HasTransactions ? await ChangeWithoutEarlierSilosAsync(
                ReleaseGate.Transactions, keyspace.Name, grain => grain.DefineKeyspaceAsync(descriptor),
                earlier => EarlierSilos.RefuseCreation(keyspace, earlier), FindLackOfTransactions, cancellationToken).ConfigureAwait(false)
            : descriptor.HasNoPolicy ? await ChangeRingAsync(grain => grain.CreateKeyspaceAsync(descriptor), cancellationToken).ConfigureAwait(false)
            : await ChangeRingAsync(grain => grain.DefineKeyspaceAsync(descriptor), cancellationToken).ConfigureAwait(false);
    }

    private Task<WriteResult> CreateRegistersAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        // Only silos know the witnesses, so they choose the default datacenters.
        var wanted = keyspace.Datacenters.IsDefault ? keyspace with { Datacenters = [] } : keyspace;
        return ChangeWithoutEarlierSilosAsync(
            ReleaseGate.Registers,
            keyspace.Name,
            grain => grain.DefineKeyspaceAsync(wanted),
            earlier => EarlierSilos.RefuseCreation(keyspace, earlier),
            static created => created.HasRegisters ? null : new Unknown(
                $"keyspace '{created.Name}' has Raft shards, not registers: a silo of an earlier release has taken the request. "
                + "Upgrade all silos, drop the keyspace, and create it again"),
            cancellationToken);
    }

    private static Unknown? FindLackOfTransactions(KeyspaceDescriptor keyspace) => keyspace.HasTransactions ? null : new(
        $"keyspace '{keyspace.Name}' has no transactions, as far as this client sees: a silo of an earlier release may have taken the "
        + "request. Upgrade all silos, and turn them on again");

    private static Unknown? FindOtherFollowerCommits(KeyspaceDescriptor keyspace, bool isOn) => keyspace.HasFollowerCommits == isOn
        ? null
        : new($"keyspace '{keyspace.Name}' does not show that setting for follower commits: a silo of an earlier release may have taken "
            + "the request. Upgrade all silos, and set it again");

    // A silo of release 0.2.0 or earlier would overlook registers and transactions in a request, and answer that it is applied. If it is
    // unknown whether one runs, the request is sent, and the ring shows afterwards what it has done.
    private async Task<WriteResult> ChangeWithoutEarlierSilosAsync(
        ReleaseGate gate, string keyspace, Func<IRingGrain, Task<WriteResult>> change, Func<string, Rejected> refuse,
        Func<KeyspaceDescriptor, Unknown?> findLack, CancellationToken cancellationToken)
    {
        var (known, problem) = await ring.GetAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        if (known is null)
        {
            return problem!;
        }

        known = await ring.RefreshAsync(cancellationToken).ConfigureAwait(false) ?? known;
        if (gate.Ask(known).Earlier is { } earlier && !(known.TryGetKeyspace(keyspace, out var present) && findLack(present) is null))
        {
            return refuse(EarlierSilos.Describe(earlier, known));
        }

        var result = await ChangeRingAsync(change, cancellationToken).ConfigureAwait(false);
        return result is Applied && await ring.RefreshAsync(cancellationToken).ConfigureAwait(false) is { } after
            && after.TryGetKeyspace(keyspace, out var changed) && findLack(changed) is { } lack ? lack : result;
    }

    // Connected datacenters also report datacenters that are missing in this client's options. Silos of release 0.1.0 do not, but then the
    // ring lists them. Otherwise it may also list silos of a datacenter that is not added yet.
    private ImmutableArray<DatacenterId> AllDatacenters(RingSnapshot? told)
    {
        var listed = told?.Members.Any(static member => member.Protocol == 0) == true ? told.Members : [];
        return [.. links.Datacenters.Concat(listed.Select(static member => member.Datacenter)).Distinct().Order()];
    }

    public Task<WriteResult> AlterKeyspaceAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        return change.FollowerCommits is { } isOn
            ? AlterWithFollowerCommitsAsync(keyspace, change, isOn, cancellationToken)
            : SendChangeAsync(keyspace, change, cancellationToken);
    }

    // Turning the option off is never refused. But an earlier silo would overlook that too, so the result is checked in both cases.
    private async Task<WriteResult> AlterWithFollowerCommitsAsync(
        string keyspace, KeyspaceChange change, bool isOn, CancellationToken cancellationToken)
    {
        var (known, problem) = await ring.GetAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        if (known is null)
        {
            return problem!;
        }

        if (isOn && ReleaseGate.FollowerAnswers.Ask(known).Earlier is { } earlier)
        {
            return EarlierSilos.RefuseFollowerCommits(keyspace, EarlierSilos.Describe(earlier, known));
        }

        var result = await SendChangeAsync(keyspace, change, cancellationToken).ConfigureAwait(false);
        return result is Applied && await ring.RefreshAsync(cancellationToken).ConfigureAwait(false) is { } after
            && after.TryGetKeyspace(keyspace, out var changed) && FindOtherFollowerCommits(changed, isOn) is { } other ? other : result;
    }

    private Task<WriteResult> SendChangeAsync(string keyspace, KeyspaceChange change, CancellationToken cancellationToken)
    {
        if (change.Purpose is { } purpose)
        {
            return ChangeWithoutEarlierSilosAsync(
                ReleaseGate.Purposes, keyspace, grain => grain.AlterKeyspaceAsync(keyspace, change),
                earlier => EarlierSilos.RefusePurpose(keyspace, earlier),
                changed => changed.Purpose == purpose ? null : new($"keyspace '{keyspace}' does not show that purpose. Set it again"),
                cancellationToken);
        }

        return change.SplitAtBytes > 0
            ? ChangeWithoutEarlierSilosAsync(
                ReleaseGate.Splits, keyspace, grain => grain.AlterKeyspaceAsync(keyspace, change),
                earlier => EarlierSilos.RefuseSplit(keyspace, earlier),
                changed => changed.SplitAtBytes == change.SplitAtBytes ? null : new($"keyspace '{keyspace}' does not show that size"),
                cancellationToken)
            : change.LeaderPolicy is { } policy
            ? ChangeWithoutEarlierSilosAsync(
                ReleaseGate.LeaderPolicies, keyspace, grain => grain.AlterKeyspaceAsync(keyspace, change),
                earlier => EarlierSilos.RefuseLeaderPolicy(keyspace, earlier),
                changed => changed.LeaderPolicy == policy ? null : new($"keyspace '{keyspace}' does not show that policy. Set it again"),
                cancellationToken)
            : change.TurnsTransactionsOn
            ? ChangeWithoutEarlierSilosAsync(
                ReleaseGate.Transactions, keyspace, grain => grain.AlterKeyspaceAsync(keyspace, change),
                earlier => EarlierSilos.RefuseTransactions(keyspace, earlier), FindLackOfTransactions, cancellationToken)
            : ChangeRingAsync(grain => grain.AlterKeyspaceAsync(keyspace, change), cancellationToken);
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
        return await ChangeRingAsync(grain => grain.DropKeyspaceAsync(keyspace, meant), cancellationToken, mayRepeat: meant is not null).ConfigureAwait(false);
    }

    public async Task<IReadOnlyList<KeyspaceDescriptor>?> ListKeyspacesAsync(CancellationToken cancellationToken) =>
        (await ring.GetAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false)).Ring?.Keyspaces;

    // Waits until a datacenter is connected and the ring's shard has a leader, as a write does.
    private Task<WriteResult> ChangeRingAsync(
        Func<IRingGrain, Task<WriteResult>> change, CancellationToken cancellationToken, bool mayRepeat = true) =>
        Disposal.OrEndedAsync(stop => ChangeRingUntilAsync(change, mayRepeat, stop), router.Ended, cancellationToken);

    private async Task<WriteResult> ChangeRingUntilAsync(
        Func<IRingGrain, Task<WriteResult>> change, bool mayRepeat, CancellationToken cancellationToken)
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
    private async Task<WriteResult> TryChangeRingAsync(
        Func<IRingGrain, Task<WriteResult>> change, bool mayRepeat, CancellationToken cancellationToken)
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
                && link.TryGetGrain<IRingGrain>(datacenter.Value, out var grain))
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
