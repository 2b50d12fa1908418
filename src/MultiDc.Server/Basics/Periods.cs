namespace MultiDc.Server.Basics;

/// <summary>How often a silo's background jobs run. Tests can register other periods before MultiDc. Time limits are not here.</summary>
internal sealed record Periods
{
    /// <summary>The periods of a silo in production.</summary>
    public static Periods Default { get; } = new();

    /// <summary>For tests. The jobs that cost calls each time keep their periods.</summary>
    public static Periods Short { get; } = new()
    {
        LocalCheck = TimeSpan.FromMilliseconds(250),
        MemberCheck = TimeSpan.FromMilliseconds(500),
        FirstMoveSweep = TimeSpan.FromSeconds(3),
        SplitPatience = TimeSpan.FromSeconds(10),

        // Tests put leaders where they need them.
        LeaderCheck = null,

        // Tests count connections, and choose where they lead.
        LinkProbe = null,

        // Tests count writes.
        FirstPurgeCheck = TimeSpan.FromHours(1),
    };

    /// <summary>Of jobs that only compare numbers in memory while nothing has changed.</summary>
    public TimeSpan LocalCheck { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Between two requests for the silos of another datacenter. Also the first pause after one of them has failed.</summary>
    public TimeSpan Discovery { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Between two calls of the ring grain.</summary>
    public TimeSpan RingCall { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Between two looks for a datacenter that does not know this system. It must be well below the founding delay.</summary>
    public TimeSpan Herald { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Between two checks that this silo's replicas are still members of their groups.</summary>
    public TimeSpan MemberCheck { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Before the first search for replicas that have moved. The pause then doubles.</summary>
    public TimeSpan FirstMoveSweep { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The longest pause between two such searches.</summary>
    public TimeSpan LongestMoveSweep { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Between two looks at where leaders and their callers are. Null: never.</summary>
    public TimeSpan? LeaderCheck { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Between two tests of a healthy link with a new connection. Null: never.</summary>
    public TimeSpan? LinkProbe { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Before another attempt to erase the replicas of dropped keyspaces.</summary>
    public TimeSpan DropSweepRetry { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long shards are too large before they split by themselves, and how long the old ones stay afterwards.</summary>
    public TimeSpan SplitPatience { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Before the first look whether a purge is due. The pause then doubles, so a silo that restarts often looks too.</summary>
    public TimeSpan FirstPurgeCheck { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The longest pause between two such looks.</summary>
    public TimeSpan LongestPurgeCheck { get; init; } = TimeSpan.FromHours(1);

    /// <summary>Between two purges of a replica's log. An entry goes in the second one after it was written, so within a day.</summary>
    public TimeSpan LogPurging { get; init; } = TimeSpan.FromHours(10);

    /// <summary>Between two purges of the store's files. The rest of the day is for the purge itself.</summary>
    public TimeSpan StorePurging { get; init; } = TimeSpan.FromHours(20);
}
