using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>Creates, alters, drops, restores and erases keyspaces. Each order is one change of the ring.</summary>
internal sealed partial class KeyspaceOrders(
    IDatacenterLinks links, DatacenterOrders datacenters, DroppedReplicaEndings endings, ISiloTopology topology,
    IOptions<MultiDcOptions> options, TimeProvider time, ILogger<KeyspaceOrders> logger)
{
    private readonly SystemDatacenters system = new(links);
    private readonly ConcurrentDictionary<string, bool> withheld = [];

    /// <summary>Why a system with these datacenters never takes the keyspace. Null if it may.</summary>
    public static Rejected? FindProblem(KeyspaceDescriptor keyspace, IReadOnlyList<DatacenterId> datacenters)
    {
        var unknown = keyspace.Datacenters.FirstOrDefault(d => !datacenters.Contains(d));
        if (keyspace.DescribeProblem() is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        if (unknown != default)
        {
            return new Rejected(RejectionReason.UnknownDatacenter, $"keyspace '{keyspace.Name}': there is no datacenter '{unknown}'");
        }

        return Names.IsSystemKeyspace(keyspace.Name)
            ? new(RejectionReason.InvalidArgument, $"'{keyspace.Name}': names that begin with 'multidc.' are reserved")
            : null;
    }

    /// <summary>Creates a keyspace. Changes nothing if it exists already.</summary>
    public async Task<WriteResult> CreateAsync(KeyspaceDescriptor keyspace, RingChange change)
    {
        var known = links.Datacenters;
        if (keyspace.Datacenters.IsDefaultOrEmpty)
        {
            var ring = RingSnapshot.Empty;
            if (await change(now => ring = now) is not Applied and var notRead)
            {
                return notRead;
            }

            known = system.List(ring);
            keyspace = keyspace with { Datacenters = ChooseDatacenters(keyspace, ring) };
        }

        if (FindProblem(keyspace, known) is { } problem)
        {
            return problem;
        }

        // Clients need not know the witnesses. But if a client names them, they must be the right ones.
        var witnesses = WitnessesOf(keyspace.Datacenters);
        if (!keyspace.Witnesses.IsDefaultOrEmpty && !keyspace.Witnesses.SequenceEqual(witnesses))
        {
            var otherwise = ShardDescriptor.DescribeOtherWitnesses("the request names", keyspace.Witnesses, witnesses);
            return new Rejected(RejectionReason.InvalidArgument, $"keyspace '{keyspace.Name}': {otherwise}");
        }

        var complete = keyspace with { Witnesses = witnesses };
        if (complete.DescribeProblem() is { } withWitnesses)
        {
            return new Rejected(RejectionReason.InvalidArgument, withWitnesses);
        }

        try
        {
            Rejected? refusal = null;
            var written = await change(ring =>
            {
                refusal = FindRefusal(datacenters.Require(ring, complete.Datacenters), complete);
                return refusal is null ? WithNew(ring, complete) : ring;
            });
            return refusal ?? written;
        }
        catch (ArgumentException exception)
        {
            return new Rejected(RejectionReason.InvalidArgument, exception.Message);
        }
    }

    // The choice never depends on which datacenters respond.
    private ImmutableArray<DatacenterId> ChooseDatacenters(KeyspaceDescriptor keyspace, RingSnapshot ring)
    {
        // Three acceptors survive the loss of one. With fewer, the witnesses stay in, and the refusal says why they cannot.
        var current = ring.ChooseDatacenters(keyspace.Name, system.List(ring));
        var withData = current.RemoveAll(links.Witnesses.Contains);
        return keyspace.HasRegisters && withData.Length >= 3 ? withData : current;
    }

    /// <summary>Adds the keyspaces of this silo's configuration that the ring lacks, as soon as it takes them.</summary>
    public RingSnapshot WithConfigured(RingSnapshot ring)
    {
        // All datacenters have just founded the ring. Clients that saw it without its keyspaces would be told that there are none.
        var isFirst = ring.Keyspaces.IsEmpty && ring.LastDrop == default;
        foreach (var configured in options.Value.Keyspaces.Where(one => !ring.TryGetKeyspace(one.Name, out _)))
        {
            var keyspace = ring.MoveToSuccessors(
                new(configured.Name, configured.ShardCount, [.. links.FoundingDatacenters.Order()], links.Witnesses)
                {
                    HasFollowerCommits = configured.HasFollowerCommits,
                    HasTransactions = configured.HasTransactions,
                });
            if ((isFirst ? KeyspaceAdmission.FindExcess(ring, keyspace) : FindRefusal(ring, keyspace)) is not { } refusal)
            {
                ring = WithNew(ring, keyspace);
            }
            else if (withheld.TryAdd(keyspace.Name, true))
            {
                LogWithheld(logger, refusal.Detail);
            }
        }

        return ring;
    }

    private Rejected? FindRefusal(RingSnapshot ring, KeyspaceDescriptor keyspace) => ring.TryGetKeyspace(keyspace.Name, out _)
        ? null
        : KeyspaceAdmission.FindExcess(ring, keyspace) ?? KeyspaceAdmission.FindReplaced(ring, keyspace)
            ?? FindAbsence(ring, keyspace);

    private Rejected? FindAbsence(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        var shortfall = Attendance.FindShortfall(keyspace, ring, links, Attendance.Of(links, topology));
        return shortfall is null ? null : new(
            RejectionReason.Unavailable,
            $"keyspace '{keyspace.Name}' is not created, because {shortfall}. Wait, or choose other datacenters for it");
    }

    /// <inheritdoc cref="IKeyspaceResetGrain.ResetKeyspaceAsync"/>
    public Task<WriteResult> ResetAsync(string keyspace, Revision above, RingChange change) => EndAsync(keyspace, "", change, ring =>
        !ring.TryGetKeyspace(keyspace, out var present) ? throw new KeyNotFoundException($"there is no keyspace '{keyspace}'")
        : present.FirstIndex > above.Value ? ring
        : FindAbsence(ring, present.Changed) is { } absence ? throw new ArgumentException(absence.Detail)
        : WithNew(ring.WithDropped(keyspace, null, time.GetUtcNow()), present.Changed with { FirstIndex = above.Value }));

    private RingSnapshot WithNew(RingSnapshot ring, KeyspaceDescriptor keyspace) => keyspace.FirstIndex > FirstNumbers.MaxAbove
        ? throw new ArgumentException(
            $"keyspace '{keyspace.Name}' cannot begin above revision {keyspace.FirstIndex}; at most {FirstNumbers.MaxAbove} is allowed")
        : ring.WithKeyspace(keyspace with
        {
            FirstIndex = FirstNumbers.IndexAt(ring, keyspace.FirstIndex, time.GetUtcNow()),
            LeaderPolicy = LeaderPolicyOf(keyspace, ring),
            HasTransactions = GetsTransactions(keyspace, ring),
        });

    /// <summary>True if a keyspace is created with transactions. The default does not apply to one that exists.</summary>
    public static bool GetsTransactions(KeyspaceDescriptor keyspace, RingSnapshot ring) =>
        keyspace.HasTransactions || !(keyspace.DeclinesTransactions || keyspace.HasRegisters || ring.TryGetKeyspace(keyspace.Name, out _));

    /// <summary>The policy with which a keyspace is created. One that exists keeps its own.</summary>
    public static LeaderPolicy? LeaderPolicyOf(KeyspaceDescriptor keyspace, RingSnapshot ring) =>
        keyspace.LeaderPolicy ?? (keyspace.HasRegisters || ring.TryGetKeyspace(keyspace.Name, out _) ? null : LeaderPolicy.Auto);

    /// <summary>Changes the options of a keyspace.</summary>
    public static async Task<WriteResult> AlterAsync(string keyspace, KeyspaceChange altered, RingChange change)
    {
        try
        {
            return await change(ring => ring.WithChange(keyspace, altered));
        }
        catch (KeyNotFoundException exception)
        {
            return new Rejected(RejectionReason.UnknownKeyspace, exception.Message);
        }
        catch (ArgumentException exception)
        {
            return new Rejected(RejectionReason.InvalidArgument, exception.Message);
        }
    }

    /// <summary>Drops a keyspace permanently.</summary>
    public Task<WriteResult> DropForGoodAsync(string keyspace, ulong? incarnation, RingChange change) =>
        DropAsync(keyspace, "permanently ", change, ring => ring.WithoutKeyspace(keyspace, incarnation));

    /// <summary>Drops a keyspace, so that it can be restored.</summary>
    public Task<WriteResult> DropAsync(string keyspace, ulong? incarnation, RingChange change) =>
        DropAsync(keyspace, "", change, ring => ring.WithDropped(keyspace, incarnation, time.GetUtcNow()));

    /// <summary>Brings a dropped keyspace back.</summary>
    public Task<OperatorReply> RestoreAsync(string keyspace, ulong? drop, RingChange change) =>
        ChangeDroppedAsync(keyspace, drop, change, (ring, dropped) =>
            system.DescribeWhyNotRestored(ring, dropped.Keyspace) is { } obstacle
                ? throw new ArgumentException(obstacle) : ring.WithRestored(dropped));

    /// <summary>Gives a dropped keyspace up, so that silos erase its data.</summary>
    public static Task<OperatorReply> EraseAsync(string keyspace, ulong? drop, RingChange change) =>
        ChangeDroppedAsync(keyspace, drop, change, static (ring, dropped) => ring.WithErased(dropped));

    private static async Task<OperatorReply> ChangeDroppedAsync(
        string keyspace, ulong? drop, RingChange change, Func<RingSnapshot, DroppedKeyspace, RingSnapshot> next)
    {
        try
        {
            return await change(ring => next(ring, ring.FindDropped(keyspace, drop))) is not Applied and var failure
                ? new(failure, false)
                : new(null, true);
        }
        catch (KeyNotFoundException exception)
        {
            return new(new Rejected(RejectionReason.UnknownKeyspace, exception.Message), false);
        }
        catch (ArgumentException exception)
        {
            return new(new Rejected(RejectionReason.PreconditionFailed, exception.Message), false);
        }
    }

    private async Task<WriteResult> DropAsync(string keyspace, string how, RingChange change, Func<RingSnapshot, RingSnapshot> drop)
    {
        if (Names.IsSystemKeyspace(keyspace))
        {
            return new Rejected(RejectionReason.InvalidArgument, $"keyspace '{keyspace}' is reserved for the system");
        }

        if (options.Value.Keyspaces.Any(configured => configured.Name == keyspace))
        {
            return new Rejected(
                RejectionReason.InvalidArgument,
                $"keyspace '{keyspace}' is in the silos' configuration (MultiDc:Keyspaces), which would create it again. "
                    + "Remove it there first");
        }

        return await EndAsync(keyspace, how, change, drop);
    }

    // Takes a keyspace out of the ring, and ends its replicas.
    private async Task<WriteResult> EndAsync(string keyspace, string how, RingChange change, Func<RingSnapshot, RingSnapshot> drop)
    {
        KeyspaceDescriptor? dropped = null;
        var after = RingSnapshot.Empty;
        WriteResult changed;
        try
        {
            changed = await change(ring =>
            {
                after = drop(ring);
                dropped = ring.Keyspaces.First(k => k.Name == keyspace);
                return after;
            });
        }
        catch (KeyNotFoundException exception)
        {
            return new Rejected(RejectionReason.UnknownKeyspace, exception.Message);
        }
        catch (ArgumentException exception)
        {
            return new Rejected(RejectionReason.PreconditionFailed, exception.Message);
        }

        if (changed is not Applied || after.Keyspaces.Any(present => present.Group == dropped!.Group))
        {
            return changed;
        }

        LogDropped(logger, links.Local, dropped!.Group);
        var serving = await endings.EndEverywhereAsync(after, dropped);
        return serving == 0 ? changed : new Unknown(
            $"keyspace '{keyspace}' is {how}dropped, but "
            + $"{(dropped.HasRegisters ? "its acceptors" : $"{serving} of its {dropped.ShardCount} shards")} have not confirmed it yet. "
            + "They may serve requests until they do");
    }

    private ImmutableArray<DatacenterId> WitnessesOf(ImmutableArray<DatacenterId> datacenters) =>
        [.. datacenters.Where(d => links.Witnesses.Contains(d))];

    [LoggerMessage(1354, LogLevel.Warning, "MultiDc:Keyspaces: {Refusal}. The silo keeps retrying")]
    private static partial void LogWithheld(ILogger logger, string refusal);

    [LoggerMessage(1110, LogLevel.Information, "Ring of datacenter {Datacenter}: keyspace '{Keyspace}' is dropped")]
    private static partial void LogDropped(ILogger logger, DatacenterId datacenter, string keyspace);
}
