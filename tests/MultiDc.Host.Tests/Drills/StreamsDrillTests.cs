using System.Diagnostics;
using MultiDc.Trials.Drills.Streams;

namespace MultiDc.Host.Tests.Drills;

/// <summary>The verdict and the times of the streams drill, from logs that are written by hand.</summary>
public sealed class StreamsDrillTests
{
    // Events 1 and 2 are acknowledged, 3 is rejected, 4 has an unknown outcome, and the producer was killed during 5.
    private const string Published = "1 sent s p 1|1 sent s p 2|1 sent s p 3|1 sent s p 4|1 sent s p 5|"
        + "2 acknowledged s p 1|2 acknowledged s p 2|2 rejected s p 3 no lease|2 unknown s p 4 no answer";

    [Theory]
    [InlineData("1 2", "p:1:2")]
    [InlineData("1 2 1 2", "p:1:2")]
    [InlineData("1 2 4 5", "p:1:2 p:4:5")]
    public void Repeated_arrivals_and_either_result_of_an_unknown_outcome_are_allowed(string arrived, string counted) =>
        Assert.Empty(DeliveryCheck.FindProblems(History(arrived, counted), links: 1, parked: 0));

    [Theory]
    [InlineData("1", "p:1:2", "the plain consumer lacks stored events", 2)]
    [InlineData("2 1 2", "p:1:2", "the plain consumer has events out of order", 1)]
    [InlineData("1 2 3", "p:1:2", "the plain consumer has rejected events", 3)]
    [InlineData("1 2 6", "p:1:2", "the plain consumer has events that nobody sent", 6)]
    [InlineData("1 2", "p:1:2 p:4:4", "the plain consumer lacks stored events", 4)]
    [InlineData("1 2 4", "p:1:2", "grain 1 of the chain lacks stored events", 4)]
    [InlineData("1 2", "p:2:2", "grain 1 of the chain lacks stored events", 1)]
    [InlineData("1 2", "p:2:2 p:1:1", "grain 1 of the chain has events out of order", 1)]
    [InlineData("1 2", "p:1:3", "grain 1 of the chain has rejected events", 3)]
    [InlineData("1 2", "p:1:2 p:1:1", "grain 1 of the chain counted events more than once", 1)]
    public void Each_violation_names_its_consumer_and_an_event(string arrived, string counted, string problem, int number) => Assert.Equal(
        $"{problem}: 1, such as event {number} of p in stream s",
        Assert.Single(DeliveryCheck.FindProblems(History(arrived, counted), links: 1, parked: 0)));

    [Fact]
    public void An_acknowledged_event_that_nobody_has_is_missing_for_every_consumer() =>
        Assert.Equal(2, DeliveryCheck.CountMissing(History("1", "p:1:1"), links: 1));

    [Fact]
    public void A_grain_that_was_never_read_lacks_everything() =>
        Assert.Equal(2, DeliveryCheck.CountMissing(History("1 2", "p:1:2"), links: 2));

    [Fact]
    public void Reported_losses_and_parked_events_are_violations() => Assert.Equal(
        ["consumers were told of lost or parked events: 1, such as events were deleted", "events were parked: 2"],
        DeliveryCheck.FindProblems(new([Log("1 error s events were deleted")]), links: 1, parked: 2));

    [Fact]
    public void Files_are_merged_by_time_without_their_incomplete_lines()
    {
        var later = Log("4 arrived s p 2|6 counted s 0 p:1:2") + "7 arrived s p 3";
        var earlier = Log("3 arrived s p 1|5 counted s 0 p:1:1");
        Assert.Empty(DeliveryCheck.FindProblems(new([later, earlier, Log(Published)]), links: 1, parked: 0));
    }

    [Fact]
    public void A_run_without_events_proves_nothing() => Assert.False(new StreamsReport(new([]), links: 1, parked: 0, []).IsKept);

    /// <summary>Delivery pauses from 11 s to 18 s. One stream is still waiting at the kill, and delivers 9 s after it.</summary>
    internal static StreamsReport Report(int parked)
    {
        var log = Log($"{Published}|11 arrived s p 1|12 sent s q 1|15 arrived s p 1|18 arrived s p 2|18 arrived s q 1|"
            + "30 counted s 0 p:1:2 q:1:1|1 sent waiting-0 p 1|2 acknowledged waiting-0 p 1|3 arrived waiting-0 p 1|"
            + "1 sent waiting-1 p 1|2 acknowledged waiting-1 p 1|19 arrived waiting-1 p 1");
        return new(new([log]), links: 1, parked, [new("kill -9 of all of dc2", "dc2", 10 * Stopwatch.Frequency, 20 * Stopwatch.Frequency)]);
    }

    private static StreamHistory History(string arrived, string counted) =>
        new([Log(Published), .. arrived.Split(' ').Select(static one => Log($"3 arrived s p {one}")), Log($"4 counted s 0 {counted}")]);

    // Each line begins with a time in seconds.
    private static string Log(string lines) => string.Concat(lines.Split('|').Select(static line => line.Split(' ', 2))
        .Select(static parts => $"{long.Parse(parts[0]) * Stopwatch.Frequency} {parts[1]}\n"));
}
