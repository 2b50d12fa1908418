using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Commands;

/// <summary>What commands of operators say when the system is too busy to answer in time.</summary>
public sealed class LateAnswerTests
{
    private static readonly DatacenterId East = new("east");

    private readonly FakeOperators operators = new() { Silent = { East } };
    private readonly CommandRun command;

    public LateAnswerTests()
    {
        operators.Answers[East] = static () => throw new InvalidOperationException("nobody answers here");
        command = new(new()) { Links = operators };
    }

    [Theory]
    [InlineData("whoami")]
    [InlineData("access", "list")]
    [InlineData("balance")]
    public async Task A_read_without_an_answer_leaves_nothing_unknown(params string[] arguments)
    {
        var (exitCode, _, error) = await command.RunAsync([.. arguments, "--timeout", "0.1"]);
        Assert.Equal(5, exitCode);
        Assert.Matches(@"unavailable: datacenter east did not answer within [0-9.]+ s\. Try again", error);
    }

    [Theory]
    [InlineData("It is safe to rerun the command: nothing is applied twice", "silo", "forget", "east/a", "--lost")]
    [InlineData("It is safe to rerun the command: nothing is applied twice", "access", "revoke", "shop")]
    [InlineData("'multidc keyspace list' shows whether the keyspace still exists", "keyspace", "drop", "orders", "--yes")]
    [InlineData("'multidc keyspace dropped' shows whether it is still there", "keyspace", "erase", "orders", "--yes")]
    public async Task A_change_without_an_answer_says_how_to_find_out(string advice, params string[] arguments)
    {
        var (exitCode, _, error) = await command.RunAsync([.. arguments, "--timeout", "0.1"]);
        Assert.Equal(4, exitCode);
        Assert.Matches(@"^unknown whether it happened: datacenter east did not answer within [0-9.]+ s\. " + advice, error);
    }

    [Fact]
    public async Task Who_connects_late_still_gets_time_for_an_answer()
    {
        // Each look at the clock takes as long as the whole time-out.
        command.Time = new FakeTimeProvider { AutoAdvanceAmount = TimeSpan.FromSeconds(10) };
        Assert.Equal(0, (await command.RunAsync("put", "k", "v")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("put", "k", "v", "--timeout", "0.5")).ExitCode);
        Assert.Equal([TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(0.5)], command.Client.Timeouts);
    }

    [Fact]
    public async Task A_keyspace_that_the_ring_lacks_after_a_drop_is_told_as_dropped()
    {
        var before = new RingSnapshot(new(9), [], [new("orders", 8, [East]) { Incarnation = 5 }]) { LastDrop = new(4) };
        command.Client.Ring = before;
        operators.Silent.Clear();
        operators.Answers[East] = () =>
        {
            command.Client.Ring = before.WithoutKeyspace("orders", 5);
            return new Unknown("keyspace 'orders' is dropped, but 1 of its 8 shards have not confirmed it yet");
        };
        var (exitCode, _, error) = await command.RunAsync("keyspace", "drop", "orders", "--yes");
        Assert.Equal(4, exitCode);
        Assert.StartsWith("keyspace 'orders' is dropped, but not all of its shards have confirmed it", error);
        Assert.Contains("'multidc keyspace restore orders' brings it back", error);
    }

    [Fact]
    public async Task A_drop_is_not_repeated_if_it_could_mean_another_keyspace()
    {
        operators.Answers[new("west")] = static () => new Applied(new(7));
        operators.Silent.Clear();
        operators.Answers[East] = static () => new Unknown("no answer");
        Assert.Equal(4, (await command.RunAsync("keyspace", "drop", "orders", "--yes")).ExitCode);
        Assert.Equal(["east: drop orders"], operators.Asked);
    }
}
