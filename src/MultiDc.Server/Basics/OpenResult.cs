using MultiDc.Storage;

namespace MultiDc.Server.Basics;

/// <summary>How an attempt to open a replica ended.</summary>
internal abstract record OpenResult;

/// <summary>The replica is open. It must present itself before it takes part.</summary>
/// <param name="Storage">The opening.</param>
/// <param name="Descriptor">What it knows about its shard.</param>
/// <param name="OpeningId">A random id of this opening.</param>
internal sealed record Opened(IReplicaStorage Storage, ShardDescriptor Descriptor, Guid OpeningId) : OpenResult
{
    /// <summary>Its Raft id if it replaces another replica. Null if it is a founding member.</summary>
    public ReplicaId? Replacement { get; init; }

    /// <summary>False if the replica is a member that does not have its seat yet, see <see cref="Seats"/>.</summary>
    public bool HasSeat { get; init; } = true;

    /// <summary>The group's members as the store knows them, committed or not.</summary>
    public GroupConfiguration Configuration =>
        Storage.Recovered.Entries.LastOrDefault(static entry => entry.Kind == EntryKind.Configuration) is { } entry
        ? ConfigurationCodec.Decode(entry.Payload)
        : Storage.Recovered.Snapshot.Configuration;

    /// <summary>
    /// True if the group may need this replica's vote: it is a member, or it was a voter and does not know that its removal is committed
    /// (dissertation §4.2.2).
    /// </summary>
    public bool MayBeNeeded(ReplicaId replica)
    {
        if (Configuration.Contains(replica))
        {
            return true;
        }

        var recovered = Storage.Recovered;
        var changes = recovered.Entries.Where(static entry => entry.Kind == EntryKind.Configuration).ToArray();
        if (changes.Length == 0 || changes[^1].Index <= recovered.HardState.Commit || changes[^1].Index <= recovered.Applied)
        {
            return false;
        }

        var before = changes.Length > 1 ? ConfigurationCodec.Decode(changes[^2].Payload) : recovered.Snapshot.Configuration;
        return before.IsVoter(replica);
    }

    /// <summary>The replica as a member of its group.</summary>
    public GroupMember MemberAt(ReplicaAddress replica) => new(replica, Replacement ?? GroupMembers.IdOf(replica.Place));

    /// <summary>The group's members, and the end of the log that names them.</summary>
    public KnownConfiguration Known => new(Configuration, Storage.Recovered.LastEntry);

    /// <summary>The group's members with their addresses in these datacenters, and in those where the group was founded.</summary>
    public GroupMembers MembersIn(Func<IReadOnlyList<DatacenterId>> datacenters)
    {
        var members = Descriptor.Members;
        members.Configured = datacenters;
        members.Follow(Configuration);
        return members;
    }
}

/// <summary>This store is the home of a later member of the seat, which has a grain of its own.</summary>
internal sealed record TakenOver(ReplicaAddress Member) : OpenResult;

/// <summary>The replica must not take part on this store.</summary>
internal abstract record NotHere(string Detail) : OpenResult;

/// <summary>The replica has moved to another store, and its group does not know this member any more. So its copy can be erased.</summary>
internal sealed record MovedAway(string Detail) : NotHere(Detail)
{
    /// <param name="replica">The member that has lost its seat.</param>
    /// <param name="home">The seat's home now.</param>
    public static MovedAway Of(ReplicaAddress replica, ReplicaHome home) =>
        new(home.StoreId == ReplicaHome.NoStore
            ? $"its keyspace shall not have replica {replica.Seat()} any more"
            : $"store {home.StoreId} is now the home of replica {replica.Seat()}");
}

/// <summary>The replica cannot be opened yet. Try again soon.</summary>
internal sealed record NotYet(string Detail) : OpenResult
{
    /// <summary>True if this needs another silo of the datacenter, which may take long.</summary>
    public bool NeedsAnotherSilo { get; init; }
}

/// <summary>The store's database cannot be reached. Try again until it can.</summary>
internal sealed record StoreAway(string Detail) : OpenResult;

/// <summary>The replica's home is another store, or this store has lost data. So the replica must never vote here.</summary>
internal sealed record Refused(string Detail) : NotHere(Detail)
{
    /// <summary>True if a silo is configured wrongly. Another home for the replica would not help.</summary>
    public bool IsMisconfigured { get; init; }

    /// <summary>True if the group was founded without this datacenter. The replica can join it later.</summary>
    public bool IsOutside { get; init; }

    /// <summary>Another store is the replica's home.</summary>
    public static Refused For(ReplicaAddress replica, Guid home, Guid storeId) => new(
        $"the home of replica {replica} is store {home}, but this is store {storeId}, so the replica may not vote here. "
        + "If that store is lost, this one replaces it automatically, provided that this one is new, "
        + "that all silos of the datacenter answer, and that ReplaceLostStores is true. Otherwise, bring that store back. "
        + "If its silo never comes back, run 'multidc silo forget'");

    /// <summary>Another store has replaced this one.</summary>
    public static Refused ReplacedBy(ReplicaAddress replica, ReplicaHome successor, Guid storeId) => new(
        $"store {successor.StoreId} has replaced this store, {storeId}, as the home of replica {replica}. "
        + "The other replicas ignore this one permanently. To rebuild the silo, see docs/operate/replace-disk.md");

    /// <summary>The silos do not agree on the witnesses.</summary>
    public static Refused Over(ReplicaAddress replica, string otherwise) =>
        new($"replica {replica}: {otherwise}") { IsMisconfigured = true };
}

/// <summary>The keyspace has registers, so it has no such replica.</summary>
internal sealed record NoSuchReplica(string Detail) : OpenResult;

/// <summary>The replica's keyspace was dropped, so the replica will never be opened again.</summary>
internal sealed record KeyspaceDropped(string Detail) : OpenResult
{
    public static KeyspaceDropped Of(ReplicaAddress replica) => new($"keyspace '{Names.KeyspaceOf(replica.Shard.Keyspace)}' was dropped");
}
