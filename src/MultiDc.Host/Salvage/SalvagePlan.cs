using MultiDc.Access;
using MultiDc.Ring;
using MultiDc.Server.Access;

namespace MultiDc.Host.Salvage;

/// <summary>A salvaged replica, and the file that has it.</summary>
internal sealed record Survivor(string File, ReplicaAddress Address, SalvagedReplica Replica);

/// <summary>What is left of a shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Copy">The copy that is taken. Null if none has survived.</param>
internal sealed record ShardPlan(ShardId Shard, Survivor? Copy)
{
    /// <summary>The intents of the copy that are applied.</summary>
    public IReadOnlyList<SalvagedIntent> Committed { get; init; } = [];
}

/// <summary>A keyspace of which at least one shard has survived. With registers, the shards are those of its acceptors.</summary>
internal sealed record KeyspacePlan(KeyspaceDescriptor Keyspace, IReadOnlyList<ShardPlan> Shards);

/// <summary>Decides what a backup takes from salvaged stores, and what it lacks.</summary>
internal sealed class SalvagePlan
{
    private readonly ILookup<ShardId, Survivor> survivors;
    private readonly List<KeyspacePlan> keyspaces = [];
    private readonly List<string> gaps = [];
    private readonly List<string> notes = [];

    /// <param name="stores">The stores of one system, by the names of their files.</param>
    /// <exception cref="FormatException">A ring or rights cannot be read.</exception>
    public SalvagePlan(IReadOnlyDictionary<string, SalvagedStore> stores)
    {
        survivors = stores
            .SelectMany(static store => store.Value.Replicas.Select(replica => ReplicaAddress.TryParse(replica.Name, out var address)
                ? new Survivor(store.Key, address, replica)
                : throw new FormatException($"'{replica.Name}' is not the name of a replica")))
            .ToLookup(static survivor => survivor.Address.Shard);

        // A silo can have seen a later version than its replica has, and has one without any replica.
        var register = BestOf(ShardId.Ring, SalvagedKind.Copy)?.Replica;
        var ring = stores.Values.Select(static store => store.Ring).Append(register?.Ring).OfType<byte[]>()
            .Select(static json => RingSnapshotJson.Deserialize(json)).MaxBy(static one => one.Version.Value);
        var access = stores.Values.Select(static store => store.Access).Append(register?.Access).OfType<byte[]>()
            .Select(static json => AccessRecordJson.Deserialize(json)).MaxBy(static one => one.Version);
        Access = access?.Roles;
        if (ring is null)
        {
            gaps.Add("no store has the ring, so whole keyspaces may be missing");
            ring = RingSnapshot.Empty;
        }

        foreach (var keyspace in ring.Keyspaces)
        {
            (keyspace.HasRegisters ? AddRegisters : (Action<KeyspaceDescriptor>)Add)(keyspace);
        }

        var groups = survivors.Where(static shard => shard.Key != ShardId.Ring).SelectMany(static shard => shard)
            .GroupBy(static survivor => survivor.Address.Shard.Keyspace)
            .OrderByDescending(static group => Names.IncarnationOf(group.Key));
        foreach (var group in groups.Where(group => !ring.TryGetGroup(group.Key, out _)))
        {
            AddUnlisted(ring, group);
        }
    }

    public IReadOnlyList<KeyspacePlan> Keyspaces => keyspaces;

    /// <summary>The roles of users. Null if none are known.</summary>
    public IReadOnlyList<AccessRole>? Access { get; }

    /// <summary>What is missing, or may be, besides the last writes. An operator must accept it.</summary>
    public IReadOnlyList<string> Gaps => gaps;

    /// <summary>What else an operator should know.</summary>
    public IReadOnlyList<string> Notes => notes;

    private void Add(KeyspaceDescriptor keyspace)
    {
        // Only an open child has a copy. So one proves the switch, even if the ring is older.
        var (parents, children) = keyspace.Parents is { } old ? (old, keyspace) : (keyspace, keyspace.OtherGroup);
        var isSwitched = children is not null && PlansOf(children).Any(static shard => shard.Copy is not null);
        keyspace = isSwitched || keyspace.Parents is not null ? children! : keyspace;
        var (own, inherited) = (PlansOf(keyspace), keyspace == parents ? [] : PlansOf(parents));
        var (intents, earlier) = (new IntentPlan(own), new IntentPlan(inherited));
        ShardPlan[] shards =
        [
            .. own.Select(shard => shard.Copy is not null || inherited is [] ? intents.Resolve(shard)
                : earlier.Resolve(inherited[keyspace.ParentOf(shard.Shard.Number, parents)]) with { Shard = shard.Shard }),
        ];
        foreach (var shard in shards.Where(static shard => shard.Copy is { } copy && copy.Address.Shard != shard.Shard))
        {
            (isSwitched || keyspace.Split?.Phase == SplitPhase.Retired ? gaps : notes).Add(
                $"shard {shard.Shard} has its keys from before the split: it has no surviving copy that was opened");
        }

        if (shards.All(static shard => shard.Copy is null))
        {
            // If it were in the backup, restoring it over an older backup would delete all keys.
            gaps.Add($"keyspace {keyspace.Name} is LOST: none of its {keyspace.ShardCount} shards has a surviving copy");
            return;
        }

        // The shards know it even if the ring is old or lost.
        var hasTransactions = keyspace.HasTransactions || shards.Any(static shard => shard.Copy?.Replica.Transactions is not null);
        keyspaces.Add(new(keyspace with { HasTransactions = hasTransactions }, shards));
        notes.AddRange(own.SelectMany(intents.Describe).Concat(isSwitched ? [] : inherited.SelectMany(earlier.Describe)));
        foreach (var (shard, copy) in shards)
        {
            if (copy is null)
            {
                gaps.Add($"shard {shard} is LOST: it has no surviving copy");
            }
            else if ((copy.Replica.Damage ?? copy.Replica.Doubt) is { } reason)
            {
                gaps.Add($"shard {shard} may lack many writes: its best copy is {copy.Address}, and {reason}");
            }
            else if (BestOf(shard, SalvagedKind.Witness) is { } witness && witness.Replica.LastIndex > copy.Replica.LastIndex
                && witness.Replica.LastTerm >= copy.Replica.LastTerm)
            {
                notes.Add($"shard {shard} lacks entries: the witness {witness.Address} knows them up to {witness.Replica.LastIndex}");
            }
        }
    }

    // Nothing refills an acceptor that has missed a write. So only a majority has all that was acknowledged, however long ago.
    private void AddRegisters(KeyspaceDescriptor keyspace)
    {
        ShardPlan[] acceptors = [.. keyspace.Acceptors.Select(static acceptor => acceptor.ShardAt(0)).Select(
            shard => new ShardPlan(shard, BestOf(shard, SalvagedKind.Copy)))];
        if (acceptors.All(static acceptor => acceptor.Copy is null))
        {
            gaps.Add($"keyspace {keyspace.Name} is LOST: none of the {acceptors.Length} acceptors of its registers has survived");
            return;
        }

        keyspaces.Add(new(keyspace, acceptors));
        var sound = acceptors.Count(static acceptor => acceptor.Copy?.Replica is { Damage: null, Doubt: null });
        var isEnough = sound > acceptors.Length / 2;
        (isEnough ? notes : gaps).Add(
            $"keyspace {keyspace.Name} has registers, and {sound} of its {acceptors.Length} acceptors survived whole: "
            + (isEnough ? "each key has the latest value that they know" : "it may lack any write that the others have acknowledged"));
    }

    private ShardPlan[] PlansOf(KeyspaceDescriptor group) =>
        [.. Enumerable.Range(0, group.ShardCount).Select(group.ShardAt)
            .Select(shard => new ShardPlan(shard, BestOf(shard, SalvagedKind.Copy)))];

    // The replicas know their ranges, so the keys need no ring.
    private void AddUnlisted(RingSnapshot ring, IGrouping<string, Survivor> group)
    {
        if (Names.IsAcceptor(group.Key))
        {
            if (!ring.HasDropped(group.Key))
            {
                gaps.Add($"the registers of acceptor {group.Key} are left out: the ring does not identify their keyspace");
            }

            return;
        }

        if (ring.HasDropped(group.Key))
        {
            notes.Add($"keyspace {group.Key} was dropped, and is left out");
            return;
        }

        var name = Names.KeyspaceOf(group.Key);
        var count = group.Max(static survivor => survivor.Replica.ShardCount) ?? 0;
        var firstKeys = group.Where(static survivor => survivor.Replica.FirstKey is not null)
            .DistinctBy(static survivor => survivor.Address.Shard.Number).OrderBy(static survivor => survivor.Address.Shard.Number)
            .Select(static survivor => (ReadOnlyMemory<byte>)survivor.Replica.FirstKey).ToArray();
        if (count == 0 || (firstKeys.Length > 0 && firstKeys.Length != count) || keyspaces.Any(taken => taken.Keyspace.Name == name))
        {
            gaps.Add($"keyspace {group.Key} is left out: the ring does not list it, and its name is taken or its ranges are not all known");
            return;
        }

        var keyspace = firstKeys.Length == 0 ? new(name, count, []) : KeyspaceDescriptor.OfRanges(name, firstKeys.Skip(1));
        notes.Add($"keyspace {name} has default settings, because the ring does not list it");
        Add(keyspace with
        {
            Incarnation = Names.IncarnationOf(group.Key),
            Datacenters = [.. group.Select(static survivor => survivor.Address.Datacenter).Distinct().Order()],
        });
    }

    // As in an election: a longer log of an earlier term has entries that a later leader has replaced.
    private Survivor? BestOf(ShardId shard, SalvagedKind kind) => survivors[shard].Where(survivor => survivor.Replica.Kind == kind)
        .MaxBy(static one =>
            (one.Replica.LastTerm, one.Replica.LastIndex, one.Replica is { Damage: null, Doubt: null }, one.Replica.Keys.Count));
}
