namespace MultiDc.Simulation.Indexes;

/// <summary>What replaces the shards of the keyspace.</summary>
internal enum Upheaval
{
    Split,
    RestoreIntoNewKeyspace,
}

/// <summary>What a seed has chosen for the application. Its network, disks and faults are those of the transactions simulation.</summary>
internal sealed record IndexPlan
{
    /// <summary>How long the application works and faults begin, unless an upheaval takes longer.</summary>
    public static readonly TimeSpan Length = TimeSpan.FromSeconds(6);

    public required int FirstShards { get; init; }

    public required Upheaval[] Upheavals { get; init; }

    public required int Grains { get; init; }

    /// <summary>The values that states can have.</summary>
    public required string?[] Customers { get; init; }

    public required bool HasFollowerCommits { get; init; }

    public required bool HasTransactions { get; init; }

    public required bool HasLargeStates { get; init; }

    /// <summary>If true, the parts of large states cannot be read until the faults end.</summary>
    public required bool LosesLargeReads { get; init; }

    public required bool HasUnreadableStates { get; init; }

    /// <summary>How likely a new process is to run the application version without the index.</summary>
    public required double OldVersionShare { get; init; }

    /// <summary>The versions with the index, of which each new process runs any one.</summary>
    public required Edition[] Editions { get; init; }

    /// <summary>The most entries that a shard returns in a page, so that a few grains need several pages.</summary>
    public required int PageEntries { get; init; }

    /// <summary>The share of the requests that are held back, so that later ones overtake them.</summary>
    public required double SlowCallShare { get; init; }

    public required TimeSpan ClientTimeout { get; init; }

    public required TimeSpan MeanWritePause { get; init; }

    public required TimeSpan MeanUpkeepPause { get; init; }

    public required TimeSpan MeanOperatorPause { get; init; }

    /// <summary>The shards of all groups that the run will create.</summary>
    public int AllShards
    {
        get
        {
            var current = FirstShards;
            var all = current;
            foreach (var upheaval in Upheavals)
            {
                current *= upheaval == Upheaval.Split ? 2 : 1;
                all += current;
            }

            return all;
        }
    }

    public static IndexPlan Draw(RunRandom random)
    {
        // Only the first 100 bytes of a value determine its order.
        var stem = new string('c', 100);
        string?[] customers = [null, "", "a", "ab", "b", "{", "{b}", "a}/", stem, stem + "x", stem + "y"];
        return new()
        {
            FirstShards = random.PickOf(1, 1, 2),
            Upheavals = random.PickOf<Upheaval[]>(
                [], [], [], [Upheaval.Split], [Upheaval.Split], [Upheaval.Split], [Upheaval.RestoreIntoNewKeyspace],
                random.OneIn(2) ? [Upheaval.Split, Upheaval.RestoreIntoNewKeyspace] : [Upheaval.RestoreIntoNewKeyspace, Upheaval.Split]),
            Grains = random.Next(3, 11),
            Customers = ["b", .. Enumerable.Range(0, random.Next(1, 5)).Select(_ => random.Pick(customers))],
            HasFollowerCommits = random.OneIn(2),
            HasTransactions = random.OneIn(2),
            HasLargeStates = random.OneIn(4),
            LosesLargeReads = random.OneIn(3),
            HasUnreadableStates = random.OneIn(8),
            OldVersionShare = random.PickOf(0, 0.5, 0.5, 0.9),
            PageEntries = random.PickOf(1, 2, 4, 1_000),
            SlowCallShare = random.PickOf(0.02, 0.1, 0.3),
            ClientTimeout = random.BetweenMilliseconds(500, 3_000),
            MeanWritePause = random.BetweenMilliseconds(50, 400),
            MeanUpkeepPause = random.BetweenMilliseconds(50, random.PickOf(200, 1_000)),
            MeanOperatorPause = random.BetweenMilliseconds(200, 1_500),
            Editions = random.PickOf<Edition[]>(
                [Edition.First], [Edition.First], [Edition.First, Edition.OtherSelector], [Edition.First, Edition.OtherInitialValue]),
        };
    }

    public override string ToString() =>
        $"{Grains} grains in {FirstShards} shards; upheavals [{string.Join(' ', Upheavals)}]; pages of {PageEntries}; "
        + $"editions [{string.Join<Edition>(' ', Editions)}]; "
        + $"old version {OldVersionShare}; follower commits {HasFollowerCommits}; transactions {HasTransactions}; "
        + $"large states {HasLargeStates}; unreadable states {HasUnreadableStates}";
}
