using MultiDc.Server.Basics;

namespace MultiDc.Simulation.Transactions;

/// <summary>All that a seed decides before the run begins. Few keys and short times, so that transactions meet faults and others.</summary>
internal sealed record TransactionRunPlan
{
    public const int Shards = 3;
    public const int Datacenters = 3;

    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>How long clients work and faults begin.</summary>
    public static readonly TimeSpan Length = TimeSpan.FromSeconds(9);

    public required RaftNodeOptions Node { get; init; }

    public required ReplicaPumpOptions Pump { get; init; }

    public required TurnShape Turns { get; init; }

    public required DiskShape Disk { get; init; }

    public required LinkShape Between { get; init; }

    public required bool StoresCanBeReadAnywhere { get; init; }

    public required int MaxDriftPpm { get; init; }

    /// <summary>The memory of a silo for requests that it coordinates or keeps waiting.</summary>
    public required long BudgetBytes { get; init; }

    /// <summary>The keys of each shard that hold lists, and are only appended to.</summary>
    public required int ListsOfShard { get; init; }

    /// <summary>The keys of each shard that are put and deleted, and that expire.</summary>
    public required int ItemsOfShard { get; init; }

    public required int Clients { get; init; }

    public required TimeSpan MeanThinkTime { get; init; }

    /// <summary>How long a caller waits for one replica.</summary>
    public required TimeSpan AttemptTimeout { get; init; }

    /// <summary>The share of the calls whose connection breaks. They arrive all the same, perhaps late.</summary>
    public required double BrokenCallShare { get; init; }

    public required TimeSpan MeanFaultPause { get; init; }

    /// <summary>If true, one replica of each shard that is down when the faults end stays down.</summary>
    public required bool LeavesReplicasDown { get; init; }

    /// <summary>If true, all clients rest for a while, so that groups can fall silent.</summary>
    public required bool HasRest { get; init; }

    public static TransactionRunPlan Draw(RunRandom random)
    {
        var (drift, delay, clients) = (random.PickOf(0, 100, 30_000), random.PickOf(1.0, 5, 15, 40), random.Next(3, 8));
        return new()
        {
            Node = new()
            {
                Id = ReplicaId.None,
                ElectionTimeoutTicks = 10,
                HeartbeatTicks = 2,
                MaxAppendBytes = random.PickOf(300, 262_144),
                MaxApplyBytes = random.PickOf(1, 1_048_576),
                CatchUpEntries = random.PickOf(0, 5, 256),
                QuiesceAfterTicks = random.PickOf(0, 10, 10, 15),
                TellCommitAtOnce = random.OneIn(2),
                SendWhilePersisting = random.OneIn(2),
                AskQuickestForReads = random.OneIn(2),
                AppendToQuickestFirst = random.OneIn(2),
                AppendAheadAfterElection = random.OneIn(2),
                CommitHintEntries = random.PickOf(1, 16, 1_024),
                Lease = random.OneIn(3) ? RunPlan.DrawLease(random, Tick, drift) : null,
            },
            Pump = new()
            {
                MaxWaitingRequests = random.PickOf(6, 4_096, 4_096),
                MaxRequestsPerRound = random.PickOf(1, 512),
                MaxOpenProposals = random.PickOf(3, 8_192, 8_192),
                CompactAfterBytes = random.PickOf(600, 600, 2_500, 8_388_608),
                KeepEntries = random.PickOf(0, 0, 5),
                SnapshotChunkBytes = random.PickOf(500, 262_144),
                SnapshotChunkTimeout = TimeSpan.FromSeconds(1),
                SnapshotChunkAttempts = 2,
                FinishSnapshots = random.OneIn(2),
                ApplyTogetherEntries = random.PickOf(0, 4, 64),
                WakeForEveryWrite = random.OneIn(4),
            },
            Turns = new(
                random.BetweenMilliseconds(0, random.PickOf(0, 0.2, 5)), random.PickOf(0, 500), TimeSpan.FromMilliseconds(400),
                random.OneIn(2)),
            Disk = new(
                TimeSpan.FromMilliseconds(0.1), random.BetweenMilliseconds(0.5, random.PickOf(2.0, 20)), random.PickOf(0, 0.01),
                TimeSpan.FromMilliseconds(800)),
            Between = new(
                random.BetweenMilliseconds(delay / 2, delay), random.BetweenMilliseconds(0, delay), random.PickOf(0, 0, 0.002, 0.02),
                random.PickOf(0, 0.02), random.PickOf(0, 0.02, 0.2)),
            StoresCanBeReadAnywhere = random.OneIn(2),
            MaxDriftPpm = drift,
            BudgetBytes = random.OneIn(8) ? 9_000 : 32 * 1024 * 1024,
            ListsOfShard = random.Next(1, 5),
            ItemsOfShard = random.Next(1, 4),
            Clients = clients,
            MeanThinkTime = clients * random.BetweenMilliseconds(10, random.PickOf(40, 150)),
            AttemptTimeout = random.BetweenMilliseconds(500, 3_000),
            BrokenCallShare = random.PickOf(0, 0.02, 0.1),
            MeanFaultPause = random.BetweenMilliseconds(400, 2_000),
            LeavesReplicasDown = random.OneIn(2),
            HasRest = random.OneIn(4),
        };
    }

    /// <summary>The longest true time that passes while a clock counts this one.</summary>
    public TimeSpan AtMost(TimeSpan counted) => counted * (1_000_000.0 / (1_000_000 - MaxDriftPpm));

    /// <summary>The shortest true time that passes while a clock counts this one.</summary>
    public TimeSpan AtLeast(TimeSpan counted) => counted * (1_000_000.0 / (1_000_000 + MaxDriftPpm));
}
