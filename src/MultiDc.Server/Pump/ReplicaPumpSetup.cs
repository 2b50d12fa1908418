using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>What a pump works with.</summary>
internal sealed record ReplicaPumpSetup
{
    /// <summary>The replica, as others know it.</summary>
    public required ReplicaSender Sender { get; init; }

    public required GroupMembers Members { get; init; }

    /// <summary>The keys of the shard.</summary>
    public required KeyRange Range { get; init; }

    /// <summary>True if a split has made the shard.</summary>
    public bool IsChild { get; init; }

    public required RaftNodeOptions Node { get; init; }

    public ReplicaPumpOptions Options { get; init; } = new();

    public required IReplicaStorage Storage { get; init; }

    public required IRaftTransport Transport { get; init; }

    public required IRandomSource Random { get; init; }

    public required TimeProvider Time { get; init; }

    public required ReplicaMetrics Metrics { get; init; }

    public required ILogger<ReplicaPump> Logger { get; init; }

    /// <summary>The disk space for the backlogs of all replicas of the silo. Default: they keep none.</summary>
    public BacklogBudget BacklogBudget { get; init; } = new(0);

    /// <summary>Bounds what the replicas of the silo send from their backlogs at once. Default: only this replica's limits count.</summary>
    public BacklogWindow BacklogWindow { get; init; } = new(long.MaxValue);

    public bool KeepsBacklog => BacklogBudget.MaxBytes > 0 && Storage.Backlog is not null;

    /// <summary>What the replicas of the silo share when they refill followers.</summary>
    public required RefillBudget RefillBudget { get; init; }

    /// <summary>The memory for the entries of all replicas of the silo. Default: only the limits of this replica count.</summary>
    public LogBudget LogBudget { get; init; } = new(long.MaxValue);

    /// <summary>How fast the replicas of the silo send snapshots.</summary>
    public required RefillRate RefillRate { get; init; }

    /// <summary>The recent changes of the state, for watches.</summary>
    public ChangeHistory History { get; init; } = new();

    /// <summary>Null: the replica does not fetch its older history from others.</summary>
    public IHistoryCalls? HistoryCalls { get; init; }

    /// <summary>The revision after which the shard's log began.</summary>
    public Revision FirstRevision { get; init; }

    /// <summary>Null: the replica neither saves nor counts its size, and has no quota.</summary>
    public SizeSetup? Sizes { get; init; }

    /// <summary>Null: expired keys are neither paced nor read ahead.</summary>
    public ExpiryBudget? Expiry { get; init; }

    /// <summary>
    /// Where leaders should be, best first, asked again at each tick. Null: as <see cref="ReplicaPumpOptions.PreferredLeaders"/> says.
    /// </summary>
    public Func<IReadOnlyList<DatacenterTag>>? PreferredLeaders { get; init; }

    /// <summary>Chooses the quickest followers together with the silo's other leaders. Null: the replica chooses alone.</summary>
    public FollowerChoice? Followers { get; init; }

    /// <summary>Where the replica publishes its stamp. Null: its silo answers no probes for it.</summary>
    public LocalStamps? Stamps { get; init; }

    /// <summary>Where the replica notes that it was elected. Null: nowhere.</summary>
    public SiloJournal? Journal { get; init; }

    /// <summary>The silo's probes of other silos. Null: heartbeats confirm all reads.</summary>
    public SiloProbes? Probes { get; init; }

    /// <summary>True if the opening that has sent a frame still counts. Null: all do.</summary>
    public Predicate<ReplicaFrame>? ListensTo { get; init; }

    /// <summary>What the silo suspects of other datacenters. Null: only the election timeout finds a lost leader.</summary>
    public ISuspicions? Suspicions { get; init; }

    /// <summary>The load of the silo. Null: its store slows no writer, and the replica sends no keepalives.</summary>
    public SiloLoad? Load { get; init; }

    /// <summary>
    /// Asks another replica for the remaining time of all leases by its clock. It may throw any exception if there is no answer, and ends
    /// when the token is cancelled. Null: no replica is asked.
    /// </summary>
    public Func<ReplicaPlace, CancellationToken, Task<ImmutableArray<RemainingLease>>>? AskAboutLeases { get; init; }

    /// <summary>
    /// Called on the pump's turn for each message that the node has processed. The term is that of the entry that an
    /// <see cref="AppendAccepted"/> to this leader acknowledges, or that a <see cref="HeartbeatRequest"/> or <see cref="AppendRequest"/>
    /// calls committed.
    /// </summary>
    public Action<RaftMessage, Term?>? Heard { get; init; }
}
