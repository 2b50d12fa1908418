using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Commands;

public sealed class DatacenterCommandTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId West = new("west");

    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public DatacenterCommandTests()
    {
        // West comes first, and cannot add or remove itself.
        operators.Answers[West] = operators.Answers[East] = static () => new OperatorReply(null, true);
        command = new(new()) { Links = operators };
    }

    [Fact]
    public async Task A_datacenter_is_added_by_another_one_with_all_its_gateways()
    {
        var (exitCode, output, _) = await command.RunAsync(
            "datacenter", "add", "west", "--gateway", "w1:30000,w2:30000", "--gateway", "[::1]:30001", "--orleans-cluster-id", "c");
        Assert.Equal(0, exitCode);
        Assert.StartsWith("datacenter west is added. ", output);
        Assert.Equal(["east: add west at w1:30000 w2:30000 [::1]:30001 (c, )"], operators.Asked);

        operators.Answers[East] = static () => new OperatorReply(null, false);
        Assert.Contains(
            "was added before, so nothing was written", (await command.RunAsync("datacenter", "add", "west", "-g", "w1:30000")).Out);
        Assert.Equal(
            """{"outcome":"applied","datacenter":"west","hasChanged":false}""",
            (await command.RunAsync("datacenter", "add", "west", "-g", "w1:30000", "--json")).Out.Trim());
    }

    [Fact]
    public async Task The_request_goes_to_the_gateways_with_a_name_and_not_to_those_of_the_new_datacenter()
    {
        await command.RunAsync("datacenter", "add", "west", "--gateway", "w1:30000");
        Assert.Equal(["dc1=127.0.0.1:30000"], Connected());
        await command.RunAsync("datacenter", "add", "west", "--gateway", "w1:30000", "--gateway", "east=e1:30000");
        Assert.Equal(["east=e1:30000"], Connected());

        // For other commands, an address without a name is where to send the request.
        await command.RunAsync("datacenter", "remove", "west", "--gateway", "e1:30000");
        Assert.Equal(["dc1=e1:30000"], Connected());

        IEnumerable<string> Connected() =>
            command.Topology!.Datacenters.Select(static one => $"{one.Name}={string.Join(',', one.Gateways)}");
    }

    [Theory]
    [InlineData("west")]
    [InlineData("west", "--gateway", "east=e1:30000")]
    [InlineData("west", "--gateway", "w1")]
    [InlineData("west", "--gateway", "w1:30000,")]
    [InlineData("West", "--gateway", "w1:30000")]
    public async Task What_cannot_be_a_datacenter_is_refused_before_anybody_is_asked(params string[] arguments)
    {
        Assert.Equal(2, (await command.RunAsync(["datacenter", "add", .. arguments])).ExitCode);
        Assert.Null(command.Topology);
        Assert.Empty(operators.Asked);
    }

    [Fact]
    public async Task A_datacenter_is_replaced_by_another_one()
    {
        var (exitCode, output, _) = await command.RunAsync("datacenter", "replace", "west", "north");
        Assert.Equal(0, exitCode);
        Assert.StartsWith("all replicas move from datacenter west to north", output);
        Assert.Equal(["east: replace west by north"], operators.Asked);
        Assert.Equal(
            """{"outcome":"applied","datacenter":"west","successor":"north","hasChanged":true}""",
            (await command.RunAsync("datacenter", "replace", "west", "north", "--json")).Out.Trim());
        Assert.Equal(2, (await command.RunAsync("datacenter", "replace", "west")).ExitCode);
        Assert.Equal(2, (await command.RunAsync("datacenter", "replace", "west", "North")).ExitCode);
        Assert.Equal(2, operators.Asked.Count);
    }

    [Fact]
    public async Task What_is_missing_is_told()
    {
        operators.Answers[East] = static () => new OperatorReply(new Rejected(RejectionReason.PreconditionFailed, "no key"), false);
        var refused = (3, "", $"rejected: no key (preconditionFailed){Environment.NewLine}");
        Assert.Equal(refused, await command.RunAsync("datacenter", "add", "west", "--gateway", "w1:30000"));
        Assert.Equal(refused, await command.RunAsync("datacenter", "remove", "west"));
        Assert.Equal("east: remove west", operators.Asked[^1]);
    }

    [Fact]
    public async Task The_list_has_those_of_the_configuration_and_those_that_were_added()
    {
        Assert.Equal(5, (await command.RunAsync("datacenter", "list")).ExitCode);
        command.Client.Ring = RingSnapshot.Empty.WithMembersOf(East, [new("a", East, 1), new("b", East, 1)])
            .WithDatacenter(new(West, ["w1:30000", "w2:30000"])).WithKeyspace(new("k", 1, [East]));
        Assert.Equal(
            ["DATACENTER STATE SILOS KEYSPACES ADDED GATEWAYS", "east up 2 1 -", "west up 0 0 yes w1:30000, w2:30000"],
            (await command.RunAsync("datacenter", "list")).Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line =>
                    string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))));
        Assert.Equal(
            """{"datacenter":"west","isUp":true,"silos":0,"keyspaces":0,"isAdded":true,"gateways":["w1:30000","w2:30000"]}""",
            (await command.RunAsync("datacenter", "list", "--json")).Out.Trim().Split(Environment.NewLine)[^1]);
    }
}
