using MultiDc.Grains;

namespace MultiDc.Host.Tests.Commands;

public sealed class SiloCommandTests
{
    private static readonly DatacenterId Dc1 = new("dc1");
    private static readonly DatacenterId Dc2 = new("dc2");

    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public SiloCommandTests()
    {
        operators.Answers[Dc1] = operators.Answers[Dc2] = static () => new ForgetSiloReply(null, false, 12);
        command = new(new()) { Links = operators };
    }

    [Fact]
    public async Task A_silo_is_forgotten_only_by_who_says_that_it_is_lost()
    {
        var (exitCode, _, error) = await command.RunAsync("silo", "forget", "dc2/silo-1");
        Assert.Equal(2, exitCode);
        Assert.Contains("Give --lost if the silo never comes back", error);
        foreach (var name in new[] { "silo-1", "dc2/", "/silo-1", "d c/silo-1" })
        {
            Assert.Equal(2, (await command.RunAsync("silo", "forget", name, "--lost")).ExitCode);
        }

        Assert.Empty(operators.Asked);
        var (done, output, _) = await command.RunAsync("silo", "forget", "dc2/silo-1", "--lost");
        Assert.Equal(0, done);
        Assert.StartsWith("silo dc2/silo-1 is forgotten. 12 replicas will move", output);
        Assert.Equal(["dc2: forget dc2/silo-1"], operators.Asked);
    }

    [Fact]
    public async Task A_drained_silo_is_removed()
    {
        Assert.Equal(
            (0, $"silo dc2/a is removed. If it still runs, stop it{Environment.NewLine}", ""),
            await command.RunAsync("silo", "remove", "dc2/a"));
        Assert.Equal(["dc2: remove dc2/a"], operators.Asked);
        operators.Answers[Dc2] = static () => new ForgetSiloReply(null, true, 0);
        Assert.Equal(
            """{"outcome":"applied","silo":"dc2/a","hasChanged":false}""",
            (await command.RunAsync("silo", "remove", "dc2/a", "--json")).Out.Trim());
        operators.Answers[Dc2] = static () => ForgetSiloReply.Rejected(RejectionReason.PreconditionFailed, "it has replicas");
        Assert.Equal(3, (await command.RunAsync("silo", "remove", "dc2/a")).ExitCode);
        Assert.Equal(2, (await command.RunAsync("silo", "remove", "a")).ExitCode);
    }

    [Fact]
    public async Task Who_repeats_it_is_told_that_nothing_was_written()
    {
        operators.Answers[Dc2] = static () => new ForgetSiloReply(null, true, 0);
        Assert.Equal(
            (0, $"silo dc2/a was forgotten before, so nothing was written. No replica waits for another silo{Environment.NewLine}", ""),
            await command.RunAsync("silo", "forget", "dc2/a", "--lost"));
        Assert.Equal(
            """{"outcome":"applied","silo":"dc2/a","wasForgotten":true,"replicas":0}""",
            (await command.RunAsync("silo", "forget", "dc2/a", "--lost", "--json")).Out.Trim());
    }

    [Theory]
    [InlineData(RejectionReason.PreconditionFailed, 3, 1)]
    [InlineData(RejectionReason.Unavailable, 5, 2)]
    public async Task What_is_missing_is_told_by_the_first_that_knows(RejectionReason reason, int exitCode, int asked)
    {
        operators.Answers[Dc1] = operators.Answers[Dc2] = () => ForgetSiloReply.Rejected(reason, "start one more");
        var answer = await command.RunAsync("silo", "forget", "dc2/a", "--lost");
        Assert.Equal(exitCode, answer.ExitCode);
        Assert.Contains("start one more", answer.Error);
        Assert.Equal(asked, operators.Asked.Count);
    }

    [Fact]
    public async Task What_may_have_happened_is_never_told_as_refused()
    {
        operators.Answers[Dc2] = static () => throw new TimeoutException("late");
        operators.Answers[Dc1] = static () => ForgetSiloReply.Rejected(RejectionReason.PreconditionFailed, "it runs");
        Assert.Equal(4, (await command.RunAsync("silo", "forget", "dc2/a", "--lost")).ExitCode);
        operators.Answers[Dc1] = static () => new ForgetSiloReply(null, true, 0);
        Assert.Equal(0, (await command.RunAsync("silo", "forget", "dc2/a", "--lost")).ExitCode);
    }

    [Fact]
    public async Task A_silo_is_drained_and_the_operator_learns_how_to_follow_it()
    {
        operators.Answers[Dc2] = static () => new OperatorReply(null, true);
        Assert.Equal(
            (0, "all replicas leave silo dc2/a. When 'multidc balance' shows that it has none, run 'multidc silo remove dc2/a', and stop it"
                + Environment.NewLine, ""),
            await command.RunAsync("silo", "drain", "dc2/a"));
        Assert.StartsWith("silo dc2/a is no longer drained", (await command.RunAsync("silo", "drain", "dc2/a", "--cancel")).Out);
        Assert.Equal(["dc2: drain dc2/a", "dc2: keep dc2/a"], operators.Asked);

        operators.Answers[Dc2] = static () => new OperatorReply(null, false);
        Assert.StartsWith("all replicas leave silo dc2/a, as before. ", (await command.RunAsync("silo", "drain", "dc2/a")).Out);
        Assert.StartsWith("silo dc2/a was not being drained", (await command.RunAsync("silo", "drain", "dc2/a", "--cancel")).Out);
        Assert.Equal(
            """{"outcome":"applied","silo":"dc2/a","hasChanged":false}""",
            (await command.RunAsync("silo", "drain", "dc2/a", "--json")).Out.Trim());
    }

    [Fact]
    public async Task What_keeps_a_silo_from_being_drained_is_told()
    {
        Assert.Equal(2, (await command.RunAsync("silo", "drain", "a")).ExitCode);
        Assert.Empty(operators.Asked);
        operators.Answers[Dc2] = static () =>
            new OperatorReply(new Rejected(RejectionReason.PreconditionFailed, "dc2 has 1 silo left"), false);
        Assert.Equal(
            (3, "", $"rejected: dc2 has 1 silo left (preconditionFailed){Environment.NewLine}"),
            await command.RunAsync("silo", "drain", "dc2/a"));
    }
}
