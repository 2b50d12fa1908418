using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Replicas;

/// <summary>A replica that takes part in its group. It passes the messages of the others to its pump.</summary>
/// <param name="self">The replica as a member of its group.</param>
/// <param name="pump">Its pump.</param>
/// <param name="members">The group.</param>
/// <param name="judge">Knows which openings to listen to.</param>
/// <param name="peers">The others.</param>
/// <param name="time">The clock.</param>
/// <param name="metrics">Counts dropped messages.</param>
/// <param name="logger">Logs messages that cannot be read.</param>
internal sealed partial class RunningReplica(
    GroupMember self, ReplicaPump pump, GroupMembers members, RollbackDetector judge, ReplicaPeers peers, TimeProvider time, ReplicaMetrics metrics,
    ILogger logger)
    : ILocalReplica
{
    // Longer than ReplicaPumpOptions.SnapshotChunkTimeout, after which the sender waits no more.
    private static readonly TimeSpan ChunkPatience = TimeSpan.FromSeconds(10);

    // A follower that has caught up takes over within two round trips.
    private static readonly TimeSpan HandoverPatience = TimeSpan.FromMilliseconds(800);

    private readonly TaskCompletionSource left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ConcurrentDictionary<ReplicaId, FramePieces>? pieces;
    private StateFreshness? freshness;
    private int checksWithoutLeader;
    private TaskCompletionSource alone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Action? whenReportChanges;
    private bool isAcceptor;

    public ReplicaPump Pump => pump;

    /// <summary>See <see cref="ShardDescriptor.FirstIndex"/>.</summary>
    public Revision FirstRevision { get; init; }

    public required ShardTransactions Transactions { get; init; }

    public LeaderChange LeaderChange { get; } = new(pump, self.Replica.Place, time, metrics);

    /// <summary>
    /// The age of the state. It belongs to this opening, because the next one may begin with an older state: applied entries need not be
    /// durable.
    /// </summary>
    public StateFreshness Freshness => freshness ??= new(AskLeaderAsync, index => pump.WaitUntilAppliedAsync(index, 2 * ReplicaPeers.ReadIndexPatience), time)
    {
        UnsafeAnyAge = UnsafeReadsOfAnyAge,
    };

    /// <summary>See <see cref="Hosting.MultiDcOptions.UnsafeReadsOfAnyAge"/>.</summary>
    public bool UnsafeReadsOfAnyAge { get; init; }

    public bool IsVoter => pump.Status.Configuration.IsVoter(self.Id);

    /// <summary>True if the replica is a member of its group.</summary>
    public bool IsMember => pump.Status.Configuration.Contains(self.Id);

    /// <summary>True if its group has removed the replica.</summary>
    public bool HasLeft => HasLeftGroup(pump.Status);

    /// <summary>The seats of the group's voters, if this replica leads. Default: it does not, or they are changing.</summary>
    public ImmutableArray<string> Seats =>
        pump.Status is { Role: RaftRole.Leader, IsConfigurationCommitted: true, Configuration: { IsJoint: false } group }
        && group.Voters.Select(members.PlaceOf).ToArray() is var places && !places.Contains(null)
            ? [.. places.Select(place => ReplicaAddress.Of(self.Replica.Shard, place!.Value.Seat()).ToString())]
            : default;

    /// <summary>
    /// The replica that replaces this one after a move. Null until it leads, or until the group has removed this one. Clients still call
    /// this one until the ring names the other. A leader counts as removed as soon as its removal is in its log. It steps down when that
    /// entry is committed, so it could not answer writes behind the entry.
    /// </summary>
    public ReplicaAddress? Successor
    {
        get
        {
            var status = pump.Status;
            var own = self.Replica.Place;
            var isRemoved = status.Role == RaftRole.Leader ? !status.Configuration.Contains(self.Id) : HasLeftGroup(status);
            if (!isRemoved && (status.Leader is not { } leader || leader == own || leader.Seat() != own.Seat()))
            {
                return null;
            }

            foreach (var (id, place) in members.All)
            {
                if (place.Seat() == own.Seat() && Basics.Seats.TurnOf(place) > Basics.Seats.TurnOf(own) && status.Configuration.IsVoter(id)
                    && (isRemoved || status.Leader == place))
                {
                    return ReplicaAddress.Of(self.Replica.Shard, place);
                }
            }

            return null;
        }
    }

    public bool TryTake(ReplicaFrame frame)
    {
        if (frame.Shard != self.Replica.Shard || !judge.ListensTo(frame.Sender, frame.StoreId, frame.Epoch, frame.OpeningId))
        {
            return false;
        }

        Deliver(frame);
        return true;
    }

    public void Miss(DatacenterId datacenter) => pump.Miss(datacenter);

    public void Wake() => pump.Wake();

    public void CheckMembership()
    {
        foreach (var fromOne in pieces?.Values ?? [])
        {
            fromOne.ForgetIdle();
        }

        // Otherwise a witness of a busy shard would always be counting, and notice only after minutes that it was replaced.
        var status = pump.Status;
        var isLedWitness = status.Configuration.IsWitness(self.Id) && status.HeardLeader is not null;
        checksWithoutLeader = status.IsQuiesced || HasLeader(status) || isLedWitness ? 0 : checksWithoutLeader + 1;

        // An ordinary election is over by then. If the group has lost its majority, asking more often would not help.
        if (!status.IsQuiesced && (!status.Configuration.Contains(self.Id) || checksWithoutLeader == 5 || checksWithoutLeader % 150 == 149))
        {
            alone.TrySetResult();
        }
    }

    /// <summary>
    /// A replica has presented itself that this one does not know as a member. The group may have changed while this replica was away. It
    /// does not listen to new members, so they cannot tell it. Others can.
    /// </summary>
    public void MeetUnknown()
    {
        if (!HasLeader(pump.Status))
        {
            alone.TrySetResult();
        }
    }

    /// <summary>
    /// Completes when the group seems to go on without this replica: it knows no leader, is not a member any more, or does not know the
    /// members. Call it again to wait for the next time.
    /// </summary>
    public Task WhenAloneAsync()
    {
        if (alone.Task.IsCompleted)
        {
            alone = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        return alone.Task;
    }

    public Task HandOverLeadershipAsync() => pump.HandOverLeadershipAsync();

    /// <summary>The replica is an acceptor, and has found that its store was not rolled back.</summary>
    public void ReportAsAcceptor()
    {
        Interlocked.Exchange(ref isAcceptor, true);
        whenReportChanges?.Invoke();
    }

    public ReplicaReport Report(Action whenChanged)
    {
        Interlocked.Exchange(ref whenReportChanges, whenChanged);
        pump.WhenStatusChanges(whenChanged);
        var (status, own) = (pump.Status, self.Replica);
        var (group, leads) = (status.Configuration, status.Role == RaftRole.Leader);
        var part = Names.IsAcceptor(own.Shard.Keyspace) ? (leads && isAcceptor ? GroupPart.Acceptor : 0)
            : (leads ? GroupPart.Leader : 0) | (group.Voters.Contains(self.Id) ? GroupPart.Voter : 0)
            | (group.OutgoingVoters.Contains(self.Id) ? GroupPart.FormerVoter : 0) | (group.IsWitness(self.Id) ? GroupPart.Witness : 0)
            | (status.Leader is not null ? GroupPart.HasLeader : 0) | (pump.HistoryFetcher.IsAwaited ? GroupPart.FetchesHistory : 0);
        return new(
            own.Shard.Keyspace, own.Shard.Number, own.Ordinal, part, status.Term.Value, status.Commit.Value, status.Applied.Value,
            leads ? group.Voters.Length : 0, leads ? group.OutgoingVoters.Length : 0)
        {
            Bytes = leads ? pump.Size.Bytes : null,
            CatchUps = pump.CatchUps,
        };
    }

    public async Task CountBytesAsync()
    {
        if (pump is { Status.Role: RaftRole.Leader, Size.Bytes: null } && !Names.IsAcceptor(self.Replica.Shard.Keyspace))
        {
            await pump.Size.CountAsync(time);
            whenReportChanges?.Invoke();
        }
    }

    /// <summary>Completes when the replica shall end here.</summary>
    public Task Left => left.Task;

    public async Task LeaveAsync()
    {
        try
        {
            await pump.HandOverLeadershipAsync().WaitAsync(HandoverPatience, time);
        }
        catch (TimeoutException)
        {
            // The others elect a leader when they miss this one.
        }

        left.TrySetResult();
    }

    /// <summary>Hands the leadership to a voter in the datacenter. If this replica is such a voter, it keeps it.</summary>
    public Task<bool> TransferLeadershipAsync(DatacenterId to) => pump.TransferLeadershipAsync(
        pump.Status.Configuration.Voters.Where(voter => members.DatacenterOf(voter) == to).OrderBy(voter => voter == self.Id ? 0 : 1).FirstOrDefault());

    /// <summary>Accepts the frame, unless it comes from a stranger. Unlike <see cref="TryTake"/>, this may read the store.</summary>
    public async ValueTask TakeAsync(ReplicaFrame frame)
    {
        if (await IsStrangerAsync(frame))
        {
            metrics.MessagesDropped.Add(1, new KeyValuePair<string, object?>("reason", "stranger"));
            return;
        }

        Deliver(frame);
    }

    /// <summary>Takes a part of a snapshot.</summary>
    public async Task<SnapshotChunkReply> TakeChunkAsync(SnapshotChunk chunk)
    {
        if (await IsStrangerAsync(chunk.Frame) || FrameMessages.Decode(chunk.Frame.Messages) is not [SnapshotRequest request]
            || request.From != chunk.Frame.Sender.Id || request.To != self.Id)
        {
            return new(false);
        }

        try
        {
            return await pump.TakeChunkAsync(request, chunk).WaitAsync(ChunkPatience, time);
        }
        catch (TimeoutException)
        {
            // A chunk waits for those before it, which may never come. Orleans deactivates no grain that still has a call to answer.
            return new(false, chunk.Number);
        }
    }

    /// <summary>Returns a page of the watch history. A stranger gets none, because it may belong to another system.</summary>
    public async Task<OlderChanges?> GetOlderChangesAsync(OlderChangesRequest request) =>
        await IsStrangerAsync(request.Frame) ? null : pump.HistoryFetcher.Answer(request);

    /// <summary>
    /// Answers <see cref="ReplicaPeers.GetReadIndexAsync"/>. Null if the replica is not the leader, or could not confirm that in time.
    /// </summary>
    public Task<LogIndex?> TellReadIndexAsync(TimeSpan timeout) => InTimeAsync(pump.TellReadIndexAsync(), timeout);

    // Witnesses and learners never stand for election. So they do not notice when their leader is silent, and may name one that is gone.
    private bool HasLeader(PumpStatus status) =>
        status.Leader is not null && status.Configuration.IsVoter(self.Id) && !status.Configuration.IsWitness(self.Id);

    private bool HasLeftGroup(PumpStatus status) =>
        status is { IsConfigurationCommitted: true, Configuration.Voters.Length: > 0 } && !status.Configuration.Contains(self.Id);

    // A former leader may still be sending pieces while its successor does.
    private FramePieces PiecesFrom(ReplicaId sender) => LazyInitializer.EnsureInitialized(ref pieces).GetOrAdd(sender, static _ => new());

    private void Deliver(ReplicaFrame frame)
    {
        List<RaftMessage> messages;
        try
        {
            var bytes = frame.Messages.Memory;
            if (FramePieces.IsPiece(bytes.Span) && !PiecesFrom(frame.Sender.Id).TryJoin(bytes.Span, out bytes))
            {
                return;
            }

            messages = FrameMessages.Decode(bytes);
        }
        catch (CodecException exception)
        {
            metrics.MessagesDropped.Add(1, new KeyValuePair<string, object?>("reason", "unreadable"));
            LogUnreadable(logger, self.Replica, frame.From, exception);
            return;
        }

        var sender = frame.Sender.Id;
        members.Learn(sender, frame.From);
        pump.LearnOpening(sender, frame);
        foreach (var message in messages)
        {
            // Ignore messages in the name of another replica.
            if (message.From == sender && message.To == self.Id)
            {
                pump.TryDeliver(message);
            }
        }
    }

    private async Task<LogIndex?> AskLeaderAsync(CancellationToken stop) =>
        pump.Status.Role == RaftRole.Leader ? await InTimeAsync(pump.ReadIndexAsync(), ReplicaPeers.ReadIndexPatience)
        : pump.Status.Leader is { } leader ? await peers.GetReadIndexAsync(leader, stop)
        : null;

    private async Task<LogIndex?> InTimeAsync(Task<LogIndex?> index, TimeSpan timeout)
    {
        try
        {
            return await index.WaitAsync(timeout, time);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    // True if the frame comes from another group, another store, or any opening other than the last accepted one. An older opening is a
    // zombie.
    private async ValueTask<bool> IsStrangerAsync(ReplicaFrame frame) =>
        frame.Shard != self.Replica.Shard || !await judge.ListensToAsync(frame.Sender, frame.StoreId, frame.Epoch, frame.OpeningId);

    [LoggerMessage(1062, LogLevel.Warning, "Replica {Replica}: cannot read a message from {Datacenter}")]
    private static partial void LogUnreadable(ILogger logger, ReplicaAddress replica, DatacenterId datacenter, Exception exception);
}
