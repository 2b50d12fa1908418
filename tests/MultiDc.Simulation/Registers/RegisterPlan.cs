namespace MultiDc.Simulation.Registers;

/// <summary>The settings of a run of registers. The defaults have no faults.</summary>
internal sealed record RegisterPlan
{
    /// <summary>Each proposer lies in a datacenter of its own, from zero. So does each acceptor.</summary>
    public const int Proposers = 3;

    public const int Datacenters = 5;

    public int Acceptors { get; init; } = 3;

    public int ClientsOfProposer { get; init; } = 1;

    /// <summary>How many operations the clients begin before the faults end.</summary>
    public int Operations { get; init; }

    /// <summary>The share of operations that go to the counter. The others go to a key with text.</summary>
    public double CounterShare { get; init; } = 1;

    public double ReadShare { get; init; }

    /// <summary>The share of operations whose client gives up within a few round trips.</summary>
    public double ImpatientShare { get; init; }

    public TimeSpan MeanThinkTime { get; init; }

    public double LostShare { get; init; }

    public double LateShare { get; init; }

    public double DoubledShare { get; init; }

    /// <summary>When a call to an acceptor fails, if no answer has come.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(3);

    public TimeSpan MeanTimeBetweenFaults { get; init; }

    public TimeSpan MaxClockSkew { get; init; }

    /// <summary>True if all clocks tell the proposers zero. Then rounds are small numbers, and rivals often choose the same.</summary>
    public bool HasStoppedClocks { get; init; }

    /// <summary>True if all proposers have the same number until the faults end. That may only leave more outcomes unknown.</summary>
    public bool HasTwins { get; init; }

    /// <summary>True if proposers restart after each operation. So they stand for many silos.</summary>
    public bool HasManyProposers { get; init; }

    public static RegisterPlan Of(RunRandom random)
    {
        RegisterPlan plan = new()
        {
            Acceptors = ChooseAcceptors(random),
            ClientsOfProposer = random.Next(1, 4),
            Operations = 120,
            CounterShare = random.PickOf(0, 0.5, 1),
            ReadShare = random.PickOf(0.1, 0.3, 0.6),
            ImpatientShare = random.PickOf(0, 0.1, 0.4),
            MeanThinkTime = TimeSpan.FromMilliseconds(random.PickOf(0, 5, 50)),
            LostShare = random.PickOf(0, 0.05, 0.25),
            LateShare = random.PickOf(0, 0.05, 0.25),
            DoubledShare = random.PickOf(0, 0.05, 0.25),
            CallTimeout = TimeSpan.FromMilliseconds(random.PickOf(60, 200, 1000)),
            MeanTimeBetweenFaults = TimeSpan.FromMilliseconds(random.PickOf(30, 100, 400)),
            MaxClockSkew = TimeSpan.FromMilliseconds(random.PickOf(0, 20, 60_000)),
            HasStoppedClocks = random.OneIn(3),
            HasTwins = random.OneIn(6),
        };

        // A hot key: while one proposer waits, others write very often, and perhaps more of them than a state remembers.
        return !random.OneIn(8) ? plan : plan with
        {
            ClientsOfProposer = 1, Operations = 300, CounterShare = 1, ReadShare = 0.05, ImpatientShare = 0, MeanThinkTime = default,
            HasManyProposers = random.OneIn(2),
            LostShare = 0.03, LateShare = 0, CallTimeout = TimeSpan.FromSeconds(1), MeanTimeBetweenFaults = TimeSpan.FromSeconds(1),
        };
    }

    public static int ChooseAcceptors(RunRandom random) => random.PickOf(1, 2, 3, 3, 3, 3, 3, 3, 5, 5);
}
