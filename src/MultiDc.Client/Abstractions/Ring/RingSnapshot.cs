using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace MultiDc.Ring;

/// <summary>Grows with each change of the ring. A greater one is newer, also if the system was founded anew.</summary>
/// <param name="Value">The number. Zero: no ring is known.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RingVersion")]
public readonly record struct RingVersion([property: Id(0)] ulong Value);

/// <summary>A silo in the ring.</summary>
/// <param name="Silo">Its name, which stays the same after a restart.</param>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Weight">Its share of replicas within its datacenter, relative to the others. 1 to 16.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RingMember")]
public sealed record RingMember([property: Id(0)] string Silo, [property: Id(1)] DatacenterId Datacenter, [property: Id(2)] int Weight)
{
    /// <summary>The protocol that the silo reported when it last ran. 0 if release 0.1.0 has stored the ring.</summary>
    [Id(3)]
    public int Protocol { get; init; }
}

/// <summary>
/// The ring at one version: its members and keyspaces, from which the place of every key's replicas follows. Immutable; a change creates
/// the next version. Keyspaces are sorted by name. Members are sorted by name and datacenter, because datacenters may use the same names.
/// </summary>
/// <param name="Version">The version.</param>
/// <param name="Members">The silos.</param>
/// <param name="Keyspaces">The keyspaces.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RingSnapshot")]
public sealed partial record RingSnapshot(
    [property: Id(0)] RingVersion Version, [property: Id(1)] ImmutableArray<RingMember> Members, [property: Id(2)] ImmutableArray<KeyspaceDescriptor> Keyspaces)
{
    /// <summary>
    /// The version that was created by the last drop of a keyspace, or by the last erasure of a dropped one or of acceptors. Zero:
    /// none was ever dropped.
    /// Keyspaces that are created after a drop have an <see cref="KeyspaceDescriptor.Incarnation"/>. So this number is enough to tell for
    /// every shard whether its keyspace was dropped, without a list of dropped ones.
    /// </summary>
    [Id(3)]
    public RingVersion LastDrop { get; init; }

    /// <summary>
    /// The ring's own shard as a keyspace, since its replicas were first changed. Null: it has one replica in each datacenter with which the
    /// system was founded.
    /// </summary>
    [Id(4)]
    public KeyspaceDescriptor? RingShard { get; init; }

    /// <summary>
    /// The datacenters that operators have added while the system ran, sorted by name. The others are in the silos' configuration.
    /// </summary>
    [Id(5)]
    public ImmutableArray<RingDatacenter> AddedDatacenters { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>
    /// The dropped keyspaces that can still be restored, in the order of their drops. They are not in <see cref="Keyspaces"/>.
    /// </summary>
    [Id(6)]
    public ImmutableArray<DroppedKeyspace> DroppedKeyspaces { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>
    /// False if <see cref="DroppedKeyspaces"/> may lack some, because a silo only remembers the ring. Nobody may erase anything because of
    /// such a ring.
    /// </summary>
    /// <remarks>Field 7 must stay unused while silos of release 0.6.0 send it.</remarks>
    [Id(10)]
    internal bool KnowsDropped { get; set; } = true;

    /// <summary>
    /// The greatest <see cref="KeyspaceDescriptor.FirstIndex"/> of a keyspace that was dropped. A later keyspace begins above it, also if
    /// the clock was set back.
    /// </summary>
    [Id(8)]
    internal ulong DroppedFirstIndex { get; init; }

    /// <summary>
    /// Identifies the founding of the system. The versions of rings that differ in it do not say which one is in use. Zero: a silo of
    /// release 0.2.0 or earlier has written the ring.
    /// </summary>
    [Id(9)]
    internal ulong Founding { get; init; }

    /// <summary>True if this ring replaces another one that somebody knows.</summary>
    internal bool Replaces(RingSnapshot known) => Rank.CompareTo(known.Rank) > 0;

    /// <summary>
    /// Orders rings by their versions, and copies of one version by what they know. A copy that a silo of release 0.2.0 or earlier has
    /// stored does not say which keyspaces have transactions. One from release 0.5.0 or earlier has no replaced datacenters.
    /// </summary>
    internal (ulong Version, int WithTransactions, bool KnowsDropped, int Replaced) Rank => (
        Version.Value, Keyspaces.Concat(DroppedKeyspaces.Select(static d => d.Keyspace)).Count(static k => k.HasTransactions),
        KnowsDropped, ReplacedDatacenters.Length);

    /// <summary>The ring before its first change.</summary>
    public static readonly RingSnapshot Empty = new(default, [], []);

    /// <summary>Replaces the members of one datacenter. Returns the same snapshot if nothing changes.</summary>
    public RingSnapshot WithMembersOf(DatacenterId datacenter, IEnumerable<RingMember> present)
    {
        var members = Members.Where(m => m.Datacenter != datacenter).Concat(present.Where(m => m.Datacenter == datacenter))
            .OrderBy(static m => m.Silo, StringComparer.Ordinal).ThenBy(static m => m.Datacenter).ThenBy(static m => m.Weight)
            .DistinctBy(static m => (m.Silo, m.Datacenter)).ToImmutableArray();
        return members.SequenceEqual(Members) ? this : this with { Version = Next, Members = members };
    }

    /// <summary>
    /// Adds a keyspace. Returns the same snapshot if the keyspace exists. If the new one leaves all options that can be altered at their
    /// defaults, the existing one may have other values.
    /// </summary>
    /// <exception cref="ArgumentException">A different keyspace has this name.</exception>
    public RingSnapshot WithKeyspace(KeyspaceDescriptor keyspace)
    {
        if (TryGetKeyspace(keyspace.Name, out var present))
        {
            // Applications create their keyspaces at each start, with the shards that these had at first.
            if ((present.WasSplit || !present.Ancestors.IsEmpty) && present.Refines(keyspace))
            {
                keyspace = keyspace with { ShardCount = present.ShardCount, SplitPoints = present.SplitPoints };
            }

            if (keyspace.Purpose is not null && present.Purpose is { } purpose && purpose != keyspace.Purpose)
            {
                throw new ArgumentException($"keyspace '{keyspace.Name}' exists with the purpose '{KeyspacePurposes.NameOf(purpose)}'");
            }

            return present.DescribeOther(keyspace) is { } difference
                ? throw new ArgumentException($"keyspace '{keyspace.Name}' exists with {(present.HasRegisters ? "registers" : $"{present.ShardCount} shards")} in {string.Join(", ", present.Datacenters)}{(present.Witnesses.IsDefaultOrEmpty ? "" : $", witnesses {string.Join(", ", present.Witnesses)}")}: {difference}")
                : (keyspace.LeaderPolicy ?? present.LeaderPolicy) == present.LeaderPolicy
                    && (keyspace.IsUnaltered || present.Equals(keyspace with
                {
                    Incarnation = present.Incarnation,
                    AcceptorGeneration = present.AcceptorGeneration,
                    NextAcceptors = present.NextAcceptors,
                    Split = present.Split,
                    SplitAtBytes = keyspace.SplitAtBytes ?? present.SplitAtBytes,
                    HasTransactions = keyspace.HasTransactions || present.HasTransactions,
                    HasFollowerCommits = keyspace.HasFollowerCommits || present.HasFollowerCommits,
                    Purpose = present.Purpose,
                })) ? this
                : keyspace.HasTransactions && !present.HasTransactions ? throw new ArgumentException(
                    $"keyspace '{keyspace.Name}' exists without transactions. Turn them on with 'keyspace alter'")
                : keyspace.HasFollowerCommits && !present.HasFollowerCommits ? throw new ArgumentException(
                    $"keyspace '{keyspace.Name}' exists without follower commits. Turn them on with 'keyspace alter'")
                : throw new ArgumentException(
                    $"keyspace '{keyspace.Name}' exists with other leaders, reads or limits, or another survival goal. "
                    + "Change them with 'keyspace alter'");
        }

        var added = keyspace.WithoutSplits() with
        {
            Incarnation = LastDrop.Value == 0 ? 0 : Next.Value,
            AcceptorGeneration = keyspace.HasRegisters ? Next.Value : 0,
            NextAcceptors = null,
        };
        return this with { Version = Next, Keyspaces = [.. Keyspaces.Append(added).OrderBy(static k => k.Name, StringComparer.Ordinal)] };
    }

    /// <summary>Changes a keyspace. Returns the same snapshot if nothing changes, unless a restore ends that has not closed it.</summary>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    /// <exception cref="ArgumentException">The result would not be valid.</exception>
    public RingSnapshot WithChange(string name, KeyspaceChange change)
    {
        if (!TryGetKeyspace(name, out var present))
        {
            throw new KeyNotFoundException($"there is no keyspace '{name}'");
        }

        // The request that closes the keyspace for this restore may still be under way. It cannot close it in a later version.
        if (change is { EndsRestore: true, Restore: not null } && !present.IsRestoring)
        {
            return this with { Version = Next };
        }

        var changed = change.ApplyTo(present);
        if (change.SeenRing is { } seen && seen != Version.Value && changed.Restore != present.Restore)
        {
            throw new ArgumentException("the ring has changed since the restore read it");
        }

        return (changed.DescribeProblem() ?? changed.DescribeLeadersThatLeave()) is { } problem ? throw new ArgumentException(problem) : With(present, changed);
    }

    /// <summary>Begins to give a keyspace other replicas. Returns the same snapshot if nothing changes.</summary>
    /// <param name="name">The keyspace.</param>
    /// <param name="replicas">See <see cref="KeyspaceDescriptor.WithReplicas"/>.</param>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    /// <exception cref="ArgumentException">The result would not be valid.</exception>
    public RingSnapshot WithReplicas(string name, IReadOnlyDictionary<DatacenterId, int> replicas) =>
        TryGetKeyspace(Names.KeyspaceOf(name), out var owner) && owner.Split is { } split && owner.WithReplicas(replicas) != owner
            ? split.Phase == SplitPhase.Retired ? WithSplitEnded(owner).WithReplicas(name, replicas) : throw new ArgumentException(
                $"keyspace '{owner.Name}' is being split. Wait for that, or end it with 'multidc keyspace split {owner.Name} --cancel'")
        : TryGetKeyspace(name, out var present) || TryGetGroup(name, out present)
        ? present.WithReplicas(replicas) is var next && !ReferenceEquals(next, present) ? With(present, next with { ReplicasChange = Next.Value }) : this
        : throw new KeyNotFoundException($"there is no keyspace '{name}'");

    /// <summary>
    /// All that has replicas: the keyspaces with Raft shards, the acceptors of those with registers, and the ring's own shard if its
    /// replicas were ever changed.
    /// </summary>
    public IEnumerable<KeyspaceDescriptor> AllGroups =>
        Keyspaces.SelectMany(static keyspace => keyspace.Groups).Concat(RingShard is { } own ? [own] : []);

    /// <summary>
    /// All shards of a keyspace have the replicas that they were to get. Returns the same snapshot if somebody has changed that meanwhile.
    /// </summary>
    public RingSnapshot WithChanged(KeyspaceDescriptor keyspace) =>
        TryGetGroup((keyspace ?? throw new ArgumentNullException(nameof(keyspace))).Group, out var present) && present.Equals(keyspace)
            ? With(present, present.Changed)
            : this;

    private RingSnapshot With(KeyspaceDescriptor present, KeyspaceDescriptor next) =>
        next.Equals(present) && next.LeaderPolicy == present.LeaderPolicy && next.Restore == present.Restore ? this
        : present.Equals(RingShard) ? this with { Version = Next, RingShard = next }
        : this with { Version = Next, Keyspaces = Keyspaces.Replace(present, next) };

    /// <summary>Permanently removes a keyspace. A keyspace that is created under its name later is a different one.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="incarnation">The incarnation of the keyspace. Null: the one that exists.</param>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    public RingSnapshot WithoutKeyspace(string name, ulong? incarnation) =>
        TryGetKeyspace(name, out var present) && (incarnation is null || present.Incarnation == incarnation
            || present.Ancestors.Any(one => one.Incarnation == incarnation))
            ? this with
            {
                Version = Next,
                LastDrop = Next,
                Keyspaces = Keyspaces.Remove(present),
                DroppedFirstIndex = Math.Max(DroppedFirstIndex, present.FirstIndex),
            }
            : throw new KeyNotFoundException(present is null ? $"there is no keyspace '{name}'" : $"keyspace '{name}' was dropped, and has been created again since");

    /// <summary>Removes a keyspace, so that it can be restored until <see cref="DroppedKeyspace.Hours"/> have passed.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="incarnation">The incarnation of the keyspace. Null: the one that exists.</param>
    /// <param name="now">The time.</param>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    /// <exception cref="ArgumentException">Too many dropped keyspaces are kept already.</exception>
    internal RingSnapshot WithDropped(string name, ulong? incarnation, DateTimeOffset now)
    {
        var after = WithoutKeyspace(name, incarnation);
        var keyspace = Keyspaces.First(keyspace => keyspace.Name == name);

        // The stored form has whole seconds.
        var droppedAt = DateTimeOffset.FromUnixTimeSeconds(now.ToUnixTimeSeconds());
        var kept = DroppedKeyspaces.Add(new(keyspace, after.Version, droppedAt, DroppedKeyspace.Hours));

        // The oldest make room. A drop must not fail because of earlier ones.
        while (kept.Length > DroppedKeyspace.MaxCount
            || kept.Sum(static dropped => dropped.Keyspace.SplitBytes) > DroppedKeyspace.MaxSplitBytes)
        {
            kept = kept.RemoveAt(0);
        }

        return after with { DroppedKeyspaces = kept };
    }

    /// <summary>Finds a dropped keyspace that can be restored.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="droppedIn">See <see cref="DroppedKeyspace.DroppedIn"/>. Null: there must be only one with this name.</param>
    /// <exception cref="KeyNotFoundException">There is none.</exception>
    /// <exception cref="ArgumentException">There are several.</exception>
    internal DroppedKeyspace FindDropped(string name, ulong? droppedIn) =>
        DroppedKeyspaces.Where(dropped => dropped.Keyspace.Name == name && (droppedIn is not { } drop || dropped.DroppedIn.Value == drop))
            .ToArray() switch
        {
            [var only] => only,
            [] => throw new KeyNotFoundException(
                $"no dropped keyspace '{name}'{(droppedIn is null ? "" : $" with the number {droppedIn}")} can be restored"),
            var several => throw new ArgumentException(
                $"{several.Length} dropped keyspaces '{name}' are kept. Choose one with --drop: "
                + string.Join(", ", several.Select(static dropped => dropped.DroppedIn.Value))),
        };

    /// <summary>Brings a dropped keyspace back, with the same shards.</summary>
    /// <exception cref="ArgumentException">Another keyspace has its name now.</exception>
    internal RingSnapshot WithRestored(DroppedKeyspace dropped) =>
        TryGetKeyspace(dropped.Keyspace.Name, out _)
            ? throw new ArgumentException(
                $"there is a new keyspace '{dropped.Keyspace.Name}'. Drop it first. It can be restored too, but only one of them at a time")
            : this with
            {
                Version = Next,
                Keyspaces = [.. Keyspaces.Append(dropped.Keyspace).OrderBy(static k => k.Name, StringComparer.Ordinal)],
                DroppedKeyspaces = DroppedKeyspaces.Remove(dropped),
            };

    /// <summary>Ends the time in which a dropped keyspace can be restored. Silos then erase its data.</summary>
    internal RingSnapshot WithErased(DroppedKeyspace dropped) =>
        this with { Version = Next, LastDrop = Next, DroppedKeyspaces = DroppedKeyspaces.Remove(dropped) };

    /// <summary>
    /// An hour has passed since the ring had this dropped keyspace with these hours left. Returns the same snapshot if somebody has counted
    /// the hour already, or if the keyspace is not kept any more.
    /// </summary>
    internal RingSnapshot WithHourPassed(DroppedKeyspace dropped) =>
        !DroppedKeyspaces.Contains(dropped) ? this
        : dropped.HoursLeft <= 1 ? WithErased(dropped)
        : this with
        {
            Version = Next,
            DroppedKeyspaces = DroppedKeyspaces.Replace(dropped, dropped with { HoursLeft = dropped.HoursLeft - 1 }),
        };

    /// <summary>Adds a datacenter. Returns the same snapshot if it is there already.</summary>
    /// <exception cref="ArgumentException">A datacenter with this name was added with other gateways or Orleans ids.</exception>
    public RingSnapshot WithDatacenter(RingDatacenter datacenter)
    {
        if (AddedDatacenters.FirstOrDefault(added => added.Name == datacenter.Name) is { } present)
        {
            return present.Equals(datacenter) ? this : throw new ArgumentException(
                $"there is a datacenter '{present.Name}' already, with {present.DescribeAddress()}. Remove it first, or choose another name");
        }

        return this with
        {
            Version = Next,
            AddedDatacenters = [.. AddedDatacenters.Append(datacenter).OrderBy(static added => added.Name)],
        };
    }

    /// <summary>Removes a datacenter and its silos.</summary>
    /// <exception cref="KeyNotFoundException">There is no datacenter with this name.</exception>
    /// <exception cref="ArgumentException">A keyspace, or the ring itself, has replicas there.</exception>
    public RingSnapshot WithoutDatacenter(DatacenterId datacenter)
    {
        // A datacenter of the first configuration was never added. When that no longer lists it, only its silos are left here.
        var present = AddedDatacenters.FirstOrDefault(added => added.Name == datacenter);
        if (present is null && Members.All(member => member.Datacenter != datacenter))
        {
            throw new KeyNotFoundException($"there is no datacenter '{datacenter}'");
        }

        WithNoAcceptorsIn(datacenter);
        if (present is null && RingShard is null)
        {
            throw new ArgumentException(
                $"datacenter '{datacenter}' has a replica of the ring, which lists keyspaces and silos. Remove its replicas first, with "
                + $"'multidc keyspace alter --all --replicas {datacenter}=0'");
        }

        var there = AllGroups.Where(keyspace => keyspace.Datacenters.Contains(datacenter)).Select(static keyspace => $"'{keyspace.Name}'").ToArray();
        return there.Length == 0
            ? WithNothingDroppedIn(datacenter).WithNoPredecessorOf(datacenter).WithoutReplacementsOf(datacenter) with
            {
                Version = Next,
                AddedDatacenters = AddedDatacenters.RemoveAll(added => added == present),
                Members = Members.RemoveAll(member => member.Datacenter == datacenter),
            }
            : throw new ArgumentException(
                $"datacenter '{datacenter}' has replicas of {(there.Length == 1 ? "keyspace" : "keyspaces")} {string.Join(", ", there)}. "
                + $"Remove them first, with 'multidc keyspace alter --all --replicas {datacenter}=0'");
    }

    /// <summary>Returns the same snapshot if the datacenter has no data of dropped keyspaces. These cannot move.</summary>
    /// <exception cref="ArgumentException">It has.</exception>
    internal RingSnapshot WithNothingDroppedIn(DatacenterId datacenter) =>
        DroppedKeyspaces.FirstOrDefault(dropped => dropped.Keyspace.Groups.Any(group => group.Datacenters.Contains(datacenter))) is { } kept
            ? throw new ArgumentException(
                $"datacenter '{datacenter}' has data of the dropped keyspace '{kept.Keyspace.Name}'. Restore or erase it first, with "
                + "'multidc keyspace restore' or 'multidc keyspace erase'")
            : this;

    /// <summary>
    /// True if the keyspace of shards with this name was dropped, also if it can be restored. False if the keyspace was created after this
    /// snapshot. A keyspace without an incarnation is older than the first drop. So if this ring knows a drop, but not this keyspace, the
    /// keyspace was dropped. A keyspace with an incarnation can only be dropped in a later version than that. So if the last drop is
    /// earlier, nobody has dropped the keyspace: the ring has lost it. The incarnation of acceptors is their generation, and a rebuild
    /// drops those that it replaces.
    /// </summary>
    /// <param name="group">The name of the shards.</param>
    public bool HasDropped(string group) =>
        !TryGetGroup(group, out _) && !HasRegistersAs(group) && (!Names.IsSystemKeyspace(group) || Names.IsAcceptor(group))
        && (Names.IncarnationOf(group) is > 0 and var incarnation ? incarnation < LastDrop.Value : LastDrop.Value > 0);

    /// <summary>
    /// True if the keyspace of shards with this name was dropped and can never be restored. That stays so in all later rings. So whoever
    /// knows such a ring may erase the data.
    /// </summary>
    /// <param name="group">The name of the shards.</param>
    internal bool HasErased(string group) => KnowsDropped && HasDropped(group) && !IsKept(group);

    /// <summary>True if the keyspace of shards with this name was dropped and can still be restored.</summary>
    /// <param name="group">The name of the shards.</param>
    internal bool IsKept(string group) =>
        DroppedKeyspaces.Any(dropped => dropped.Keyspace.Group == group || dropped.Keyspace.Groups.Any(one => one.Group == group));

    /// <summary>Finds one of <see cref="AllGroups"/> by the name of its shards.</summary>
    public bool TryGetGroup(string group, [NotNullWhen(true)] out KeyspaceDescriptor? keyspace)
    {
        keyspace = group == ShardId.Ring.Keyspace ? RingShard
            : Names.IsAcceptor(group) ? FindOwnerOf(group)?.FindAcceptor(group)
            : Keyspaces.FirstOrDefault(k => !k.HasRegisters && k.Group == group) ?? FindOtherGroup(group);
        return keyspace is not null;
    }

    /// <summary>Finds a keyspace by name.</summary>
    public bool TryGetKeyspace(string name, [NotNullWhen(true)] out KeyspaceDescriptor? keyspace)
    {
        // This is called for every request, so it avoids LINQ.
        foreach (var each in Keyspaces)
        {
            if (each.Name == name)
            {
                keyspace = each;
                return true;
            }
        }

        keyspace = null;
        return false;
    }

    /// <summary>The shard that holds a key.</summary>
    public static ShardId ShardOf(KeyspaceDescriptor keyspace, ReadOnlySpan<byte> key) => (keyspace ?? throw new ArgumentNullException(nameof(keyspace))).ShardOf(key);

    /// <summary>
    /// The silo where consistent hashing places a replica, among its datacenter's members. Each replica of a shard gets a silo of its own.
    /// Null if there are too few.
    /// </summary>
    public string? SiloOf(ReplicaAddress replica) =>
        new HashRing(Members.Where(m => m.Datacenter == replica.Datacenter).Select(static m => (m.Silo, m.Weight)))
            .OwnersFrom(HashRing.HashOf((replica with { Ordinal = 1 }).ToString())).ElementAtOrDefault(replica.Ordinal - 1);

    /// <inheritdoc/>
    public bool Equals(RingSnapshot? other) =>
        other is not null && Version == other.Version && LastDrop == other.LastDrop && Members.SequenceEqual(other.Members)
        && Keyspaces.SequenceEqual(other.Keyspaces) && Equals(RingShard, other.RingShard)
        && AddedDatacenters.SequenceEqual(other.AddedDatacenters) && DroppedKeyspaces.SequenceEqual(other.DroppedKeyspaces)
        && ReplacedDatacenters.SequenceEqual(other.ReplacedDatacenters);

    /// <inheritdoc/>
    public override int GetHashCode() => Version.GetHashCode();

    private RingVersion Next => new(Version.Value + 1);
}
