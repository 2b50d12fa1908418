using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>
/// All that a seed decides before the run begins: the group's shape, every option of the product, what machines and links are like, who
/// the clients are and which faults may come how often. Mostly sane, now and then extreme.
/// </summary>
internal sealed record RunPlan
{
    public required ulong Seed { get; init; }

    public required GroupShape Shape { get; init; }

    public required MembershipPlan Membership { get; init; }

    public required TimeSpan Tick { get; init; }

    /// <summary>The id is each replica's own.</summary>
    public required RaftNodeOptions Node { get; init; }

    public required ReplicaPumpOptions Pump { get; init; }

    public required TurnShape Turns { get; init; }

    public required DiskShape Disk { get; init; }

    public required LinkShape Within { get; init; }

    public required LinkShape Between { get; init; }

    /// <summary>Whether reads under a lease are served without a turn of the pump.</summary>
    public required bool StoresCanBeReadAnywhere { get; init; }

    /// <summary>Whether replicas go on while their stores write, also where the stores must ask who is the newest.</summary>
    public required bool StoresGoOnWhileWriting { get; init; }

    /// <summary>After this time a probe counts as lost. Zero: there are no probes, and heartbeats confirm all reads.</summary>
    public TimeSpan ProbeTimeout { get; init; }

    public bool HasProbes => ProbeTimeout > TimeSpan.Zero;

    public required int LateParcelOneIn { get; init; }

    /// <summary>The stated bound: no clock runs faster or slower by more.</summary>
    public required int MaxDriftPpm { get; init; }

    public required WorkloadPlan Workload { get; init; }

    /// <summary>Null: there are no clients but those of single keys.</summary>
    public CoordinationPlan? Coordination { get; init; }

    /// <summary>Null: replicas stay where they are, and <see cref="Membership"/> changes the members.</summary>
    public MovesPlan? Moves { get; init; }

    /// <summary>Null: no replica keeps a backlog.</summary>
    public BacklogPlan? Backlog { get; init; }

    /// <summary>Whether clients read at their nearest replica, and wait there for the outcomes of their writes too.</summary>
    public bool UsesFollowers { get; init; }

    /// <summary>Whether replicas skip needless flushes, and use the other options that only silos set.</summary>
    public bool HasSiloOptions => Pump.SkipsNeedlessFlushes;

    public required FaultPlan Faults { get; init; }

    /// <summary>
    /// The seeds up to here are those of the record of known bugs. They draw what they drew when it was made, and not what has come since:
    /// other ways to write and to read, and clients that use locks, batches and watches.
    /// </summary>
    public const ulong LastRecordedSeed = 10_000;

    /// <summary>Replicas move in the runs of all seeds after this one, up to <see cref="LastSeedOfMoves"/>.</summary>
    public const ulong LastSeedWithoutMoves = 20_000;

    /// <summary>See <see cref="LastSeedWithoutMoves"/>.</summary>
    public const ulong LastSeedOfMoves = 40_000;

    /// <summary>Replicas keep backlogs in most runs of the seeds after this one.</summary>
    public const ulong LastSeedWithoutBacklog = 60_000;

    /// <summary>Clients use followers in the 20,000 seeds after this one, and in odd seeds after <see cref="LastSeedOfTests"/>.</summary>
    public const ulong LastSeedWithoutFollowers = 80_000;

    /// <summary>
    /// Replicas wait for their rows in the 10,000 seeds after this one, and in half of the odd seeds after <see cref="LastSeedOfTests"/>.
    /// </summary>
    public const ulong LastSeedWithoutColdDisks = 90_000;

    /// <summary>In the 100,000,000,000 seeds after this one, the group is founded during the run. These runs are shorter.</summary>
    public const ulong LastSeedWithoutLateFounders = 500_000_000_000;

    /// <summary>
    /// In the 100,000,000,000 seeds after this one, replicas fetch their watch history, and the run ends with a rolling restart.
    /// </summary>
    public const ulong LastSeedWithoutHistoryFetches = 700_000_000_000;

    /// <summary>
    /// Most seeds after this one compact, apply and send snapshots as silos do. After <see cref="LastSeedOfTests"/>, only odd ones do.
    /// </summary>
    public const ulong LastSeedWithoutSiloOptions = 1_798_000_000_000;

    /// <summary>
    /// Seeds after this one include those that CI derives from the commit hash. Replicas move in some of these runs, and in the others one
    /// change of members may concern all voters. The odd seeds combine followers, cold disks and the options of silos, as production does.
    /// </summary>
    public const ulong LastSeedOfTests = 2_000_000_000_000;

    public TimeSpan ElectionTimeout => Tick * Node.ElectionTimeoutTicks;

    /// <summary>How long faults last; the run goes on a little after.</summary>
    public required TimeSpan SafetyPhase { get; init; }

    /// <summary>The faults go on until so many operations have been answered.</summary>
    public int LeastOperations { get; init; } = WorkloadPlan.LeastOperations;

    /// <summary>And until so many faults have begun.</summary>
    public int LeastFaults { get; init; } = FaultPlan.LeastFaults;

    public static RunPlan Draw(ulong seed)
    {
        var random = new RunRandom(seed).Branch(1);
        var heartbeat = random.PickOf(1, 1, 1, 2, 2, 3);
        var tick = random.BetweenMilliseconds(100, 250);
        var between = random.PickOf(1.0, 5, 15, 15, 40, 80);
        var electionTicks = Math.Max(5 * heartbeat, random.Next(8, 21));
        var usualDrift = random.PickOf(0, 100, 5_000, 30_000);
        var drift = random.Branch(2).OneIn(5) ? 100_000 : usualDrift;
        var quiesceAfterTicks = random.OneIn(3) ? random.Next(electionTicks, 3 * electionTicks) : 0;
        var shape = GroupShape.Draw(random);
        var combinesAll = seed > LastSeedOfTests && seed % 2 == 1;
        var plan = new RunPlan
        {
            Seed = seed,
            Shape = shape,
            Membership = MembershipPlan.Draw(random),
            Tick = tick,
            Node = new()
            {
                Id = ReplicaId.None,
                ElectionTimeoutTicks = electionTicks,
                HeartbeatTicks = heartbeat,
                MaxAppendBytes = random.PickOf(1, 300, 2_000, 262_144, 262_144),
                MaxInflightAppends = random.PickOf(1, 2, 8, 64),
                MaxUncommittedBytes = random.PickOf(1_500, 20_000, 16_777_216, 16_777_216),
                MaxPendingReads = random.PickOf(2, 64, 4_096),
                MaxApplyBytes = random.PickOf(1, 500, 1_048_576),
                MaxInflightBytes = random.PickOf(1, 1_000, 4_194_304),
                CatchUpEntries = random.PickOf(0, 5, 256),
                QuiesceAfterTicks = quiesceAfterTicks,
                TellCommitAtOnce = seed <= LastRecordedSeed || random.Branch(3).OneIn(2),
                SendWhilePersisting = seed > LastRecordedSeed && random.Branch(4).OneIn(2),
                AskQuickestForReads = seed > LastRecordedSeed && random.Branch(6).OneIn(2),
                AppendToQuickestFirst = seed > LastRecordedSeed && random.Branch(7).OneIn(2),
                AppendAheadAfterElection = seed > LastRecordedSeed && random.Branch(9).OneIn(2),
                CommitHintEntries = seed > LastSeedOfMoves ? random.Branch(40).PickOf(1, 16, 1_024, 1_024) : 1,
                Lease = random.OneIn(3) ? DrawLease(random, tick, drift) : null,
            },
            Pump = new()
            {
                MaxWaitingMessages = random.PickOf(24, 4_096, 4_096),
                MaxWaitingRequests = random.PickOf(6, 4_096, 4_096),
                MaxRequestsPerRound = random.PickOf(1, 4, 512),
                MaxOpenProposals = random.PickOf(3, 8_192, 8_192),
                MaxHeldReads = random.PickOf(2, 4_096),
                CompactAfterBytes = random.PickOf(1_500, 6_000, 25_000, 25_000, 8_388_608),
                KeepEntries = random.PickOf(0, 5, 40, 1_024),
                SnapshotChunkBytes = random.PickOf(200, 1_500, 262_144),
                SnapshotChunkTimeout = random.BetweenMilliseconds(500, 5_000),
                SnapshotChunkAttempts = random.PickOf(1, 2, 12),
                PreferredLeaders = [.. shape.PreferredLeaders.Select(GroupShape.TagOf)],
                FinishSnapshots = seed > LastSeedOfMoves && random.Branch(12).OneIn(2),
                ApplyTogetherEntries = seed > LastSeedOfMoves ? random.Branch(41).PickOf(0, 4, 64, 64) : 0,
                WakeForEveryWrite = seed <= LastSeedOfMoves || random.Branch(42).OneIn(4),
            },
            StoresCanBeReadAnywhere = seed > LastRecordedSeed && random.Branch(5).OneIn(2),
            StoresGoOnWhileWriting = seed > LastRecordedSeed && random.Branch(8).OneIn(2),
            Turns = new(
                random.OneIn(3) ? TimeSpan.Zero : random.BetweenMilliseconds(0, random.PickOf(0.2, 2, 20)),
                random.PickOf(0, 0, 500),
                random.BetweenMilliseconds(50, 400),
                random.OneIn(2)),
            Disk = new(
                random.BetweenMilliseconds(0.01, 0.5), random.BetweenMilliseconds(0.5, random.PickOf(2.0, 10, 40)), random.PickOf(0, 0.001, 0.02), random.BetweenMilliseconds(50, 800)),
            Within = new(random.BetweenMilliseconds(0.05, 0.5), random.BetweenMilliseconds(0, 1), random.PickOf(0, 0, 0.001), 0, random.PickOf(0, 0.02)),
            Between = new(
                random.BetweenMilliseconds(between / 2, between),
                random.BetweenMilliseconds(0, random.PickOf(1, between / 2, between * 2)),
                random.PickOf(0, 0, 0.002, 0.02),
                random.PickOf(0, 0, 0.01, 0.05),
                random.PickOf(0, 0, 0.02, 0.2)),
            UsesFollowers = seed is > LastSeedWithoutFollowers and <= LastSeedWithoutFollowers + 20_000 || combinesAll,
            LateParcelOneIn = random.PickOf(0, 2_000, 20_000),
            MaxDriftPpm = drift,
            Workload = WorkloadPlan.Draw(random, quiesceAfterTicks * tick),
            Faults = FaultPlan.Draw(random, isRecorded: seed <= LastRecordedSeed),
            SafetyPhase = random.Between(TimeSpan.FromMinutes(10), TimeSpan.FromMinutes(11)),
        };
        plan = seed > LastRecordedSeed ? plan with { Coordination = CoordinationPlan.Draw(random.Branch(8), plan.Node) } : plan;
        plan = seed > LastRecordedSeed ? plan.WithoutJam() : plan;
        plan = seed > LastSeedOfMoves && random.Branch(31).OneIn(2) ? plan.WithProbes(random.Branch(32)) : plan;
        plan = seed > LastSeedWithoutBacklog && !random.Branch(50).OneIn(5) ? plan.WithBacklog(random.Branch(51)) : plan;
        var isCold = seed is > LastSeedWithoutColdDisks and <= LastSeedWithoutColdDisks + 10_000
            || (combinesAll && random.Branch(62).OneIn(2));
        plan = plan with { Disk = plan.Disk with { IsCold = isCold } };
        var hasSiloOptions = (seed is > LastSeedWithoutSiloOptions and <= LastSeedOfTests || combinesAll) && !random.Branch(60).OneIn(4);
        plan = hasSiloOptions ? plan.WithSiloOptions(random.Branch(61)) : plan;
        if (seed is > LastSeedWithoutLateFounders and <= LastSeedWithoutLateFounders + 100_000_000_000)
        {
            return plan.WithLateFounders(MovesPlan.Draw(random.Branch(9)));
        }

        if (plan.FetchesHistory)
        {
            return plan.WithHistoryFetches(random.Branch(70));
        }

        var hasMoves = seed is > LastSeedWithoutMoves and <= LastSeedOfMoves || (seed > LastSeedOfTests && random.Branch(10).OneIn(3));
        return hasMoves ? plan.WithMoves(MovesPlan.Draw(random.Branch(9))) : plan;
    }

    /// <summary>Whether replicas fetch their older watch history from each other.</summary>
    public bool FetchesHistory => Seed is > LastSeedWithoutHistoryFetches and <= LastSeedWithoutHistoryFetches + 100_000_000_000;

    /// <summary>Whether changes of members may concern all voters at once.</summary>
    public bool ChangesAllVoters => Seed > LastSeedOfTests;

    // If only one entry is under way at a time, entries may come faster than they go. Then a new leader has so many of its predecessors that
    // it does not live long enough to commit any. The product always sends many in one message.
    private RunPlan WithoutJam() => Node is { MaxAppendBytes: 1 } and ({ MaxInflightAppends: 1 } or { MaxInflightBytes: 1 })
        ? this with { Node = Node with { MaxUncommittedBytes = 1_500 } }
        : this;

    // Mostly with what probes need. In the other runs, leases or the stores must keep leaders from using them.
    private RunPlan WithProbes(RunRandom random) => this with
    {
        ProbeTimeout = TimeSpan.FromMilliseconds(random.PickOf(100, 1_000, 1_000, 200_000)),
        StoresCanBeReadAnywhere = !random.OneIn(10),
        Node = Node with { AskQuickestForReads = true, Lease = random.OneIn(4) ? Node.Lease : null },
    };

    private RunPlan WithBacklog(RunRandom random) => this with
    {
        Backlog = BacklogPlan.Draw(random, Node),
        Pump = Pump with
        {
            BacklogPageBytes = random.PickOf(500, 4_000, 1_048_576),

            // Mostly a short tail, so that short absences reach the backlog.
            CompactAfterBytes = random.PickOf(1_500, 1_500, Pump.CompactAfterBytes),
            KeepEntries = random.PickOf(0, 5, Pump.KeepEntries),
        },
    };

    // Those of ReplicaPumpFactory, also in sizes that a run reaches.
    private RunPlan WithSiloOptions(RunRandom random) => this with
    {
        Pump = Pump with
        {
            SkipsNeedlessFlushes = true,
            SnapshotHistoryBytes = random.PickOf(300, 262_144),
            MaxRowsPerApply = random.PickOf(2, 1_024),
        },
    };

    private RunPlan WithMoves(MovesPlan moves) => this with
    {
        Moves = moves,
        Shape = Shape.WithFreeSilos(moves.Spares),
        Membership = Membership with { Pause = TimeSpan.Zero },

        // While replicas move, leaders live shorter. See WithoutJam.
        Node = Node with { MaxUncommittedBytes = Node.MaxAppendBytes == 1 ? 1_500 : Node.MaxUncommittedBytes },
    };

    private RunPlan WithHistoryFetches(RunRandom random)
    {
        var plan = this with
        {
            Pump = Pump with { HistoryPageBytes = random.PickOf(1_000, 10_000, 262_144) },
            UsesFollowers = random.OneIn(2),
        };
        plan = random.OneIn(2) ? plan.WithSiloOptions(random.Branch(1)) : plan;
        return random.OneIn(3) ? plan.WithMoves(MovesPlan.Draw(random.Branch(2))) : plan;
    }

    // Only the beginning of a group differs from the other runs with moves.
    private RunPlan WithLateFounders(MovesPlan moves) => WithMoves(moves with { HasLateFounders = true }) with
    {
        SafetyPhase = LateFounders.LongestAbsence + TimeSpan.FromSeconds(10),
        Workload = Workload with { Operations = Workload.Operations / 5 },
        LeastOperations = LeastOperations / 5,
        LeastFaults = LeastFaults / 5,
    };

    // The bound that the product is told is on the difference of two clocks, which is what it is when one runs fast and the other slow.
    public static LeaseOptions DrawLease(RunRandom random, TimeSpan tick, int drift) => new()
    {
        TickNanoseconds = (tick.Ticks - 10) * TimeSpan.NanosecondsPerTick,
        MaxDriftPpm = (int)(2_000_000L * drift / (1_000_000 - drift)) + 2,
        MarginNanoseconds = random.PickOf(0, 1_000_000, 20_000_000),
        ClockWindowNanoseconds = random.PickOf(1_000_000_000L, 10_000_000_000L),
    };

    public IEnumerable<string> Describe() =>
    [
        $"group: {Shape}",
        $"membership: {Membership}",
        $"backlog: {Backlog?.ToString() ?? "none"}, pages of {Pump.BacklogPageBytes} B",
        $"watch history: {(FetchesHistory ? $"fetched in pages of {Pump.HistoryPageBytes} B" : "not fetched")}",
        $"moves: {Moves?.ToString() ?? "none"}",
        $"tick {Tick.TotalMilliseconds:0} ms, election {Node.ElectionTimeoutTicks} ticks, heartbeat {Node.HeartbeatTicks} ticks, clock drift up to {MaxDriftPpm} ppm, "
            + $"{(Node.Lease is { } lease ? $"leases with {lease.MaxDriftPpm} ppm, margin {lease.MarginNanoseconds / 1e6:0} ms, window {lease.ClockWindowNanoseconds / 1e9:0} s" : "no leases")}, "
            + $"{(Node.QuiesceAfterTicks > 0 ? $"silent after {Node.QuiesceAfterTicks} ticks" : "never silent")}, commits told {(Node.TellCommitAtOnce ? "at once" : "by the next append or heartbeat")}, "
            + $"what does not rest on a write leaves {(Node.SendWhilePersisting ? "meanwhile" : "after it")}, reads ask {(Node.AskQuickestForReads ? "the quickest" : "all")}, "
            + $"entries go {(Node.AppendToQuickestFirst ? "to the quickest first" : "to all at once")}, after an election {(Node.AppendAheadAfterElection ? "ahead of answers" : "one by one")}, "
            + $"reads under a lease {(StoresCanBeReadAnywhere ? "wait for no turn" : "wait for the pump's turn")}",
        $"core: append {Node.MaxAppendBytes} B x {Node.MaxInflightAppends} up to {Node.MaxInflightBytes} B, uncommitted {Node.MaxUncommittedBytes} B, reads {Node.MaxPendingReads}, apply {Node.MaxApplyBytes} B",
        $"pump: messages {Pump.MaxWaitingMessages}, requests {Pump.MaxWaitingRequests} ({Pump.MaxRequestsPerRound} a round), proposals {Pump.MaxOpenProposals}, held reads {Pump.MaxHeldReads}, "
            + $"compaction after {Pump.CompactAfterBytes} B keeping {Pump.KeepEntries}, chunks {Pump.SnapshotChunkBytes} B "
            + $"within {Pump.SnapshotChunkTimeout.TotalMilliseconds:0} ms"
            + (Pump.FinishSnapshots ? ", snapshots go on under another leader" : ""),
        $"rounds: commit hint every {Node.CommitHintEntries} entries, followers apply {Pump.ApplyTogetherEntries} together, "
            + $"{(Pump.WakeForEveryWrite ? "every write wakes" : "a leader's own write need not wake")}",
        $"probes: {(HasProbes ? $"lost after {ProbeTimeout.TotalMilliseconds:0} ms" : "none")}",
        $"turns: delay up to {Turns.MaxDelay.TotalMilliseconds:0.##} ms, hiccup one in {Turns.HiccupOneIn} up to {Turns.Hiccup.TotalMilliseconds:0} ms{(Turns.ShufflesTasks ? ", tasks in any order" : "")}",
        $"disk: flush {Disk.MinFlush.TotalMilliseconds:0.##}..{Disk.MaxFlush.TotalMilliseconds:0.##} ms, {Disk.SpikeChance:0.###} up to {Disk.MaxSpike.TotalMilliseconds:0} ms",
        $"links between datacenters: {Between}, one in {LateParcelOneIn} minutes late; within: {Within}",
        $"clients: {Workload}{(UsesFollowers ? ", answered by followers too" : "")}",
        $"besides: {Coordination?.ToString() ?? "nobody"}",
        $"faults: {Faults}",
    ];
}

