using MultiDc.Linearizability;
using MultiDc.Trials.Demo;

namespace MultiDc.Host.Tests.Examples;

public sealed class DemoOutcomeTests
{
    [Theory]
    [InlineData(1, " over 1 kill of ")]
    [InlineData(2, " over 2 kills of ")]
    public void Kills_are_counted_as_people_say_it(int kills, string expected)
    {
        var said = new List<string>();
        new DemoOutcome([], 0, 0, [.. Enumerable.Repeat(TimeSpan.FromSeconds(1), kills)]).Judge(said.Add);
        Assert.Contains(said, line => line.Contains(expected, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("on", "; linearizable, durable", "VERDICT      no violation")]
    [InlineData(null, "; NOT linearizable, NOT durable", "VERDICT      VIOLATION")]
    public void The_answers_of_registers_count_for_the_verdict(string? found, string expected, string verdict)
    {
        var said = new List<string>();
        var put = new Operation
        {
            Client = 1, Kind = OperationKind.Put, Key = "flag", Value = "on", Start = 1, End = 2, Result = OperationResult.Ok,
        };
        var get = put with { Kind = OperationKind.Get, Value = null, Output = found, Start = 4, End = 5 };
        Assert.Equal(found is not null, new DemoOutcome([], 3, 0, []) { RegisterHistory = [put, get] }.Judge(said.Add));
        Assert.Contains(said, line => line.EndsWith(expected, StringComparison.Ordinal));
        Assert.Equal(verdict, said[^1]);
    }
}
