using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Commands;

/// <summary>Keyspaces that are dropped for a day, restored and erased.</summary>
public sealed class DroppedKeyspaceCommandTests
{
    private static readonly DatacenterId East = new("east");

    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public DroppedKeyspaceCommandTests()
    {
        operators.Answers[East] = static () => new OperatorReply(null, true);
        command = new(new()) { Links = operators };
    }

    [Fact]
    public async Task A_drop_can_be_undone_and_says_how_and_what_it_costs()
    {
        command.Client.Ring = new(new(9), [], [new("orders", 8, [East]) { Incarnation = 5 }]) { LastDrop = new(4) };
        operators.Answers[East] = static () => new Applied(new(7));
        var (exitCode, output, error) = await command.RunAsync("keyspace", "drop", "orders", "--yes");
        Assert.Equal((0, $"applied at revision 7{Environment.NewLine}"), (exitCode, output));
        Assert.Contains("'multidc keyspace restore orders' brings it back for 24 hours", error);
        Assert.Contains("space on the disks", error);
        Assert.Equal(["east: drop orders 5"], operators.Asked);
        Assert.Empty(command.Client.Dropped);
        Assert.Equal(
            """{"outcome":"applied","keyspace":"orders","revision":7}""",
            (await command.RunAsync("keyspace", "drop", "orders", "--yes", "--json")).Out.Trim());

        command.ErrorIsTerminal = true;
        command.Input = "order\n";
        var asked = await command.RunAsync("keyspace", "drop", "orders");
        Assert.Equal(130, asked.ExitCode);
        Assert.DoesNotContain("permanently", asked.Error);
        Assert.Equal(2, operators.Asked.Count);
    }

    [Fact]
    public async Task Silos_that_are_not_ready_drop_nothing()
    {
        operators.Answers[East] = null;
        var (exitCode, _, error) = await command.RunAsync("keyspace", "drop", "orders", "--yes");
        Assert.Equal(5, exitCode);
        Assert.Contains("no datacenter is connected", error);
        Assert.Empty(command.Client.Dropped);
    }

    [Fact]
    public async Task Who_drops_the_keyspace_that_silos_create_by_themselves_learns_what_to_do()
    {
        operators.Answers[East] = static () => new Rejected(RejectionReason.InvalidArgument, "it is in the silos' configuration");
        var (exitCode, _, error) = await command.RunAsync("keyspace", "drop", "default", "--yes");
        Assert.Equal(3, exitCode);
        Assert.Contains("name another keyspace there", error);
        Assert.DoesNotContain("name another keyspace there", (await command.RunAsync("keyspace", "drop", "orders", "--yes")).Error);
    }

    [Fact]
    public async Task Dropped_keyspaces_are_listed_restored_and_erased()
    {
        command.Client.Ring = RingSnapshot.Empty with
        {
            DroppedKeyspaces = [new(new("orders", 8, [East]), new(12), new(2026, 12, 22, 14, 2, 3, TimeSpan.Zero), 23)],
        };
        Assert.Equal(
            """
            KEYSPACE  DROP  DROPPED AT (UTC)     HOURS LEFT  SHARDS
            orders    12    2026-12-22 14:02:03  23          8

            """,
            (await command.RunAsync("keyspace", "dropped")).Out.ReplaceLineEndings("\n"));

        Assert.Equal(0, (await command.RunAsync("keyspace", "restore", "orders")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("keyspace", "restore", "orders", "--drop", "12")).ExitCode);
        Assert.Equal(2, (await command.RunAsync("keyspace", "erase", "orders")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("keyspace", "erase", "orders", "--drop", "12", "--yes")).ExitCode);
        Assert.Equal(["east: restore orders", "east: restore orders 12", "east: erase orders 12"], operators.Asked);
        Assert.Empty(command.Client.Dropped);
    }

    [Fact]
    public async Task Without_a_number_the_silos_choose_what_is_erased_and_are_asked_once()
    {
        // This datacenter may lag, and not know that the name was dropped again since.
        command.Client.Ring = RingSnapshot.Empty with { DroppedKeyspaces = [new(new("orders", 8, [East]), new(12), default, 23)] };
        operators.Answers[East] = static () => new OperatorReply(new Unknown("no answer"), false);
        operators.Answers[new("west")] = static () => new OperatorReply(null, true);
        Assert.NotEqual(0, (await command.RunAsync("keyspace", "erase", "orders", "--yes")).ExitCode);
        Assert.Equal(["east: erase orders"], operators.Asked);

        Assert.Equal(0, (await command.RunAsync("keyspace", "erase", "orders", "--drop", "12", "--yes")).ExitCode);
        Assert.Equal(["east: erase orders", "east: erase orders 12", "west: erase orders 12"], operators.Asked);
    }
}
