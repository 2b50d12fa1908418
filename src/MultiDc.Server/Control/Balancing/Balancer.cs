using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control.Balancing;

/// <summary>
/// Spreads the replicas of this datacenter over its silos, and lets them leave silos that operators drain. It looks at the datacenter,
/// makes a <see cref="BalancePlan"/>, and begins the next moves. It remembers nothing that matters, so any silo can continue.
/// </summary>
internal sealed partial class Balancer(
    SystemShards shards, IDatacenterLinks links, ISiloTopology topology, ReplicaHomeClient stores, ReplicaMover mover, CopyProgress copies,
    SiloAuthenticator gate,
    TimeProvider time, ILogger<Balancer> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // What watches remember is in the memory of the replicas. If all replicas of a shard moved in a row, it would be forgotten.
    private static readonly TimeSpan Rest = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan LongestSilence = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan PauseWhenStuck = TimeSpan.FromSeconds(15);
    private const int AtOnce = 64;

    private readonly Dictionary<ReplicaAddress, long> silentSince = [];
    private readonly ConcurrentDictionary<ShardId, long> movedAt = [];
    private HashSet<ReplicaAddress> moving = [];
    private object? settled;
    private SettingsBroadcast? broadcast;
    private TimeSpan? lookAgainAfter;
    private long lookedAt;

    /// <summary>
    /// Continues the moves that are under way, and begins the next ones. The datacenter's ring grain calls this regularly.
    /// </summary>
    public async Task RunAsync(RingSnapshot ring)
    {
        var records = shards.GetRecords(Patience);
        broadcast ??= new(stores.SetRefillRateAsync, stores.SetLeavingAsync);
        BalanceSettings settings;
        ReadOnlyMemory<byte>? stored;
        try
        {
            (settings, stored) = await ReadSettingsAsync(records);
        }
        catch (RingUnavailableException)
        {
            // Perhaps the ring's own replica finds no place, because the silos do not agree on which of them are drained.
            await broadcast.RepeatAsync(topology.View, topology.SilosOf(links.Local));
            throw;
        }

        await broadcast.TellAsync(topology.View, topology.SilosOf(links.Local), settings);

        // An idle system costs nothing: look only if something has changed since every replica was in its place.
        var now = (topology.View, ring.Version, stored is { } bytes ? Convert.ToBase64String(bytes.Span) : "");
        if (now.Equals(settled) && (lookAgainAfter is not { } pause || time.GetElapsedTime(lookedAt) < pause))
        {
            return;
        }

        var view = await LookAsync(records, settings);
        var isWanted = settings.IsOn || settings.Leaving.Length > 0;
        if (view.Obstacle is not null || view.IsShared)
        {
            // Silos that share a store pass their replicas on by themselves.
            Settle(now, lookAgain: isWanted || view.Moving.Any());
            return;
        }

        await ContinueAsync(view, new(records));
        var plan = await PlanAsync(view);
        foreach (var move in plan.Next)
        {
            var outcome = await mover.MoveAsync(move.Seat, move.To);
            LogOrdered(logger, move.Seat, move.From, move.To, outcome.Failure is null ? "it begins" : $"{outcome.Failure}");
        }

        if (plan.Next.Count == 0 && moving.Count == 0)
        {
            Settle(now, lookAgain: isWanted && (plan.Later > 0 || plan.Stuck.Count > 0));
        }
        else
        {
            settled = null;
        }
    }

    /// <summary>Looks at the datacenter at the next call, because an operator has moved a replica.</summary>
    public void LookAgain() => settled = null;

    /// <summary>Returns how the replicas are spread, and what moves.</summary>
    public async Task<BalanceReport> DescribeAsync()
    {
        try
        {
            var records = shards.GetRecords(Patience);
            var view = await LookAsync(records, (await ReadSettingsAsync(records)).Settings);
            var datacenter = ToDatacenter(view, []);
            var counts = view.IsShared ? await CountRunningAsync(view)
                : datacenter.Seats.Where(static seat => seat.Home is not null).CountBy(static seat => seat.Home!).ToDictionary();
            var plan = view.Obstacle is { } obstacle ? new([], 0, 0, [obstacle])
                : view.IsShared ? new([], datacenter.Silos.Where(static silo => silo.IsLeaving)
                    .Sum(silo => counts.GetValueOrDefault(silo.Name)), 0, [])
                : await PlanAsync(view);
            var dropped = view.IsShared ? [] : view.DroppedReplicas;
            return new(
                null, view.Settings.IsOn, view.Settings.MovesAtOnce,
                [.. datacenter.Silos.Select(silo => new SiloShare(
                    silo.Name, silo.IsRunning, silo.IsLeaving, silo.Weight,
                    counts.GetValueOrDefault(silo.Name) + dropped.GetValueOrDefault(silo.Name)))],
                [.. await Task.WhenAll(view.Moving.Select(move => DescribeAsync(view, move.Seat, move.Home)))],
                plan.Next.Count + plan.Later, [.. plan.Stuck, .. view.IsShared ? [] : view.DroppedObstacles])
            {
                BytesPerSecond = view.Settings.BytesPerSecond,
            };
        }
        catch (Exception exception) when (exception is RingUnavailableException or FormatException)
        {
            return new(Unavailable(exception).Failure, false, 0, [], [], 0, []);
        }
    }

    /// <summary>
    /// Returns what moves now, and which silos are drained. Unlike <see cref="DescribeAsync()"/>, it does not plan what will move later.
    /// </summary>
    /// <param name="before">
    /// The last answer. While it holds, it is returned again. That costs one small read, however many replicas there are.
    /// </param>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<MovesUnderWay> FindMovesAsync(MovesUnderWay? before)
    {
        var records = shards.GetRecords(Patience);
        var seen = (topology.View, await records.GetRevisionAsync());
        if (before is not null && before.HoldsFor == seen)
        {
            return before;
        }

        var view = await LookAsync(records, (await ReadSettingsAsync(records)).Settings);
        ReplicaMove[] moves = [.. await Task.WhenAll(view.Moving.Select(move => DescribeAsync(view, move.Seat, move.Home)))];

        // A copy makes progress without a change of the ring. A silo that was silent can answer the next time.
        return new([.. moves], [.. ToDatacenter(view, []).Silos.Where(static silo => silo.IsLeaving).Select(static silo => silo.Name)])
        {
            HoldsFor = moves.Length == 0 && view.Running.All(static one => one.Store is not null) ? seen : null,
        };
    }

    // The store does not say which silo runs a replica.
    private async Task<Dictionary<string, int>> CountRunningAsync(BalanceView view)
    {
        var counts = new Dictionary<string, int>();
        foreach (var seats in view.Seats.Select(static seat => seat.Key).Chunk(AtOnce))
        {
            foreach (var status in await Task.WhenAll(seats.Select(GetStatusAsync)))
            {
                if (status is { State: "running" })
                {
                    counts[status.Silo] = counts.GetValueOrDefault(status.Silo) + 1;
                }
            }
        }

        return counts;
    }

    /// <summary>Changes the settings.</summary>
    public Task<OperatorReply> AlterAsync(BalanceChange change) => change.MovesAtOnce is < 1 or > 64
        ? Task.FromResult(Refuse(RejectionReason.InvalidArgument, $"{change.MovesAtOnce} moves at once: 1 to 64 are allowed"))
        : change.BytesPerSecond is < 0 or (> 0 and < RefillRate.Least) or > RefillRate.Most
        ? Task.FromResult(Refuse(
            RejectionReason.InvalidArgument,
            $"{change.BytesPerSecond} bytes per second: {RefillRate.Least} to {RefillRate.Most} are allowed, "
            + "or 0 for the silos' configuration"))
        : ChangeAsync((_, settings) => Task.FromResult<(BalanceSettings, OperatorReply?)>((
            settings with
            {
                IsOn = change.IsOn ?? settings.IsOn,
                MovesAtOnce = change.MovesAtOnce ?? settings.MovesAtOnce,
                BytesPerSecond = change.BytesPerSecond switch { null => settings.BytesPerSecond, 0 => null, var rate => rate },
            },
            null)));

    /// <summary>Lets all replicas leave a silo, or ends that.</summary>
    public Task<OperatorReply> DrainAsync(string silo, bool isLeaving) => ChangeAsync(async (records, settings) =>
    {
        var view = await LookAsync(records, settings);
        var known = ToDatacenter(view, []).Silos;
        if (known.FirstOrDefault(one => one.Name == silo || one.Name == $"{links.Local}/{silo}") is not { } found)
        {
            return (settings, Refuse(
                RejectionReason.InvalidArgument,
                $"there is no silo {silo} in {links.Local}. There are {string.Join(", ", known.Select(static one => one.Name))}"));
        }

        var others = settings.Leaving.Remove(found.Name);
        var next = settings with { Leaving = isLeaving ? [.. others.Append(found.Name).Order(StringComparer.Ordinal)] : others };
        if (isLeaving && view.Obstacle is { } obstacle)
        {
            return (settings, Refuse(RejectionReason.PreconditionFailed, obstacle));
        }

        // Nothing is written if the other silos are too few.
        var after = ToDatacenter(view with { Settings = next }, []);
        BalancedSilo[] silos = [.. after.Silos];
        var missing = !isLeaving ? []
            : view.IsShared && silos.Any(static silo => silo is { IsRunning: true, IsLeaving: false }) ? []
            : BalanceObstacles.DescribeMissingSilos(links.Local, silos, SeatedShard.AllOf(after.Seats, silos));
        return (next, missing.Count == 0 ? null : Refuse(RejectionReason.PreconditionFailed, missing[0]));
    });

    // Another operator may change them at the same time.
    private async Task<OperatorReply> ChangeAsync(
        Func<RingRecords, BalanceSettings, Task<(BalanceSettings Next, OperatorReply? Refusal)>> change)
    {
        var isWriting = false;
        try
        {
            var records = shards.GetRecords(Patience);
            var (settings, stored) = await ReadSettingsAsync(records);
            var (next, refusal) = await change(records, settings);
            var bytes = next.Serialize();
            if (refusal is not null || bytes.AsSpan().SequenceEqual(settings.Serialize()))
            {
                return refusal ?? new(null, false);
            }

            isWriting = true;
            return await records.TryReplaceAsync(BalanceSettings.KeyOf(links.Local), stored, bytes, null)
                ? new(null, true)
                : new(new Unknown("somebody else changed the settings, or the ring did not confirm it. Rerun the command"), false);
        }
        catch (Exception exception) when (exception is RingUnavailableException or FormatException)
        {
            return isWriting ? new(new Unknown(exception.Message), false) : Unavailable(exception);
        }
    }

    private void Settle(object seen, bool lookAgain) =>
        (settled, lookAgainAfter, lookedAt) = (seen, lookAgain ? PauseWhenStuck : null, time.GetTimestamp());

    private async Task<(BalanceSettings Settings, ReadOnlyMemory<byte>? Stored)> ReadSettingsAsync(RingRecords records)
    {
        var stored = await records.GetAsync(BalanceSettings.KeyOf(links.Local));
        return (stored is { } bytes ? BalanceSettings.Deserialize(bytes.Span) : BalanceSettings.Default, stored);
    }

    private async Task<BalanceView> LookAsync(RingRecords records, BalanceSettings settings)
    {
        var ring = await records.GetRingAsync();
        var registered = await new ReplicaHomes(records).ListAsync(links.Local, ring);
        var running = topology.SilosOf(links.Local);
        var ids = await stores.GetStoresAsync(running);
        return new(settings, registered, [.. running.Select((silo, i) => (silo, ids[i]))], ring);
    }

    // A new member whose silo was restarted must be woken. One whose silo stays away is given up.
    private async Task ContinueAsync(BalanceView view, ReplicaHomes register)
    {
        var now = time.GetTimestamp();
        HashSet<ReplicaAddress> before = moving;
        moving = [.. view.Moving.Select(static move => move.Seat)];
        foreach (var done in before.Except(moving))
        {
            movedAt[done.Shard] = now;
        }

        foreach (var (seat, home) in view.Moving)
        {
            var member = seat.Member(home.Next!.Turn);
            if (view.RunningSiloOf(home.Next.StoreId) is { } silo)
            {
                silentSince.Remove(member);
                await mover.BeginAsync(member, silo);
            }
            else if (!silentSince.TryAdd(member, now) && time.GetElapsedTime(silentSince[member], now) > LongestSilence
                && await GiveUpAsync(view, register, member, home.Next.StoreId))
            {
                silentSince.Remove(member);
                LogWithdrawn(logger, seat, home.Next.StoreId);
            }
        }
    }

    // The group decides: if the new member already has the vote, the replica has moved, although its silo is away.
    private async Task<bool> GiveUpAsync(BalanceView view, ReplicaHomes register, ReplicaAddress member, Guid store)
    {
        foreach (var place in PlacesOf(view, member))
        {
            try
            {
                if (links.TryGetLink(place.Datacenter, out var link) && link.IsUp
                    && link.TryGetGrain<IReplicaPeerGrain>(ReplicaAddress.Of(member.Shard, place).ToString(), out var peer))
                {
                    var reply = await peer.GiveUpJoiningAsync(member.Datacenter, member.Ordinal, store, gate.Own)
                        .WaitAsync(2 * Patience, time);
                    switch (reply.Outcome)
                    {
                        case JoinOutcome.Settled:
                            return await register.CompleteMoveAsync(member, store);
                        case JoinOutcome.NotTheHome:
                            return await register.WithdrawMoveAsync(member);
                        case JoinOutcome.UnderWay:
                            return false;
                    }
                }
            }
            catch (Exception exception)
            {
                LogNoStatus(logger, ReplicaAddress.Of(member.Shard, place), exception.Message);
            }
        }

        return false;
    }

    private IReadOnlyList<ReplicaPlace> PlacesOf(BalanceView view, ReplicaAddress replica) =>
        replica.Shard == ShardId.Ring ? shards.RingPlaces
        : view.Ring.TryGetGroup(replica.Shard.Keyspace, out var keyspace) ? keyspace.Places
        : [];

    private async Task<BalancePlan> PlanAsync(BalanceView view)
    {
        // Ask only about the shards that would move next.
        var heldUp = new HashSet<ReplicaAddress>();
        while (true)
        {
            var plan = BalancePlan.For(ToDatacenter(view, heldUp), view.Settings.MovesAtOnce);
            if (plan.Next.Count > 0 && mover.FindObstacle(view.Ring) is { } obstacle)
            {
                return plan with { Next = [], Later = plan.Next.Count + plan.Later, Stuck = [obstacle, .. plan.Stuck] };
            }

            var found = (await Task.WhenAll(plan.Next.Select(async move => (move.Seat, Problem: await FindProblemAsync(view, move.Seat)))))
                .Where(static one => one.Problem).Select(static one => one.Seat).ToArray();
            if (found.Length == 0)
            {
                return plan;
            }

            heldUp.UnionWith(found);
        }
    }

    private BalancedDatacenter ToDatacenter(BalanceView view, HashSet<ReplicaAddress> heldUp) => view.ToDatacenter(
        links.Local,
        shard => movedAt.TryGetValue(shard, out var at) && time.GetElapsedTime(at) < Rest,
        heldUp.Contains);

    private async Task<bool> FindProblemAsync(BalanceView view, ReplicaAddress seat)
    {
        var others = PlacesOf(view, seat).Where(place => place != seat.Place);
        var states = await Task.WhenAll(others.Select(place => GetStatusAsync(ReplicaAddress.Of(seat.Shard, place))));
        return !states.All(static status => status is { State: "running", Leader: not null });
    }

    private async Task<ReplicaStatus?> GetStatusAsync(ReplicaAddress replica)
    {
        try
        {
            return links.TryGetLink(replica.Datacenter, out var link) && link.IsUp
                && link.TryGetGrain<IReplicaGrain>(replica.ToString(), out var grain)
                ? await gate.Sign(grain).GetStatusAsync().WaitAsync(Patience, time)
                : null;
        }
        catch (Exception exception)
        {
            LogNoStatus(logger, replica, exception.Message);
            return null;
        }
    }

    private async Task<ReplicaMove> DescribeAsync(BalanceView view, ReplicaAddress seat, ReplicaHome home)
    {
        var status = await GetStatusAsync(seat.Member(home.Next!.Turn));
        var detail = status is null ? "its new silo does not answer"
            : status.Detail.Length > 0 ? $"{status.State}: {status.Detail}"
            : status.State;
        var copy = status is null ? null : await copies.FindAsync(seat, seat.Member(home.Next.Turn));
        return new(seat.ToString(), view.SiloOf(home.StoreId), view.SiloOf(home.Next.StoreId), detail)
        {
            CopiedBytes = copy?.Bytes, TotalBytes = copy?.TotalBytes, TimeLeft = copy?.TimeLeft,
        };
    }

    private static OperatorReply Refuse(RejectionReason reason, string detail) => new(new Rejected(reason, detail), false);

    private static OperatorReply Unavailable(Exception exception) =>
        Refuse(RejectionReason.Unavailable, $"the ring does not answer: {exception.Message}");

    [LoggerMessage(1180, LogLevel.Information, "Replica {Replica} moves from silo {From} to silo {To}: {Outcome}")]
    private static partial void LogOrdered(ILogger logger, ReplicaAddress replica, string from, string to, string outcome);

    [LoggerMessage(
        1181, LogLevel.Warning,
        "The move of replica {Replica} has ended: its target, the silo with store {StoreId}, has been unavailable for too long")]
    private static partial void LogWithdrawn(ILogger logger, ReplicaAddress replica, Guid storeId);

    [LoggerMessage(1182, LogLevel.Debug, "Replica {Replica} did not report its status: {Reason}")]
    private static partial void LogNoStatus(ILogger logger, ReplicaAddress replica, string reason);
}
