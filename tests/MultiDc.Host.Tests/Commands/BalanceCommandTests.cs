using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.Host.Tests.Commands;

public sealed class BalanceCommandTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId West = new("west");

    private static readonly BalanceReport Growing = new(
        null,
        true,
        2,
        [new("east/silo-1", true, true, 1, 11), new("east/silo-2", false, false, 1, 7), new("silo-3", true, false, 2, 3)],
        [
            new("orders/3@east", "east/silo-1", "silo-3", "joining")
            {
                CopiedBytes = 40_000_000, TotalBytes = 1_240_000_000, TimeLeft = TimeSpan.FromSeconds(200),
            },
            new("orders/4@east", null, "silo-3", "joining") { CopiedBytes = 512 },
        ],
        9,
        ["east/silo-2 is down"])
    {
        BytesPerSecond = 32_000_000,
    };

    private static readonly BalanceReport Quiet = new(null, false, 4, [new("west/silo-1", true, false, 1, 21)], [], 0, []);

    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public BalanceCommandTests()
    {
        operators.Answers[West] = static () => Quiet;
        operators.Answers[East] = static () => Growing;
        command = new(new()) { Links = operators };
    }

    [Fact]
    public async Task Silos_are_listed_also_if_a_datacenter_does_not_tell_its_own()
    {
        operators.Answers[West] = static () => Quiet with { Failure = new Rejected(RejectionReason.InvalidArgument, "no"), Silos = [] };
        Assert.Equal(
            (3, """
            SILO         STATE             REPLICAS  WEIGHT
            east/silo-1  running, leaving  11        1
            east/silo-2  down              7         1
            east/silo-3  running           3         2

            """.ReplaceLineEndings(), $"datacenter west: rejected: no (invalidArgument){Environment.NewLine}"),
            await command.RunAsync("silo", "list"));
    }

    [Fact]
    public async Task One_screen_shows_all_datacenters()
    {
        var (exitCode, output, error) = await command.RunAsync("balance");
        Assert.Equal((0, ""), (exitCode, error));
        Assert.Equal(
            """
            DATACENTER  BALANCE  AT ONCE  RATE     MOVING  LATER
            east        on       2        32 MB/s  2       9
            west        off      4        -        0       0

            SILO         REPLICAS  STATE
            east/silo-1  11        leaving
            east/silo-2  7         down
            east/silo-3  3         weight 2
            west/silo-1  21

            REPLICA        FROM         TO           PROGRESS  COPIED           LEFT
            orders/3@east  east/silo-1  east/silo-3  joining   40 MB of 1.2 GB  3 min
            orders/4@east  unknown      east/silo-3  joining   512 B

            stuck in east: east/silo-2 is down

            """.ReplaceLineEndings(),
            output);
    }

    [Fact]
    public void No_table_is_wider_than_the_terminal()
    {
        using var output = new StringWriter();
        BalanceText.Write(output, 46, [(East, Growing), (West, Quiet)]);
        Assert.All(output.ToString().Split(Environment.NewLine), static line => Assert.True(line.Length <= 46, line));
        Assert.Contains("40 MB of 1.2 GB", output.ToString());
    }

    [Fact]
    public async Task Only_the_named_datacenters_are_asked_and_a_program_gets_a_line_for_each()
    {
        var (exitCode, output, _) = await command.RunAsync("balance", "west", "--json");
        Assert.Equal(0, exitCode);
        Assert.Equal(
            """{"datacenter":"west","isOn":false,"movesAtOnce":4,"bytesPerSecond":null,"silos":["""
            + """{"silo":"west/silo-1","replicas":21,"isRunning":true,"isLeaving":false,"weight":1}],"moves":[],"later":0,"stuck":[]}""",
            output.Trim());
        Assert.Equal(["west: balance west"], operators.Asked);
        Assert.Contains(
            """
            "detail":"joining","copiedBytes":40000000,"totalBytes":1240000000,"secondsLeft":200}
            """,
            (await command.RunAsync("balance", "east", "--json")).Out);
        Assert.Equal(2, (await command.RunAsync("balance", "--json")).Out.Trim().Split('\n').Length);
    }

    [Fact]
    public async Task A_datacenter_that_does_not_answer_hides_no_other_one()
    {
        operators.Answers[East] = static () => throw new TimeoutException("late");

        // West answers for itself, and reaches no silo of east.
        operators.Answers[West] = () => operators.Asked[^1] == "west: balance west" ? Quiet
            : Quiet with { Failure = new Rejected(RejectionReason.Unavailable, "no silo of datacenter east answers") };
        var (exitCode, output, error) = await command.RunAsync("balance");
        Assert.Equal(5, exitCode);
        Assert.Contains("west/silo-1", output);
        Assert.StartsWith("datacenter east: unavailable: datacenter east did not answer within ", error);
    }

    [Fact]
    public async Task A_timeout_of_the_datacenter_that_forwards_a_request_names_both_datacenters()
    {
        operators.Answers[East] = static () => new OperatorReply(new Rejected(RejectionReason.Unavailable, "it is starting"), false);
        operators.Answers[West] = static () => throw new TimeoutException("late");

        var (_, _, error) = await command.RunAsync("balance", "on", "east");

        Assert.Contains("datacenter west, which was to forward the request to east, did not answer", error);
    }

    [Fact]
    public async Task Balance_is_switched_in_all_datacenters_or_in_those_that_are_named()
    {
        operators.Answers[East] = static () => new OperatorReply(null, true);
        operators.Answers[West] = static () => new OperatorReply(null, false);
        var (exitCode, output, _) = await command.RunAsync("balance", "on", "--at-once", "2");
        Assert.Equal(0, exitCode);
        Assert.Equal(
            """
            datacenter east: balancing is on. 'multidc balance' shows the progress
            datacenter west: balancing is on, as before. 'multidc balance' shows the progress

            """.ReplaceLineEndings(),
            output);
        Assert.Equal(["east: balance east on 2", "west: balance west on 2"], operators.Asked.Order());

        operators.Asked.Clear();
        foreach (var rate in new[] { "32MB", "1.5kb", "0", "70000" })
        {
            Assert.Equal(0, (await command.RunAsync("balance", "on", "east", "--rate", rate)).ExitCode);
        }

        Assert.Equal(
            ["east: balance east on 32000000", "east: balance east on 1500", "east: balance east on 0", "east: balance east on 70000"],
            operators.Asked);
        operators.Asked.Clear();
        Assert.Equal(
            """{"outcome":"applied","datacenter":"east","hasChanged":true}""",
            (await command.RunAsync("balance", "off", "east", "--json")).Out.Trim());
        Assert.Equal(["east: balance east off"], operators.Asked);
    }

    [Fact]
    public async Task What_may_have_happened_in_one_datacenter_decides_the_exit_code()
    {
        operators.Answers[East] = static () => new OperatorReply(new Rejected(RejectionReason.PreconditionFailed, "no"), false);
        operators.Answers[West] = static () => new OperatorReply(new Unknown("no confirmation"), false);
        var (exitCode, output, error) = await command.RunAsync("balance", "on");
        Assert.Equal((4, ""), (exitCode, output));
        Assert.Equal(
            """
            datacenter east: rejected: no (preconditionFailed)
            datacenter west: unknown whether it happened: no confirmation. It is safe to rerun the command: nothing is applied twice

            """.ReplaceLineEndings(),
            error);
    }

    [Theory]
    [InlineData("'EAST' is not a valid datacenter name", "balance", "EAST")]
    [InlineData("'EAST' is not a valid datacenter name", "balance", "off", "EAST")]
    [InlineData("--at-once must be 1 to 64", "balance", "on", "--at-once", "0")]
    [InlineData("--at-once must be 1 to 64", "balance", "on", "--at-once", "65")]
    [InlineData("'fast' is not a number of bytes", "balance", "on", "--rate", "fast")]
    [InlineData("'9999999TB' is not a number of bytes", "balance", "on", "--rate", "9999999TB")]
    [InlineData("'east' must come after 'off'", "balance", "east", "off")]
    [InlineData("'--json' must come after 'off'", "balance", "--json", "off")]
    [InlineData("'--gateway' must come after 'off'", "balance", "--gateway", "east=10.1.0.5:30000", "off")]
    public async Task Wrong_input_changes_nothing(string reason, params string[] arguments)
    {
        var (exitCode, _, error) = await command.RunAsync(arguments);
        Assert.Equal(2, exitCode);
        Assert.Contains(reason, error);
        Assert.Empty(operators.Asked);
    }

    [Fact]
    public async Task The_help_shows_arguments_only_where_they_may_stand()
    {
        Assert.Contains(" balance [<DATACENTER>...] [command] [options]", (await command.RunAsync("balance", "--help")).Out);
        Assert.Contains(" balance on [<DATACENTER>...] [options]", (await command.RunAsync("balance", "on", "--help")).Out);
    }
}
