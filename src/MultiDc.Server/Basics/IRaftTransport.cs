namespace MultiDc.Server.Basics;

/// <summary>Sends Raft messages: fire and forget, in no order, perhaps twice, perhaps never.</summary>
internal interface IRaftTransport
{
    /// <summary>Sends messages that are all for other replicas of the sender's group. Never blocks and never throws.</summary>
    void Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages);

    /// <summary>True while appends to a replica wait for the network, or have arrived too recently to be answered.</summary>
    bool HasQueued(ReplicaSender sender, ReplicaId to) => false;

    /// <summary>
    /// Sends one chunk of a snapshot and waits for the receiver's word, at most <paramref name="timeout"/> after it has left.
    /// </summary>
    Task<SnapshotChunkReply> SendChunkAsync(ReplicaSender sender, ReplicaId to, SnapshotChunk chunk, TimeSpan timeout);
}

/// <summary>Who speaks, in terms that a receiver can check.</summary>
/// <param name="Address">The replica.</param>
/// <param name="StoreId">Its store.</param>
/// <param name="Epoch">Its opening.</param>
/// <param name="OpeningId">That opening's random name, under which it was presented.</param>
internal sealed record ReplicaSender(ReplicaAddress Address, Guid StoreId, Storage.Epoch Epoch, Guid OpeningId = default)
{
    // One string for all replicas of a keyspace: a parcel of hundreds of frames then names it once.
    private readonly ShardId shard = Address.Shard with { Keyspace = string.Intern(Address.Shard.Keyspace) };
    private readonly DatacenterId from = new(string.Intern(Address.Datacenter.Value));

    /// <summary>How it calls itself, see <see cref="GroupMember.ToWire"/>.</summary>
    public ulong Member { get; init; }

    /// <summary>Where the members of its group stand; null: where they were founded.</summary>
    public GroupMembers? Members { get; init; }

    /// <inheritdoc cref="ReplicaFrame.AnswersProbes"/>
    public bool AnswersProbes { get; init; }

    /// <inheritdoc cref="ReplicaFrame.Fitness"/>
    public Func<Fitness> ReadFitness { get; set; } = static () => Fitness.Healthy;

    /// <inheritdoc cref="ReplicaFrame.IsWriting"/>
    public Func<bool> IsWriting { get; set; } = static () => false;

    public BacklogNotice Backlog { get; } = new();

    /// <summary>What its watchers wait for. Its leader tells it of these changes at once.</summary>
    public RecentWatches Watches { get; } = new();

    /// <summary>A frame for a replica; which of its datacenter's, its Raft id tells.</summary>
    /// <param name="to">The replica.</param>
    /// <param name="messages">Of these, the ones for it are in the frame.</param>
    public ReplicaFrame Frame(ReplicaId to, IReadOnlyList<RaftMessage> messages) =>
        new(shard, from, StoreId, Epoch.Value, OpeningId, FrameMessages.Encode(messages, to))
        {
            Member = Member,
            Fitness = ReadFitness(),
            IsWriting = IsWriting(),
            AnswersProbes = AnswersProbes,
            NeededFrom = Backlog.NeededFrom,
            UrgentOffset = Backlog.UrgentOffset,
            Unserved = Backlog.Unserved,
            WatchedLengths = Watches.Keys.Lengths,
            WatchedHashes = Watches.Keys.Hashes,
            ToOrdinal = GroupMembers.OrdinalOf(to) is > 1 and var ordinal ? ordinal : 0,
        };
}
