namespace MultiDc.Linearizability.Tests;

public sealed class TransactionCheckerTests
{
    [Theory]
    [InlineData("G0", "x+1 y+1 | x+2 y+2 | x=1,2 y=2,1")]
    [InlineData("G0", "x+1 x+3 | x+2 | x=1,2,3")]
    [InlineData("G1a", "fail x+1 | x=1")]
    [InlineData("G1b", "x+1 x+2 | x=1")]
    [InlineData("G1c", "x+1 y=1 | y+1 x=1")]
    [InlineData("G-single", "x+1 y+1 | x= y=1 | x=1")]
    [InlineData("G-single", "x+1 y+1 | x= y=1")]
    [InlineData("G-single", "unknown x+1 y+1 | x= y=1")]
    [InlineData("G-single", "x= x+1 | x= x+2 | x=1,2")]
    [InlineData("G-single", "x= x+1 | x= x+2 | x=1")]
    [InlineData("G-single", "x= x=1 | x+1")]
    [InlineData("G2-item", "x= y+1 | y= x+1 | x=1 y=1")]
    [InlineData("G2-item", "x= y+1 | y= x+1")]
    [InlineData("G2-item", "x= x+1 | x= x+2")]
    [InlineData("G2-item", "x+1 | y+1 | x=1 y= | x= y=1")]
    [InlineData("G0-realtime", "x+1 > x+2 > x=2,1")]
    [InlineData("G1c-realtime", "x=1 > x+1")]
    [InlineData("G1c-realtime", "x=1 > unknown x+1")]
    [InlineData("G-single-realtime", "x+1 > y+1 > x=")]
    [InlineData("G-single-realtime", "unknown x+1 | x=1 > x=")]
    [InlineData("G2-item-realtime", "long x+1 y= | y+1 > x=")]
    [InlineData("Duplicate", "x+1 | x=1,1")]
    [InlineData("IncompatibleOrder", "x+1 | x+2 | x=1 | x=2")]
    [InlineData("Garbage", "y+1 | x=1")]
    [InlineData("Internal", "x+1 x=")]
    [InlineData("Internal", "x=1 x+1")]
    [InlineData("Internal", "x+1 x+2 | x=2")]
    [InlineData("", "x= x+1 x=1 > x=1 x+2 y+1 > x=1,2 y=1")]
    [InlineData("", "x= x+1 | x+2 | x=")]
    [InlineData("", "unknown x+1 > x= > x=1")]
    [InlineData("", "unknown x+1 y=7 > fail x+2 > x=")]
    public void A_small_history_has_exactly_its_anomaly(string name, string history) =>
        Assert.Equal(name, string.Join(' ', TransactionChecker.Check(Parse(history)).Select(static anomaly => anomaly.Name)));

    [Fact]
    public void A_cycle_is_told_in_plain_words()
    {
        var anomaly = Assert.Single(TransactionChecker.Check(Parse("x+1 > y+1 > x=")));
        Assert.Equal([2, 0], anomaly.Transactions);
        Assert.Equal(
            """
            G-single-realtime: these transactions have no order.
              T2 (client 2) comes before T0: T2 read 'x' without 1, which T0 appended.
              T0 (client 0) comes before T2: T0 ended at 5 ns, and T2 began at 20 ns.
              So T2 comes before itself.
            """.ReplaceLineEndings("\n"),
            anomaly.ToString());
    }

    [Fact]
    public void A_history_that_is_not_well_formed_is_refused()
    {
        Assert.Throws<ArgumentException>(static () => TransactionChecker.Check(Parse("x+1 | x+1")));
        Assert.Throws<ArgumentException>(static () => TransactionChecker.Check([new(0, 0, null, OperationResult.Ok, [])]));
    }

    [Fact]
    public void Serial_histories_with_unknown_outcomes_pass()
    {
        for (var seed = 0; seed < 1000; seed++)
        {
            var anomalies = TransactionChecker.Check(Serial(seed, 1 + (seed % 60)));
            Assert.True(anomalies.Count == 0, $"seed {seed}: {string.Join('\n', anomalies)}");
        }
    }

    [Fact]
    public void It_finds_the_one_stale_read_among_100_000_transactions()
    {
        var history = Serial(1, 100_000);
        Assert.Empty(TransactionChecker.Check(history));

        history.Add(new(0, -2, -1, OperationResult.Ok, [new ListAppend("first", 1)]));
        history.Add(new(0, 10_000_000, 10_000_001, OperationResult.Ok, [new ListRead("first", [])]));
        var anomaly = Assert.Single(TransactionChecker.Check(history));
        Assert.Equal("G-single-realtime", anomaly.Name);
        Assert.Equal([100_001, 100_000], anomaly.Transactions);
    }

    // "x+1" appends and "x=1,2" reads. Transactions with "|" between them overlap. Those after ">" begin when all but long ones ended.
    private static ListTransaction[] Parse(string history) =>
    [
        .. history.Split('>').SelectMany(static (phase, at) => phase.Split('|').Select(text => (Text: text.Trim(), Start: 10L * at)))
            .Select(static (one, client) => new ListTransaction(
                client, one.Start, one.Start + (one.Text.StartsWith("long") ? 1000 : 5),
                one.Text.Split(' ')[0] switch
                {
                    "fail" => OperationResult.Fail,
                    "unknown" => OperationResult.Unknown,
                    _ => OperationResult.Ok,
                },
                [.. one.Text.Split(' ').Where(static word => word[1] is '+' or '=').Select(StepOf)])),
    ];

    private static ListStep StepOf(string word) => word[1] == '+'
        ? new ListAppend(word[..1], long.Parse(word[2..]))
        : new ListRead(word[..1], [.. word[2..].Split(',', StringSplitOptions.RemoveEmptyEntries).Select(long.Parse)]);

    // Each transaction takes effect at one moment of its call, if at all. The keys in use move on, so that lists stay short.
    private static List<ListTransaction> Serial(int seed, int count)
    {
        var (random, lists, history, number) = (new Random(seed), new Dictionary<string, long[]>(), new List<ListTransaction>(), 0L);
        for (var at = 0; at < count; at++)
        {
            var (steps, changed) = (new List<ListStep>(), new Dictionary<string, long[]>());
            for (var left = random.Next(1, 5); left > 0; left--)
            {
                var key = $"k{(at / 20) + random.Next(4)}";
                var list = changed.GetValueOrDefault(key) ?? lists.GetValueOrDefault(key) ?? [];
                steps.Add(random.Next(2) == 0 ? new ListRead(key, list) : new ListAppend(key, ++number));
                changed[key] = steps[^1] is ListAppend ? [.. list, number] : list;
            }

            var result = random.Next(10) switch { 0 => OperationResult.Fail, < 3 => OperationResult.Unknown, _ => OperationResult.Ok };
            if (result == OperationResult.Ok || (result == OperationResult.Unknown && random.Next(2) == 0))
            {
                changed.ToList().ForEach(pair => lists[pair.Key] = pair.Value);
            }

            var moment = 100 + (10L * at);
            long? end = result == OperationResult.Unknown ? null : moment + random.Next(50);
            history.Add(new(at % 7, moment - random.Next(50), end, result, steps));
        }

        return [.. history.OrderBy(_ => random.Next())];
    }
}
