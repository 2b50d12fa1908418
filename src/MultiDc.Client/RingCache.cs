using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Client;

/// <summary>
/// The client's copy of the ring. It comes from the local datacenter, or from another one if that is down. It is used only to find
/// replicas: a replica rejects keys that do not belong to it.
/// </summary>
internal sealed partial class RingCache(IDatacenterLinks links, TimeProvider time, ILogger<RingCache> logger, TimeSpan? refreshPeriod = null)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxCallTimeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);
    private const string NoRing =
        "it is up, but the system is not ready: at its first start the silos of all datacenters must run, later those of most";

    private readonly Lock adopting = new();
    private volatile RingSnapshot? snapshot;
    private volatile Task searching = Task.CompletedTask;
    private long toldAt;
    private int refreshing;
    private volatile bool isWithoutRing;

    /// <summary>Cancelled when the client is disposed of. Nobody waits here any more then.</summary>
    public CancellationToken Ended { get; init; }

    /// <summary>This copy. Null until a datacenter has returned a ring.</summary>
    public RingSnapshot? Known => snapshot;

    /// <summary>Finds a keyspace. If it is not in this copy, asks the datacenters until one returns a ring or the time is over.</summary>
    /// <returns>The keyspace, or why there is none.</returns>
    public async ValueTask<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindAsync(string name, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (snapshot is { } ring && ring.TryGetKeyspace(name, out var keyspace))
        {
            RefreshNowAndThen();
            return (keyspace, null);
        }

        if (RequestLimits.DescribeProblem(name) is { } tooLong)
        {
            return (null, new(RejectionReason.InvalidArgument, tooLong));
        }

        var (newest, problem) = await GetAsync(timeout, cancellationToken).ConfigureAwait(false);
        if (newest is null)
        {
            return (null, problem);
        }

        if (newest.TryGetKeyspace(name, out keyspace))
        {
            return (keyspace, null);
        }

        var others = string.Join(", ", newest.Keyspaces.Select(static k => $"'{k.Name}'"));
        return (null, new(RejectionReason.UnknownKeyspace, $"there is no keyspace '{name}'; there are {others}"));
    }

    /// <summary>Asks the datacenters until one returns its ring or the time is over.</summary>
    /// <returns>The ring, or why there is none.</returns>
    public Task<(RingSnapshot? Ring, Rejected? Problem)> GetAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        AskUntilAsync(timeout, waitsForSystem: true, cancellationToken);

    /// <summary>The same, but it returns null at once if the datacenters answer that they have no ring yet.</summary>
    public async Task<RingSnapshot?> GetIfReadyAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        (await AskUntilAsync(timeout, waitsForSystem: false, cancellationToken).ConfigureAwait(false)).Ring;

    /// <summary>Finds the shards that a split has made, or the keyspace that was created under the name of a dropped one.</summary>
    /// <returns>The new keyspace. Null if there is none, or if this client already knew it.</returns>
    public async Task<KeyspaceDescriptor?> FindSuccessorAsync(KeyspaceDescriptor gone, CancellationToken cancellationToken)
    {
        // At a split, all requests come here at once. They wait for the first, which brings the ring.
        await searching.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Find()?.DescendsFrom(gone.Group) != true)
        {
            await (searching = RefreshAsync(cancellationToken)).ConfigureAwait(false);
        }

        // This datacenter may have missed the switch.
        foreach (var other in links.Datacenters.TakeWhile(_ => Find() is { Split: not null } same && same.Group == gone.Group))
        {
            await RefreshAsync(cancellationToken, other).ConfigureAwait(false);
        }

        return Find() is { } found && found.Group != gone.Group ? found : null;

        KeyspaceDescriptor? Find() => snapshot is { } ring && ring.TryGetKeyspace(gone.Name, out var named) ? named : null;
    }

    /// <summary>Waits until a datacenter is connected. A new client is not connected yet.</summary>
    /// <returns>Why none is connected. Null if one is.</returns>
    public async Task<Rejected?> ConnectedAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        while (!Links().Any(static link => link.TryGetGrain<IRingGrain>(link.Datacenter.Value, out _)))
        {
            ObjectDisposedException.ThrowIf(Ended.IsCancellationRequested, typeof(IMultiDcClient));
            if (DescribeRefusal() is { } refusal)
            {
                return refusal;
            }

            if (time.GetElapsedTime(startedAt) + RetryPause >= WaitTime.Finite(timeout))
            {
                return new(RejectionReason.Unavailable, $"no datacenter is ready: {DescribeTroubles()}");
            }

            await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Asks the datacenters, the preferred one first, until one returns its ring. Null if none does.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="changedBy">The datacenter that has just changed the ring. It is asked first, because the others may lag.</param>
    /// <exception cref="ObjectDisposedException">The client is disposed of.</exception>
    public async Task<RingSnapshot?> RefreshAsync(CancellationToken cancellationToken, DatacenterId? changedBy = null) =>
        (await Disposal.OrEndedAsync(stop => AskAllAsync(changedBy, CallTimeout, stop), Ended, cancellationToken).ConfigureAwait(false))
            .Ring;

    private async Task<(RingSnapshot? Ring, Rejected? Problem)> AskUntilAsync(
        TimeSpan timeout, bool waitsForSystem, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        var callTimeout = CallTimeout;
        while (true)
        {
            var round = await Disposal.OrEndedAsync(stop => AskAllAsync(null, callTimeout, stop), Ended, cancellationToken)
                .ConfigureAwait(false);
            if (round.Ring is not null)
            {
                return (round.Ring, null);
            }

            if (DescribeRefusal() is { } refusal)
            {
                return (null, refusal);
            }

            var left = WaitTime.Finite(timeout) - time.GetElapsedTime(startedAt) - RetryPause;
            if (left <= TimeSpan.Zero || (round.IsWithoutRing && !waitsForSystem))
            {
                return (null, new(RejectionReason.Unavailable, $"no datacenter is ready: {DescribeTroubles()}"));
            }

            // With a fixed timeout, every answer of a slow datacenter would be too late.
            if (round.TimedOut)
            {
                var share = left / links.Datacenters.Count;
                callTimeout = new(Math.Clamp(Math.Min(2 * callTimeout.Ticks, share.Ticks), CallTimeout.Ticks, MaxCallTimeout.Ticks));
            }

            await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<Round> AskAllAsync(DatacenterId? changedBy, TimeSpan callTimeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        isWithoutRing = false;
        var round = default(Round);
        var inOrder = links.Datacenters
            .OrderBy(d => d == changedBy ? 0 : 1)
            .ThenBy(d => links.TryGetLink(d, out var way) && way.IsUp ? 0 : 1)
            .ThenBy(d => d == links.Local ? 0 : 1);
        foreach (var datacenter in inOrder)
        {
            if (!links.TryGetLink(datacenter, out var link) || !link.TryGetGrain<IRingGrain>(datacenter.Value, out var ringGrain))
            {
                continue;
            }

            try
            {
                var told = await ringGrain.GetSnapshotAsync(default).WaitAsync(callTimeout, time, cancellationToken).ConfigureAwait(false);
                if (told is not null)
                {
                    return round with { Ring = Newer(told) };
                }

                isWithoutRing = true;
                round = round with { IsWithoutRing = true };
            }
            catch (Exception exception)
            {
                cancellationToken.ThrowIfCancellationRequested();
                LogNotTold(logger, datacenter, exception.Message);
                round = round with { TimedOut = round.TimedOut || exception is TimeoutException };
            }
        }

        return round;
    }

    // Do not wait if the gateways belong to another system, because that will not change.
    private Rejected? DescribeRefusal()
    {
        var refused = Links().Where(static link => link.Refusal is not null).ToArray();
        return refused.Length == 0 || Links().Any(static link => link.Refusal is null)
            ? null
            : new(
                RejectionReason.InvalidArgument,
                string.Join("; ", refused.Select(static link => $"datacenter {link.Datacenter} is not used: {link.Refusal}")));
    }

    private string DescribeTroubles()
    {
        var known = Links().ToArray();
        var troubles = string.Join("; ", known.Select(link => $"{link.Datacenter}{GatewaysOf(link)}: {DescribeTrouble(link)}"));
        return known.Any(static link => link.IsUp)
            ? troubles
            : $"{troubles}. Check that the silos run, and that Gateways lists the addresses and gateway ports of silos";

        static string GatewaysOf(IDatacenterLink link) => link.Gateways.Count > 0 ? $" ({string.Join(", ", link.Gateways)})" : "";
    }

    private string DescribeTrouble(IDatacenterLink link) =>
        link.Trouble ?? (link.IsUp && isWithoutRing && snapshot is null ? NoRing : "it does not answer");

    private IEnumerable<IDatacenterLink> Links()
    {
        foreach (var datacenter in links.Datacenters)
        {
            if (links.TryGetLink(datacenter, out var link))
            {
                yield return link;
            }
        }
    }

    // An old copy of the ring leads to the right shard, or to one that says that it is gone. But a keyspace's options and replicas
    // may change, and this refresh finds out.
    private void RefreshNowAndThen()
    {
        if (refreshPeriod is { } period && time.GetElapsedTime(Interlocked.Read(ref toldAt)) > period && Interlocked.Exchange(ref refreshing, 1) == 0)
        {
            _ = RefreshInBackgroundAsync();
        }
    }

    private async Task RefreshInBackgroundAsync()
    {
        try
        {
            await RefreshAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The client is disposed of, so nobody needs the ring.
        }
        finally
        {
            // Wait for the next period, even if no datacenter has returned a ring.
            Interlocked.Exchange(ref toldAt, time.GetTimestamp());
            Interlocked.Exchange(ref refreshing, 0);
        }
    }

    // A datacenter may return an older ring than another one did before. But the ring of another founding is the one in use, whatever its
    // version: a silo may have founded a system by mistake, and then got its disk back.
    private RingSnapshot Newer(RingSnapshot told)
    {
        Interlocked.Exchange(ref toldAt, time.GetTimestamp());
        lock (adopting)
        {
            return snapshot is { } known && known.Founding == told.Founding && !told.Replaces(known) ? known : snapshot = told;
        }
    }

    [LoggerMessage(4000, LogLevel.Debug, "Datacenter {Datacenter} did not return its ring: {Reason}")]
    private static partial void LogNotTold(ILogger logger, DatacenterId datacenter, string reason);

    /// <summary>The result of asking each datacenter once.</summary>
    private readonly record struct Round(RingSnapshot? Ring, bool IsWithoutRing, bool TimedOut);
}
