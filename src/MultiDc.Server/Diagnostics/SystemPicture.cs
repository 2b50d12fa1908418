using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>What this silo knows about the system at one moment.</summary>
/// <param name="At">The moment.</param>
/// <param name="Ring">The keyspaces. Empty if this silo knows none yet.</param>
/// <param name="Datacenters">All datacenters.</param>
internal sealed record SystemPicture(DateTimeOffset At, RingSnapshot Ring, ImmutableArray<DatacenterPicture> Datacenters)
{
    private const int MaxLostSilos = 200;

    /// <summary>The silos that answer, with their datacenters.</summary>
    public IEnumerable<(DatacenterId Datacenter, SiloReport Silo)> Silos => Datacenters.SelectMany(
        static datacenter => datacenter.Report?.Silos ?? [], static (datacenter, silo) => (datacenter.Name, silo));

    /// <summary>The silos that are degraded or recovering, including those that only other silos can reach.</summary>
    public IReadOnlyList<Degradation> Verdicts =>
        field ??= Degradation.Merge(Silos.Select(static at => (at.Datacenter, at.Silo.Name, at.Silo.Verdicts)));

    /// <summary>The links that work now but would not survive a restart, in sentences for operators.</summary>
    public IEnumerable<string> LinksAtRisk => Grains.LinkProblem.Describe(
        Silos.SelectMany(static at => at.Silo.LinkProblems ?? [], static (at, problem) => (FullNameOf(at), problem)));

    /// <summary>The shards.</summary>
    public ShardTable Table { get => field ??= new(this, null); private init; }

    /// <summary>All shards, with the ring's own one first.</summary>
    public IReadOnlyList<ShardPicture> Shards => Table.Shards;

    /// <summary>Pairs of datacenters that answer here, and of which one does not reach the other.</summary>
    public IReadOnlySet<(DatacenterId, DatacenterId)> Cuts { get; } = Datacenters
        .SelectMany(static from => from.Report?.Links ?? [], static (from, link) => (From: from.Name, Link: link))
        .Where(way => !way.Link.IsUp && Datacenters.Any(to => to.Name == way.Link.To && to.Report is not null))
        .SelectMany(static way => new[] { (way.From, way.Link.To), (way.Link.To, way.From) }).ToHashSet();

    /// <summary>The datacenters of the ring's own shard, unless its replicas were ever changed.</summary>
    public ImmutableArray<DatacenterId> FoundingDatacenters { get; } =
        [.. Datacenters.Select(static one => one.Name).Where(name => Ring.AddedDatacenters.All(added => added.Name != name))];

    /// <summary>The silos that do not answer and are missed, as they were last seen. <see cref="After"/> finds them.</summary>
    public ImmutableArray<LostSilo> LostSilos { get; private init; } = [];

    /// <summary>The state of the worst shard.</summary>
    public ServiceState State => Ring.Version == default ? ServiceState.Down : Table.State;

    /// <summary>
    /// The same picture, compared with an earlier one: see <see cref="ShardPicture.Required"/> and <see cref="ShardPicture.Condition"/>.
    /// </summary>
    public SystemPicture After(SystemPicture? before)
    {
        var now = before is null ? this
            : this with { Table = before.Table.IsSettled && HasReplicasOf(before) ? before.Table : new(this, before) };
        var known = (before?.Silos ?? [])
            .Select(static at => new LostSilo(at.Datacenter, at.Silo.Name, at.Silo.Replicas.Length, at.Silo.Details))
            .Concat(before?.LostSilos ?? [])
            .Concat(Ring.Members.Select(static member => new LostSilo(member.Datacenter, member.Silo, null, null)));
        ImmutableArray<LostSilo> lost =
        [
            .. known.DistinctBy(static silo => (silo.Datacenter, silo.Name))
                .Where(silo => Datacenters.Any(one => one.Name == silo.Datacenter) && new HistoryParty(silo.Datacenter.Value, silo.Name)
                    is var party && !Answers(party) && !now.GoesOnWellWithout(party))
                .Take(MaxLostSilos),
        ];
        return now with { LostSilos = lost };
    }

    /// <summary>True if a silo answers, or any of a datacenter.</summary>
    public bool Answers(HistoryParty party) =>
        Silos.Any(at => at.Datacenter.Value == party.Datacenter && (party.Silo ?? at.Silo.Name) == at.Silo.Name);

    /// <summary>True if a silo has gone, and its datacenter has all its replicas without it.</summary>
    public bool GoesOnWellWithout(HistoryParty silo) => Ring.Version != default && Answers(new(silo.Datacenter)) && !Answers(silo)
        && !Table.Lacks(new(silo.Datacenter))
        && !Ring.Members.Any(member => member.Datacenter.Value == silo.Datacenter && member.Silo == silo.Silo);

    private bool HasReplicasOf(SystemPicture before) =>
        before.Ring == Ring && before.Datacenters.Length == Datacenters.Length && before.Cuts.SetEquals(Cuts)
        && before.Silos.Select(Describe).SequenceEqual(Silos.Select(Describe));

    private static (DatacenterId, ImmutableArray<ReplicaReport>, string?, bool) Describe((DatacenterId Datacenter, SiloReport Silo) at) =>
        (at.Datacenter, at.Silo.Replicas, at.Silo.Problem, at.Silo.IsAvoided(at.Datacenter));

    // The silos of different datacenters often have the same name.
    private static string FullNameOf((DatacenterId Datacenter, SiloReport Silo) at) =>
        at.Silo.Name.StartsWith($"{at.Datacenter}/", StringComparison.Ordinal) ? at.Silo.Name : $"{at.Datacenter}/{at.Silo.Name}";
}

/// <summary>A silo that does not answer.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Name">Its name.</param>
/// <param name="Replicas">The number of replicas that last ran on it. Null if it was never seen.</param>
/// <param name="Details">What it last told of its process.</param>
internal sealed record LostSilo(DatacenterId Datacenter, string Name, int? Replicas, SiloDetails? Details);

/// <summary>All shards, and what is counted about them. It is computed once for as long as no replica changes.</summary>
internal sealed class ShardTable
{
    private readonly Dictionary<DatacenterId, (int Leaders, ulong Behind, int Stopped)> figures = [];
    private readonly HashSet<string> lacking;
    private IReadOnlyList<ShardPicture>? worstFirst;

    public ShardTable(SystemPicture picture, SystemPicture? before)
    {
        (Shards, BeforeAt) = (ShardPicture.AllOf(picture, before), before?.At);
        lacking = [.. Shards.SelectMany(static shard => shard.Condition.Lost).Select(static lost => lost.Datacenter)];
        Unavailable = Shards.Count(static shard => !shard.Condition.Serves);
        Down = Shards.Count(static shard => shard.Condition.State == ServiceState.Down);
        State = Shards.Max(static shard => shard.Condition.State);
        IsWhole = lacking.Count == 0 && Unavailable == 0 && !Shards.Any(static shard => shard.Replicas.Any(shard.IsBehind));
        IsSettled = Shards.All(static shard => shard.Required == (shard.Leader?.Report.Commit ?? 0) && !shard.Condition.IsElecting);
        foreach (var datacenter in picture.Datacenters.Select(static one => one.Name))
        {
            var (leaders, behind, stopped) = (0, 0ul, 0);
            foreach (var shard in Shards)
            {
                leaders += shard.Leader?.Datacenter == datacenter ? 1 : 0;
                behind = Math.Max(behind, shard.BehindIn(datacenter));
                stopped += shard.GoesOnWithout(datacenter) ? 0 : 1;
            }

            figures[datacenter] = (leaders, behind, stopped);
        }
    }

    public IReadOnlyList<ShardPicture> Shards { get; }

    /// <summary>The shards that cannot serve, then those that do not survive the loss of some datacenter, then the others.</summary>
    public IReadOnlyList<ShardPicture> WorstFirst => worstFirst ??=
    [
        .. Shards.OrderByDescending(static shard => shard.Condition.State).ThenBy(static shard => !shard.IsStopped),
    ];

    /// <summary>The replicas that are behind, with the most bytes first.</summary>
    public IReadOnlyList<Grains.ReplicaCatchUp> CatchUps => field ??=
        [.. Shards.SelectMany(static shard => shard.Leader?.Report.CatchUps ?? []).OrderByDescending(static one => one.BytesLeft)];

    /// <summary>The number of shards that cannot serve now.</summary>
    public int Unavailable { get; }

    /// <summary>The same without those that only elect a leader.</summary>
    public int Down { get; }

    /// <summary>The state of the worst shard.</summary>
    public ServiceState State { get; }

    /// <summary>True if all shards serve, and all their replicas run and keep up.</summary>
    public bool IsWhole { get; }

    /// <summary>The moment of the picture before.</summary>
    public DateTimeOffset? BeforeAt { get; }

    /// <summary>True if a replica in a datacenter does not answer.</summary>
    public bool Lacks(DatacenterId datacenter) => lacking.Contains(datacenter.Value);

    /// <summary>True if nothing was committed since the picture before. Then the table holds until a replica changes.</summary>
    public bool IsSettled { get; }

    /// <summary>The number of shards that a datacenter leads.</summary>
    public int LeadersIn(DatacenterId datacenter) => figures[datacenter].Leaders;

    /// <summary>By how many log entries the replicas in a datacenter are behind their leaders, at most.</summary>
    public ulong BehindIn(DatacenterId datacenter) => figures[datacenter].Behind;

    /// <summary>The number of shards that would stop, or have stopped, without a datacenter.</summary>
    public int StoppedWithout(DatacenterId datacenter) => figures[datacenter].Stopped;
}

/// <summary>What this silo knows about a datacenter.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Report">What it has told. Null if it does not answer.</param>
/// <param name="Trouble">Why it does not answer. Null if it does, or if that is not known.</param>
internal sealed record DatacenterPicture(DatacenterId Name, DatacenterReport? Report, string? Trouble);

/// <summary>A shard and the replicas of it that answer. A keyspace of registers is one shard here, with its acceptors.</summary>
/// <param name="Id">The shard.</param>
/// <param name="Keyspace">Its keyspace. Null for the ring's own shard, unless its replicas were ever changed.</param>
/// <param name="Replicas">Its replicas, by datacenter and number.</param>
internal sealed record ShardPicture(ShardId Id, KeyspaceDescriptor? Keyspace, IReadOnlyList<ReplicaPicture> Replicas)
{
    /// <summary>The replica that leads. After an election, the former leader may still believe that it does.</summary>
    public ReplicaPicture? Leader { get; } = Replicas.Where(static replica => replica.Is(GroupPart.Leader))
        .MaxBy(static replica => replica.Report.Term);

    /// <summary>The shard's name for people: the keyspace's name and a number.</summary>
    public string Name => HasRegisters ? $"{Keyspace!.Name} (registers)" : $"{Names.KeyspaceOf(Id.Keyspace)}/{Id.Number}";

    /// <summary>True if acceptors decide, and nobody leads.</summary>
    public bool HasRegisters => Keyspace is { HasRegisters: true };

    /// <summary>True if it has no leader, or no majority of its acceptors.</summary>
    public bool IsStopped => HasRegisters ? !GoesOnWithout(null) : Leader is null;

    /// <summary>The datacenters whose acceptors answer.</summary>
    public IEnumerable<DatacenterId> Acceptors =>
        Replicas.Where(static replica => replica.Is(GroupPart.Acceptor)).Select(static replica => replica.Datacenter).Distinct();

    /// <summary>
    /// What the leader had committed in the picture before. A replica that has not applied it by now is behind: without the others, the
    /// shard would have to wait for it, and with a witness it may not even lead.
    /// </summary>
    public ulong Required { get; init; }

    /// <summary>Its state, and what was last known of it.</summary>
    public ShardCondition Condition { get; private set; } = ShardCondition.None;

    /// <summary>The replicas that answer. With registers, only those that answer as acceptors.</summary>
    public IEnumerable<ReplicaPicture> Members => HasRegisters ? Replicas.Where(static one => one.Is(GroupPart.Acceptor)) : Replicas;

    /// <summary>See <see cref="SystemPicture.Cuts"/>.</summary>
    public IReadOnlySet<(DatacenterId, DatacenterId)> Cuts { get; init; } = new HashSet<(DatacenterId, DatacenterId)>();

    /// <summary>True if a replica is too far behind to take over.</summary>
    public bool IsBehind(ReplicaPicture replica) =>
        !replica.Is(GroupPart.Witness) && (replica.Report.Applied < Required || IsLeftOut(replica));

    /// <summary>
    /// True if a witness confirms writes in the place of this replica, because its silo is degraded. The latest writes may then be stored
    /// only by the leader.
    /// </summary>
    public bool IsLeftOut(ReplicaPicture replica) =>
        replica.IsAvoided && !ReferenceEquals(replica, Leader) && Replicas.Any(static one => one.Is(GroupPart.Witness));

    /// <summary>
    /// True if the shard goes on without a datacenter, with the replicas that answer now: one of them must be able to lead, and reach a
    /// majority. The majority that counts is that of the group's present members, which only the leader knows.
    /// </summary>
    /// <param name="lost">The datacenter. Null: none is lost.</param>
    public bool GoesOnWithout(DatacenterId? lost)
    {
        if (HasRegisters)
        {
            var left = Acceptors.Where(datacenter => datacenter != lost).Select(static datacenter => new PresentMember(datacenter));
            return Majority.Exists([.. left], Keyspace!.Datacenters.Length, cuts: Cuts);
        }

        if (Leader is not { Report: var group })
        {
            return false;
        }

        // No LINQ: each look asks this for every shard and datacenter.
        var (present, count) = (new PresentMember[Replicas.Count], 0);
        foreach (var one in Replicas)
        {
            if (IsLeft(one))
            {
                present[count++] = one.AsMember();
            }
        }

        return Majority.Exists(present.AsSpan(0, count), group.Voters, group.FormerVoters, Cuts);

        bool IsLeft(ReplicaPicture replica) =>
            replica.Datacenter != lost && replica.Is(GroupPart.HasLeader) && (lost is null || !IsBehind(replica));
    }

    /// <summary>By how many log entries a replica is behind the leader. A witness applies nothing.</summary>
    public ulong LagOf(ReplicaPicture replica)
    {
        // A replica that joins has applied nothing, but the entries before the first index never existed.
        var applied = Math.Max(replica.Report.Applied, Keyspace?.FirstIndex ?? 0);
        return Leader?.Report.Commit is { } commit && applied < commit && !replica.Is(GroupPart.Witness) ? commit - applied : 0;
    }

    /// <summary>The greatest <see cref="LagOf"/> in a datacenter.</summary>
    public ulong BehindIn(DatacenterId datacenter)
    {
        var most = 0ul;
        foreach (var replica in Replicas)
        {
            if (replica.Datacenter == datacenter)
            {
                most = Math.Max(most, LagOf(replica));
            }
        }

        return most;
    }

    public static IReadOnlyList<ShardPicture> AllOf(SystemPicture picture, SystemPicture? before)
    {
        var earlier = (before?.Shards ?? []).ToDictionary(static shard => shard.Id);

        // What is on a silo with a broken store does not count.
        var replicas = picture.Silos.Where(static at => at.Silo.Problem is null)
            .SelectMany(static at => at.Silo.Replicas, static (at, replica) => new ReplicaPicture(at.Datacenter, at.Silo.Name, replica)
            {
                IsAvoided = at.Silo.IsAvoided(at.Datacenter),
            })
            .ToLookup(static replica => new ShardId(replica.Report.Group, replica.Report.Shard));
        ShardPicture[] all =
        [
            New(ShardId.Ring, picture.Ring.RingShard),
            .. picture.Ring.Keyspaces.SelectMany(
                static keyspace => Enumerable.Range(0, keyspace.ShardCount),
                (keyspace, number) => New(keyspace.ShardAt(number), keyspace)),
        ];
        foreach (var shard in all)
        {
            shard.Condition = ShardCondition.Of(shard, earlier.GetValueOrDefault(shard.Id), picture, before);
        }

        return all;

        ShardPicture New(ShardId shard, KeyspaceDescriptor? keyspace) => new(
            shard, keyspace,
            [
                .. (keyspace is { HasRegisters: true } ? keyspace.Acceptors.SelectMany(one => replicas[one.ShardAt(0)]) : replicas[shard])
                    .OrderBy(static replica => replica.Datacenter).ThenBy(static replica => replica.Report.Ordinal),
            ])
        {
            Required = earlier.GetValueOrDefault(shard)?.Leader?.Report.Commit ?? 0,
            Cuts = picture.Cuts,
        };
    }
}

/// <summary>A replica that answers.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Silo">Its silo.</param>
/// <param name="Report">What it does.</param>
internal sealed record ReplicaPicture(DatacenterId Datacenter, string Silo, ReplicaReport Report)
{
    /// <summary>See <see cref="SiloReport.IsAvoided"/>.</summary>
    public bool IsAvoided { get; init; }

    public bool Is(GroupPart part) => (Report.Part & part) != 0;

    public PresentMember AsMember() => new(Datacenter, Is(GroupPart.Witness), Is(GroupPart.Voter), Is(GroupPart.FormerVoter));
}
