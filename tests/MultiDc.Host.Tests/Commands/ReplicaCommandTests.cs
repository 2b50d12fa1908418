using MultiDc.Grains;

namespace MultiDc.Host.Tests.Commands;

public sealed class ReplicaCommandTests
{
    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public ReplicaCommandTests()
    {
        operators.Answers[new("east")] = operators.Answers[new("west")] = static () => new OperatorReply(null, true);
        command = new(new()) { Links = operators };
    }

    [Theory]
    [InlineData("orders/3@west")]
    [InlineData("orders/3@west#2")]
    [InlineData("orders~57/0@west")]
    public async Task A_replica_moves_to_another_silo_of_its_datacenter(string replica)
    {
        Assert.Equal(
            (0, $"replica {replica} moves to silo west/silo-2: see 'multidc balance'{Environment.NewLine}", ""),
            await command.RunAsync("replica", "move", replica, "west/silo-2"));
        Assert.Equal([$"west: move {replica} to silo-2"], operators.Asked);
        Assert.Equal(
            $$"""{"outcome":"applied","replica":"{{replica}}","silo":"west/silo-2","hasChanged":true}""",
            (await command.RunAsync("replica", "move", replica, "west/silo-2", "--json")).Out.Trim());

        operators.Answers[new("west")] = static () => new OperatorReply(null, false);
        Assert.Equal(
            $"replica {replica} is on silo west/silo-2 already, so nothing was written",
            (await command.RunAsync("replica", "move", replica, "west/silo-2")).Out.Trim());
    }

    [Theory]
    [InlineData("orders", "west/silo-2", "'orders' is not a valid replica name, as in orders/3@east")]
    [InlineData("orders/3", "west/silo-2", "'orders/3' is not a valid replica name")]
    [InlineData("orders/03@west", "west/silo-2", "'orders/03@west' is not a valid replica name")]
    [InlineData("orders/3@west", "silo-2", "'silo-2' is not of the form DATACENTER/SILO")]
    [InlineData("orders/3@west", "east/silo-2", "belongs to datacenter west, and silo east/silo-2 to east")]
    public async Task What_cannot_be_is_refused_before_anybody_is_asked(string replica, string silo, string reason)
    {
        var (exitCode, output, error) = await command.RunAsync("replica", "move", replica, silo);
        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(reason, error);
        Assert.Null(command.Topology);
        Assert.Empty(operators.Asked);
    }

    [Fact]
    public async Task A_move_that_may_have_begun_is_never_told_as_refused()
    {
        operators.Answers[new("west")] = static () => new OperatorReply(new Unknown("silo silo-2 does not answer"), true);
        operators.Answers[new("east")] = static () =>
            new OperatorReply(new Rejected(RejectionReason.PreconditionFailed, "it moves"), false);
        var (exitCode, _, error) = await command.RunAsync("replica", "move", "orders/3@west", "west/silo-2");
        Assert.Equal(4, exitCode);
        Assert.StartsWith("unknown whether it happened: silo silo-2 does not answer", error);
    }
}
