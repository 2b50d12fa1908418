using System.Diagnostics;
using MultiDc.Trials.Drills.Deadlines;

namespace MultiDc.Host.Tests.Drills;

public sealed class DeadlinesDrillTests
{
    // One deadline runs twice but writes once, one is cancelled, and the request of the third is lost.
    private const string Sound = """
        holding a 1000
        held a
        ran a 1500 50
        ran a 3000 70
        stored a 0
        stored a 1
        holding b 2000
        held b
        paid b 60
        stored b -1
        holding c 2000

        """;

    [Theory]
    [InlineData("ran b 20", null)]
    [InlineData("ran b 2001 59\n", null)]
    [InlineData("ran b 2001 61\n", "ran after their cancellation: 1, such as b")]
    [InlineData("ran a 999 40\n", "ran early: 1, such as a")]
    [InlineData("stored a 2\n", "changed the state more than once: 1, such as a")]
    [InlineData("stored c 0\n", "were lost: 1, such as c")]
    [InlineData("held c\n", "were lost: 1, such as c")]
    [InlineData("ran c 2001 80\n", "ran without their change of the state: 1, such as c")]
    public void Each_violation_is_found_and_half_a_line_is_ignored(string file, string? problem) =>
        Assert.Equal(problem is null ? [] : [$"deadlines that {problem}"], Report(file).Problems());

    internal static DeadlinesReport Report(string file = "") =>
        new(new([Sound, file]), [new("kill -9 of all of dc2", "dc2", -Stopwatch.Frequency, 0)]);
}
