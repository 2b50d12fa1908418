using MultiDc.Grains;

namespace MultiDc.Host.Tests.Commands;

/// <summary><c>multidc keyspace rebuild</c></summary>
public sealed class RebuildCommandTests
{
    private static readonly RebuildReport Begun = new(null) { Datacenter = new("east"), Generation = 7 };

    private readonly FakeOperators operators = new();

    [Fact]
    public async Task It_waits_for_the_end_of_its_own_rebuild()
    {
        var command = Answering(Begun, Begun with { CopiedKeys = 5 }, Begun with { Outcome = new(null, true) });
        var (exitCode, output, _) = await command.RunAsync("keyspace", "rebuild", "flags", "--datacenters", "a,b");
        Assert.Equal((0, "keyspace 'flags' is rebuilt: its new acceptors have all keys"), (exitCode, output.Trim()));
        Assert.Equal(["east: rebuild flags in a,b", "east: how far is flags 7", "east: how far is flags 7"], operators.Asked);
    }

    [Fact]
    public async Task If_the_rebuild_is_gone_it_says_that_the_keyspace_may_be_paused()
    {
        var command = Answering(Begun, new(new Rejected(RejectionReason.Unavailable, "its silo has ended")));
        var (exitCode, _, error) = await command.RunAsync("keyspace", "rebuild", "flags");
        Assert.Equal((int)MultiDc.CommandLine.ExitCode.UnknownOutcome, exitCode);
        Assert.Contains("its silo has ended. The keyspace may be paused", error);
    }

    [Fact]
    public async Task An_empty_list_of_datacenters_is_wrong_usage()
    {
        Assert.Equal(2, (await Answering().RunAsync("keyspace", "rebuild", "flags", "--datacenters", "")).ExitCode);
        Assert.Empty(operators.Asked);
    }

    private CommandRun Answering(params RebuildReport[] reports)
    {
        var left = new Queue<RebuildReport>(reports);
        operators.Answers[Begun.Datacenter] = left.Dequeue;
        return new(new()) { Links = operators };
    }
}
