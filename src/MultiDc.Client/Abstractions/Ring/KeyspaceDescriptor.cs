using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MultiDc.Ring;

/// <summary>How a keyspace is split into shards.</summary>
public enum Partitioning
{
    /// <summary>By the hashes of keys. Keys are spread evenly, and a scan merges all shards.</summary>
    Hash = 0,

    /// <summary>
    /// By ranges of keys. A scan reads one shard after the other. But if clients write keys in order, one shard gets all the writes.
    /// </summary>
    Range = 1,
}

/// <summary>The loss that a keyspace must survive: it keeps serving, and loses no acknowledged write.</summary>
public enum SurvivalGoal
{
    /// <summary>The loss of any one silo.</summary>
    Silo = 1,

    /// <summary>The loss of any one datacenter.</summary>
    Datacenter = 2,
}

/// <summary>A keyspace: a named set of keys with one policy.</summary>
/// <param name="Name">See <see cref="Names"/>.</param>
/// <param name="ShardCount">
/// The number of shards, 1 to 4096. Each is a Raft group. Only a split raises it. A keyspace with ranges has one more shard than
/// split points.
/// </param>
/// <param name="Datacenters">
/// The datacenters of its replicas, sorted. All replicas are voters. Each datacenter has one, unless
/// <see cref="KeyspaceDescriptor.Replicas"/> says otherwise.
/// </param>
/// <param name="Witnesses">The datacenters whose replicas hold no data, sorted. Default or empty: none.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.KeyspaceDescriptor")]
public sealed partial record KeyspaceDescriptor(
    [property: Id(0)] string Name,
    [property: Id(1)] int ShardCount,
    [property: Id(2)] ImmutableArray<DatacenterId> Datacenters,
    [property: Id(3)] ImmutableArray<DatacenterId> Witnesses = default)
{
    /// <summary>The maximum number of shards of a keyspace.</summary>
    public const int MaxShardCount = 4096;

    /// <summary>The greatest total size of a keyspace's split points in bytes.</summary>
    public const int MaxSplitBytes = 64 * 1024;

    [Id(23)]
    private readonly bool hasTransactions;

    [NonSerialized]
    private PlaceList? fullPlaces;

    [NonSerialized]
    private AcceptorList? acceptors;

    [NonSerialized]
    private GroupName? group;

    /// <summary>How the keyspace is split into shards. It cannot be changed. Default: by hash.</summary>
    [Id(4)]
    public Partitioning Partitioning { get; init; }

    /// <summary>
    /// The first key of each shard except the first one, in ascending order, if the keyspace has ranges. A split can add some. Otherwise
    /// default or empty.
    /// </summary>
    [Id(5)]
    public ImmutableArray<ReadOnlyMemory<byte>> SplitPoints { get; init; }

    /// <summary>
    /// The datacenters where leaders should be, best first. A leader elsewhere hands over its leadership when a replica in a better
    /// datacenter is up to date. Default or empty: use the silos' configuration (<c>PreferredLeaderDatacenters</c>).
    /// </summary>
    [Id(6)]
    public ImmutableArray<DatacenterId> PreferredLeaders { get; init; }

    /// <summary>
    /// Where leaders go while no datacenter is preferred. A new keyspace of Raft shards gets <see cref="LeaderPolicy.Auto"/> for null.
    /// Those of releases up to 0.3.0 keep null, and their leaders stay. Equality ignores it.
    /// </summary>
    [Id(24)]
    public LeaderPolicy? LeaderPolicy { get; init; }

    /// <summary>The level of reads that neither name one nor belong to a session. Null: linearizable.</summary>
    [Id(7)]
    public ReadDefault? ReadDefault { get; init; }

    /// <summary>
    /// The greatest size of a value in bytes. Null: <see cref="KeyLimits.MaxValueBytes"/>, which is also the maximum. Clients and leaders
    /// reject larger values as soon as they know the limit. Existing values stay. For an append, only the appended bytes count; the whole
    /// value may grow up to <see cref="KeyLimits.MaxValueBytes"/>.
    /// </summary>
    [Id(8)]
    public int? MaxValueBytes { get; init; }

    /// <summary>The loss that the keyspace must survive. Null: no goal. A keyspace that cannot reach its goal is rejected.</summary>
    [Id(9)]
    public SurvivalGoal? Survives { get; init; }

    /// <summary>
    /// The greatest size of each shard, in bytes of keys and values. Null: only the stores' space limits it. A full shard accepts only
    /// deletions (<see cref="RejectionReason.QuotaExceeded"/>). The leader enforces the limit as soon as it has counted the shard's bytes.
    /// Writes that are in progress by then can exceed it.
    /// </summary>
    [Id(11)]
    public long? MaxShardBytes { get; init; }

    /// <summary>
    /// The ring's version that created the keyspace, or zero if no keyspace had been dropped before. It is part of the shards' names, so a
    /// new keyspace shares nothing with a dropped one of the same name. The ring sets it.
    /// </summary>
    [Id(10)]
    public ulong Incarnation { get; init; }

    /// <summary>
    /// The logs of its shards begin after this index. So all its revisions, fencing tokens, sessions and leases are greater. The ring sets
    /// it, above the numbers of all earlier keyspaces and systems, and above the value that the creator passes. Zero: a silo of release
    /// 0.2.0 or earlier ran when the keyspace was created.
    /// </summary>
    [Id(19)]
    public ulong FirstIndex { get; init; }

    /// <summary>
    /// True if its keys are registers: each is decided by Paxos among <see cref="Acceptors"/>, and nobody leads. It has no shard of its own,
    /// and its <see cref="ShardCount"/> is 1. See <see cref="RegisterLimits"/>. It cannot be changed.
    /// </summary>
    [Id(20)]
    public bool HasRegisters { get; init; }

    /// <summary>With registers: the ring's version that created the present acceptors. The ring sets it.</summary>
    [Id(21)]
    public ulong AcceptorGeneration { get; init; }

    /// <summary>With registers: the acceptors that a rebuild fills. Null: no rebuild is unfinished. The ring sets it.</summary>
    [Id(22)]
    public AcceptorSet? NextAcceptors { get; init; }

    /// <summary>
    /// True if a batch or transaction may write in several shards, see <see cref="TransactionLimits"/>. It can be turned on, but not off.
    /// A new keyspace of Raft shards gets them unless you set this to false.
    /// </summary>
    public bool HasTransactions
    {
        get => hasTransactions;
        init
        {
            hasTransactions = value;
            DeclinesTransactions = !value;
        }
    }

    /// <summary>True if <see cref="HasTransactions"/> was set to false, instead of being left out. Equality ignores it.</summary>
    [Id(32)]
    internal bool DeclinesTransactions { get; init; }

    /// <summary>
    /// True if a follower in the client's datacenter confirms a write as soon as it and the leader have it on disk, which saves a round
    /// trip between datacenters. It can be turned on and off at any time.
    /// </summary>
    [Id(29), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasFollowerCommits { get; init; }

    /// <summary>
    /// What the keyspace is for. Null: it is not declared.
    /// </summary>
    [Id(30), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyspacePurpose? Purpose { get; init; }

    /// <summary>
    /// True from the start of a restore of the whole keyspace until its end, also if it was interrupted. Meanwhile, other clients get
    /// <see cref="RejectionReason.NotReady"/>. Their locks and leases are still served.
    /// </summary>
    [JsonIgnore]
    public bool IsRestoring => Restore is not null;

    /// <summary>
    /// The id of the restore that has closed the keyspace, which includes its <see cref="RestoreSource"/>. Null if the keyspace is open.
    /// Equality ignores it.
    /// </summary>
    [Id(31)]
    internal string? Restore { get; init; }

    /// <summary>With registers: one hidden group for each of <see cref="Datacenters"/>, with one shard and one replica.</summary>
    internal ImmutableArray<KeyspaceDescriptor> Acceptors
    {
        get
        {
            if (!HasRegisters)
            {
                return [];
            }

            // This is called for every request, so keep the result.
            if (acceptors is not { } known || known.Set.Generation != AcceptorGeneration || known.Set.Datacenters != Datacenters)
            {
                AcceptorSet set = new(AcceptorGeneration, Datacenters);
                acceptors = known = new(set, set.Groups);
            }

            return known.Groups;
        }
    }

    /// <summary>
    /// What has replicas: the keyspace and the other shards of its split, or with registers its present and next acceptors.
    /// </summary>
    internal ImmutableArray<KeyspaceDescriptor> Groups =>
        HasRegisters ? Acceptors.AddRange(NextAcceptors?.Groups ?? []) : OtherGroup is { } other ? [this, other] : [this];

    /// <summary>The present or next acceptor with this <see cref="Group"/>. Null if there is none.</summary>
    internal KeyspaceDescriptor? FindAcceptor(string group) =>
        HasRegisters && Names.IncarnationOf(group) is var generation
            && (generation == AcceptorGeneration || generation == NextAcceptors?.Generation)
            ? Groups.FirstOrDefault(acceptor => acceptor.Group == group) : null;

    /// <summary>
    /// The name of its shards and replicas, which no other keyspace ever has: the keyspace's name, with the incarnation if there is one, as
    /// in <c>orders~17</c>.
    /// </summary>
    public string Group => Incarnation == 0 ? Name
        : group is { } known && (known.Name, known.Incarnation) == (Name, Incarnation) ? known.Text
        : (group = new(Name, Incarnation, $"{Name}{Names.IncarnationMark}{Incarnation}")).Text;

    /// <summary>
    /// The number of replicas in each of <see cref="Datacenters"/>, in their order. Each is on a silo of its own. 1 to
    /// <see cref="ReplicaPlace.MaxPerDatacenter"/>; a witness has 1. Default or empty: one in each. While the replicas change, these are
    /// all places where some shard may have one.
    /// </summary>
    [Id(16)]
    public ImmutableArray<int> Replicas { get; init; }

    /// <summary>
    /// The number of replicas that each of <see cref="Datacenters"/> shall have, in their order. Zero: none are left there. Default or empty:
    /// the replicas do not change now.
    /// </summary>
    [Id(17)]
    public ImmutableArray<int> ReplicasAfter { get; init; }

    /// <summary>
    /// The ring's version that began the present change of replicas. Zero: they do not change now. The ring sets it. So a change is never
    /// taken for an earlier one that wanted the same.
    /// </summary>
    [Id(18)]
    public ulong ReplicasChange { get; init; }

    /// <summary>True while the shards get other replicas, see <see cref="ReplicasAfter"/>.</summary>
    public bool IsChangingReplicas => !ReplicasAfter.IsDefaultOrEmpty;

    /// <summary>The keyspace as it is when its replicas have changed.</summary>
    public KeyspaceDescriptor Changed
    {
        get
        {
            if (!IsChangingReplicas)
            {
                return this;
            }

            var left = Datacenters.Zip(ReplicasAfter).Where(static at => at.Second > 0).ToArray();
            var changed = this with
            {
                Datacenters = [.. left.Select(static at => at.First)],
                Replicas = [.. left.Select(static at => at.Second)],
                Witnesses = [.. KnownWitnesses.Where(witness => left.Any(at => at.First == witness))],
                PreferredLeaders = [.. Leaders.Where(leader => left.Any(at => at.First == leader))],
                ReplicasAfter = default,
                ReplicasChange = 0,
            };
            return changed.HasOneReplicaEach ? changed with { Replicas = default } : changed;
        }
    }

    /// <summary>The places of each shard's replicas.</summary>
    public ImmutableArray<ReplicaPlace> Places => ReplicaPlace.In(Datacenters, Replicas);

    /// <summary>The places of replicas that can lead and serve, which are all except witnesses.</summary>
    public IReadOnlyList<ReplicaPlace> FullPlaces
    {
        get
        {
            // This is called for every request, so keep the result.
            if (fullPlaces is not { } known || known.Datacenters != Datacenters || known.Witnesses != Witnesses || known.Replicas != Replicas)
            {
                fullPlaces = known = new(Datacenters, Witnesses, Replicas, [.. Places.Where(place => !KnownWitnesses.Contains(place.Datacenter))]);
            }

            return known.Places;
        }
    }

    /// <summary>The number of replicas that each shard has in a datacenter.</summary>
    public int ReplicasIn(DatacenterId datacenter) => Datacenters.IndexOf(datacenter) is >= 0 and var at ? Replicas.IsDefaultOrEmpty ? 1 : Replicas[at] : 0;

    /// <summary>The datacenters whose replicas can lead and serve, which are all except witnesses.</summary>
    public ImmutableArray<DatacenterId> FullDatacenters => Witnesses.IsDefaultOrEmpty ? Datacenters : [.. Datacenters.Where(d => !Witnesses.Contains(d))];

    /// <summary>True if the keyspace has hashed Raft shards, one replica in each datacenter, and default options.</summary>
    public bool HasNoPolicy =>
        !HasRegisters && Partitioning == Partitioning.Hash && Splits.IsEmpty && HasOneReplicaEach && IsUnaltered && !IsChangingReplicas;

    /// <summary>True if no datacenter has more than one replica of a shard.</summary>
    public bool HasOneReplicaEach => Replicas.IsDefaultOrEmpty || Replicas.All(static count => count == 1);

    /// <summary>True if all options that can be changed have their defaults.</summary>
    internal bool IsUnaltered =>
        Leaders.IsEmpty && ReadDefault is null && MaxValueBytes is null && MaxShardBytes is null && Survives is null && !HasTransactions
        && SplitAtBytes is null && !HasFollowerCommits;

    /// <summary>A keyspace whose shards are ranges of keys.</summary>
    /// <param name="name">See <see cref="Names"/>.</param>
    /// <param name="splitPoints">The first key of each shard except the first one, in ascending order. None: one shard.</param>
    /// <param name="datacenters">The datacenters of its replicas, sorted. Default: all.</param>
    public static KeyspaceDescriptor OfRanges(string name, IEnumerable<ReadOnlyMemory<byte>> splitPoints, ImmutableArray<DatacenterId> datacenters = default)
    {
        ImmutableArray<ReadOnlyMemory<byte>> splits = [.. splitPoints];
        return new(name, splits.Length + 1, datacenters) { Partitioning = Partitioning.Range, SplitPoints = splits };
    }

    /// <summary>A keyspace of registers, see <see cref="HasRegisters"/>.</summary>
    /// <param name="name">See <see cref="Names"/>.</param>
    /// <param name="datacenters">
    /// The datacenters of its acceptors, sorted. None may be a witness. Default: all, without witnesses if at least three others remain.
    /// </param>
    public static KeyspaceDescriptor OfRegisters(string name, ImmutableArray<DatacenterId> datacenters = default) =>
        new(name, 1, datacenters) { HasRegisters = true };

    /// <summary>The keys that belong to a shard.</summary>
    public KeyRange RangeOf(int number)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(number);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(number, ShardCount);
        return Partitioning == Partitioning.Hash
            ? HashRange.OfShard(number, ShardCount)
            : KeyRange.OfKeys(number == 0 ? default : Splits[number - 1], number == Splits.Length ? (ReadOnlyMemory<byte>?)null : Splits[number]);
    }

    /// <summary>The shard with a number, which starts at zero.</summary>
    public ShardId ShardAt(int number) => new(Group, number);

    /// <summary>The shard that holds a key.</summary>
    public ShardId ShardOf(ReadOnlySpan<byte> key)
    {
        if (Partitioning == Partitioning.Hash)
        {
            return ShardAt(HashRange.ShardOf(HashRange.HashOf(key), ShardCount));
        }

        // The shard's number is the number of split points that are not greater than the key.
        var (low, high) = (0, Splits.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = key.SequenceCompareTo(Splits[middle].Span) >= 0 ? (middle + 1, high) : (low, middle);
        }

        return ShardAt(low);
    }

    /// <summary>Describes what is wrong with the keyspace. Null if nothing is.</summary>
    public string? DescribeProblem() =>
        !Names.IsKeyspace(Name) ? $"'{Name}' is not a valid keyspace name: {Names.Rule}"
        : ShardCount is < 1 or > MaxShardCount ? $"keyspace '{Name}': {ShardCount} shards; 1 to {MaxShardCount} are allowed"
        : Datacenters.IsDefaultOrEmpty ? $"keyspace '{Name}' has no datacenter"
        : !Datacenters.SequenceEqual(Datacenters.Distinct().Order()) ? $"keyspace '{Name}': its datacenters {string.Join(", ", Datacenters)} are not sorted and distinct"
        : HasRegisters && DescribeRegistersProblem() is { } registers ? $"keyspace '{Name}' has registers, {registers}"
        : !KnownWitnesses.SequenceEqual(Datacenters.Where(KnownWitnesses.Contains)) ? $"keyspace '{Name}': its witnesses {string.Join(", ", KnownWitnesses)} are not sorted, distinct and among its datacenters"
        : KnownWitnesses.Length > 0 && 2 * KnownWitnesses.Length >= Datacenters.Length
            ? $"keyspace '{Name}' needs more datacenters with data than witnesses"
        : DescribeReplicasProblem() is { } replicas ? $"keyspace '{Name}': {replicas}"
        : (DescribePolicyProblem() ?? KeyspacePurposes.DescribeProblem(this)) is { } problem ? $"keyspace '{Name}': {problem}"
        : null;

    /// <summary>
    /// The keyspace with other replicas. Its shards get them one after the other. Datacenters that are not named keep theirs.
    /// </summary>
    /// <param name="replicas">The number of replicas that each shard shall have in a datacenter. Zero: none.</param>
    /// <exception cref="ArgumentException">The keyspace would not be valid.</exception>
    public KeyspaceDescriptor WithReplicas(IReadOnlyDictionary<DatacenterId, int> replicas)
    {
        ArgumentNullException.ThrowIfNull(replicas);
        var now = RequireRaftShards().Changed;
        ImmutableArray<DatacenterId> all = [.. Datacenters.Union(replicas.Where(static at => at.Value > 0).Select(static at => at.Key)).Order()];
        ImmutableArray<int> after = [.. all.Select(datacenter => replicas.TryGetValue(datacenter, out var count) ? count : now.ReplicasIn(datacenter))];
        if (after.All(static count => count == 0))
        {
            throw new ArgumentException($"keyspace '{Name}' would have no replicas");
        }

        var next = this with
        {
            Datacenters = all,
            Replicas = [.. all.Zip(after, (datacenter, count) => Math.Max(count, ReplicasIn(datacenter)))],
            ReplicasAfter = after,
        };
        if ((next.DescribeProblem() ?? next.DescribeLeadersThatLeave() ?? next.Changed.DescribeProblem()) is { } problem)
        {
            throw new ArgumentException(problem);
        }

        var wanted = next.Changed.Places;
        return wanted.SequenceEqual(now.Places) ? this : next;
    }

    /// <summary>Returns the same keyspace if its replicas can be changed.</summary>
    /// <exception cref="ArgumentException">They are acceptors.</exception>
    internal KeyspaceDescriptor RequireRaftShards() => !HasRegisters && !Names.IsAcceptor(Name) ? this : throw new ArgumentException(
        $"keyspace '{Name}' has registers, with one acceptor in each of its datacenters. "
        + "Change these with 'multidc keyspace rebuild --datacenters'");

    /// <summary>Describes which preferred leaders are in a datacenter that the replicas leave. Null if none.</summary>
    internal string? DescribeLeadersThatLeave() =>
        Leaders.FirstOrDefault(leader => Changed.ReplicasIn(leader) == 0) is { Value: not null } gone
            ? $"keyspace '{Name}': its leaders cannot be in '{gone}', which its replicas leave"
            : null;

    /// <summary>Describes which limit of the keyspace a write exceeds. Null if none.</summary>
    public string? DescribeProblem(Grains.WriteOperation operation) => operation switch
    {
        _ when HasRegisters && RegisterLimits.DescribeProblem(Name, operation) is { } lack => lack,
        { UsesPrefixes: true } when HasRegisters || ShardCount != 1 => OperationLimits.PrefixProblem,
        Grains.TrackOperation when Partitioning != Partitioning.Hash => "an index needs a keyspace whose keys are distributed by hash",
        _ when MaxValueBytes is null => null,
        Grains.PutOperation put => DescribeValueProblem(put.Value.Length),
        Grains.PatchOperation patch => DescribeValueProblem(patch.Length),
        Grains.CompareAndSetOperation set => DescribeValueProblem(set.Value.Length),
        Grains.AppendOperation append => DescribeValueProblem(append.Value.Length),
        Grains.BatchOperation batch => batch.Then.Concat(batch.Else).Select(DescribeProblem).FirstOrDefault(static problem => problem is not null),
        _ => null,
    };

    private string? DescribeValueProblem(int length) =>
        length > MaxValueBytes ? $"the value has {length} bytes; keyspace '{Name}' allows at most {MaxValueBytes}" : null;

    /// <summary>Describes how another keyspace differs in what cannot be changed. Null if it does not.</summary>
    public string? DescribeOther(KeyspaceDescriptor other) =>
        HasRegisters != other.HasRegisters ? HasRegisters ? "it has registers, not Raft shards" : "it has Raft shards, not registers"
        : ShardCount != other.ShardCount ? $"it has {ShardCount} shards, not {other.ShardCount}"
        : !Datacenters.SequenceEqual(other.Datacenters) ? $"its replicas are in {string.Join(", ", Datacenters)}, not in {string.Join(", ", other.Datacenters)}"
        : !Datacenters.Select(ReplicasIn).SequenceEqual(Datacenters.Select(other.ReplicasIn)) ? $"it has {DescribeReplicas()} replicas in {string.Join(", ", Datacenters)}, not {other.DescribeReplicas()}"
        : !KnownWitnesses.SequenceEqual(other.KnownWitnesses) ? $"its witnesses are {Words(KnownWitnesses)}, not {Words(other.KnownWitnesses)}"
        : Partitioning != other.Partitioning ? $"its shards are split by {Words(Partitioning)}, not by {Words(other.Partitioning)}"
        : !SameSplits(other) ? "its shards are split at other keys"
        : null;

    /// <inheritdoc/>
    public bool Equals(KeyspaceDescriptor? other) => other is not null && Name == other.Name && Incarnation == other.Incarnation && DescribeOther(other) is null
        && Leaders.SequenceEqual(other.Leaders) && ReadDefault == other.ReadDefault && MaxValueBytes == other.MaxValueBytes
        && MaxShardBytes == other.MaxShardBytes && Survives == other.Survives && HasTransactions == other.HasTransactions
        && AcceptorGeneration == other.AcceptorGeneration && NextAcceptors == other.NextAcceptors
        && Split == other.Split && SplitAtBytes == other.SplitAtBytes && HasFollowerCommits == other.HasFollowerCommits
        && Purpose == other.Purpose
        && ReplicasChange == other.ReplicasChange && (ReplicasAfter.IsDefault ? [] : ReplicasAfter).SequenceEqual(other.ReplicasAfter.IsDefault ? [] : other.ReplicasAfter);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, ShardCount, Datacenters.Length);

    /// <summary>Describes the keyspace in a few words. A record would print all properties, and <see cref="Changed"/> without end.</summary>
    public override string ToString() =>
        $"{Group}, {(HasRegisters ? "registers" : ShardCount == 1 ? "1 shard" : $"{ShardCount} shards")} in "
        + (Datacenters.IsDefaultOrEmpty ? "all datacenters" : string.Join(", ", Places))
        + (IsChangingReplicas ? $", becoming {string.Join(", ", Changed.Places)}" : "");

    // Default means empty.
    private ImmutableArray<DatacenterId> KnownWitnesses => Witnesses.IsDefault ? [] : Witnesses;

    private ImmutableArray<DatacenterId> Leaders => PreferredLeaders.IsDefault ? [] : PreferredLeaders;

    internal long SplitBytes => Splits.Sum(static split => (long)split.Length);

    private ImmutableArray<ReadOnlyMemory<byte>> Splits => SplitPoints.IsDefault ? [] : SplitPoints;

    private bool SameSplits(KeyspaceDescriptor other) =>
        Splits.Length == other.Splits.Length && Splits.Zip(other.Splits).All(static pair => pair.First.Span.SequenceEqual(pair.Second.Span));

    private string? DescribeRegistersProblem() =>
        Partitioning != Partitioning.Hash || !Splits.IsEmpty ? "which have no ranges: each key is replicated independently"
        : ShardCount != 1 ? "which have no shards: each key is replicated independently"
        : !HasOneReplicaEach || IsChangingReplicas ? "which have one acceptor in each datacenter, not several replicas"
        : !KnownWitnesses.IsEmpty
            ? $"whose acceptors keep the data, so none can be in a witness ({Words(KnownWitnesses)}). "
                + "Name other datacenters; it takes three to survive the loss of one"
        : !Leaders.IsEmpty || LeaderPolicy is not null ? "which have no leaders"
        : HasFollowerCommits ? "which have no follower commits: there are no leaders or followers"
        : ReadDefault is not null ? "which have no default for reads: all reads are linearizable"
        : MaxShardBytes is not null ? "which have no shards whose size could be limited"
        : HasTransactions ? "which have no transactions: each key is replicated independently"
        : MaxValueBytes > RegisterLimits.MaxValueBytes ? $"whose values have at most {RegisterLimits.MaxValueBytes} bytes"
        : null;

    private string? DescribePolicyProblem() =>
        !Enum.IsDefined(Partitioning) ? "its partitioning is neither by hash nor by range"
        : Partitioning == Partitioning.Hash && !Splits.IsEmpty ? "only a keyspace of ranges has split points"
        : Partitioning == Partitioning.Range && Splits.Length != ShardCount - 1 ? $"{ShardCount} shards are split at {ShardCount - 1} keys, not at {Splits.Length}"
        : SplitBytes > MaxSplitBytes ? $"its split points have more than {MaxSplitBytes} bytes together"
        : Splits.Select(static split => KeyLimits.DescribeKeyProblem(split.Span)).FirstOrDefault(static problem => problem is not null) is { } badSplit
            ? $"a split point is not a valid key: {badSplit}"
        : Splits.Zip(Splits.Skip(1)).Any(static pair => pair.First.Span.SequenceCompareTo(pair.Second.Span) >= 0) ? "its split points do not ascend"
        : LeaderPolicy is { } policy && !Enum.IsDefined(policy) ? "its leader policy must be auto, spread or stay"
        : Leaders.Distinct().Count() != Leaders.Length ? "a preferred leader is named twice"
        : Leaders.FirstOrDefault(leader => !Datacenters.Contains(leader)) is { Value: not null } elsewhere ? $"its leaders cannot be in '{elsewhere}', where it has no replica"
        : Leaders.FirstOrDefault(KnownWitnesses.Contains) is { Value: not null } witness ? $"its leaders cannot be in '{witness}', which is a witness"
        : ReadDefault?.DescribeProblem() is { } badDefault ? badDefault
        : MaxValueBytes is < 1 or > KeyLimits.MaxValueBytes ? $"values of at most {MaxValueBytes} bytes; 1 to {KeyLimits.MaxValueBytes} are allowed"
        : MaxShardBytes < 1 ? $"shards of at most {MaxShardBytes} bytes; at least 1 is allowed"
        : SplitAtBytes < 1 ? $"a split at {SplitAtBytes} bytes; at least 1 is allowed"
        : SplitAtBytes is not null && (Partitioning != Partitioning.Hash || ShardCount < 2)
            ? "only a keyspace of two or more hashed shards can split automatically"
        : Survives is { } goal ? Changed.DescribeWhyNot(goal)
        : null;

    private string? DescribeReplicasProblem() =>
        Replicas.IsDefaultOrEmpty ? null
        : Replicas.Length != Datacenters.Length ? $"it has {Datacenters.Length} datacenters, but numbers of replicas for {Replicas.Length}"
        : Datacenters.FirstOrDefault(datacenter => ReplicasIn(datacenter) is < 1 or > ReplicaPlace.MaxPerDatacenter) is { Value: not null } many
            ? $"{ReplicasIn(many)} replicas in '{many}'; 1 to {ReplicaPlace.MaxPerDatacenter} are allowed"
        : KnownWitnesses.FirstOrDefault(witness => ReplicasIn(witness) > 1) is { Value: not null } witness
            ? $"'{witness}' is a witness, which can have only one replica"
        : IsChangingReplicas && (ReplicasAfter.Length != Datacenters.Length || ReplicasAfter.Zip(Replicas).Any(static at => at.First < 0 || at.First > at.Second))
            ? "its next replicas do not agree with its datacenters"
        : null;

    private string DescribeReplicas() => string.Join("+", Datacenters.Select(ReplicasIn));

    // Each replica is on a silo of its own. So the loss of a silo takes one replica, and the loss of a datacenter all that it has. A
    // majority must remain.
    private string? DescribeWhyNot(SurvivalGoal goal) =>
        !Enum.IsDefined(goal) ? "the survival goal must be 'silo' or 'datacenter'"
        : goal == SurvivalGoal.Silo ? (Voters - 1 >= Majority ? null
            : $"{DescribeVoters()} it cannot survive the loss of a silo: {DescribeLeft(1)}. "
                + "Use at least three replicas; one may be a witness")
        : Datacenters.Length < 3
            ? $"with replicas in {Datacenters.Length} {(Datacenters.Length == 1 ? "datacenter" : "datacenters")} "
                + "it cannot survive the loss of one, because no majority would remain. Use at least three datacenters; one may be a witness"
        : Datacenters.FirstOrDefault(datacenter => Voters - ReplicasIn(datacenter) < Majority) is { Value: not null } heavy
            ? $"{DescribeVoters()} it cannot survive the loss of '{heavy}': {DescribeLeft(ReplicasIn(heavy))}"
        : null;

    private int Voters => Datacenters.Sum(ReplicasIn);

    private int Majority => (Voters / 2) + 1;

    private string DescribeVoters() => $"with {DescribeReplicas()} {(Voters == 1 ? "replica" : "replicas")} in {string.Join(", ", Datacenters)}";

    private string DescribeLeft(int lost) => $"{Voters - lost} of {Voters} would remain, and a majority is {Majority}";

    // The values from which the places were computed. A copy with other datacenters computes them again.
    private sealed record PlaceList(ImmutableArray<DatacenterId> Datacenters, ImmutableArray<DatacenterId> Witnesses, ImmutableArray<int> Replicas, IReadOnlyList<ReplicaPlace> Places);

    private sealed record GroupName(string Name, ulong Incarnation, string Text);

    private sealed record AcceptorList(AcceptorSet Set, ImmutableArray<KeyspaceDescriptor> Groups);

    private static string Words(ImmutableArray<DatacenterId> witnesses) => witnesses.IsEmpty ? "none" : string.Join(", ", witnesses);

    private static string Words(Partitioning partitioning) => partitioning == Partitioning.Hash ? "hash" : "range";
}
