using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>
/// More than the system can do is asked of real silos, for a little while. Only what holds on any machine is required: everything is
/// answered by a result, memory stays bounded, and normal load is served again.
/// </summary>
[Collection(SmallSystemTests.Name)]
[Trait("Group", "load")]
public sealed class OverloadTests(SmallSystem system, ITestOutputHelper output)
{
    // What the drill may find on a busy machine, or in so short an overload. "As before" compares latencies.
    private const string DependsOnTheMachine = @"^(\d+ elections|\S+ grew from .*|normal load was (never )?served as before.*)$";

    [Fact]
    public async Task Several_times_the_capacity_is_answered_with_results_only_and_within_bounded_memory()
    {
        var local = await system.UseAsync(output);

        // So many clients that it is the processors that limit them, and not the round trips: else several times as much is no overload.
        // How much that is is measured first. Eight times is too much even if the machine did something else at that moment.
        var report = await local.DrillAsync("overload", "--minutes", "0.2", "--clients", "256", "--times", "8", "--brief");
        Assert.All(report.GetProperty("problems").EnumerateArray(), static problem => Assert.Matches(DependsOnTheMachine, $"{problem}"));
        Assert.Equal(0, report.GetProperty("unanswered").GetInt64());
        string[] failures = [.. new[] { "normal", "overload", "after" }
            .SelectMany(phase => report.GetProperty(phase).GetProperty("failures").EnumerateObject()).Select(static kind => kind.Name)];
        Assert.All(failures, static kind => Assert.DoesNotMatch("^exception|without a hint$", kind));
        Assert.Contains("write rejected: overloaded", failures);
        Assert.True(report.GetProperty("overload").GetProperty("done").GetInt64() > 0);
        Assert.All(
            report.GetProperty("memory").EnumerateArray(),
            static silo => Assert.InRange(silo.GetProperty("greatest").GetInt64(), 1, 1L << 30));

        // Normal load follows without a pause, until each datacenter has had three seconds of which 98 % succeeded.
        Assert.True(report.GetProperty("servedSecondsAfter").GetInt32() >= 3, $"normal load was not served again: {report}");
    }
}
