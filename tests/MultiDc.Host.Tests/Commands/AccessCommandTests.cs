using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Host.Tests.Commands;

public sealed class AccessCommandTests
{
    private static readonly DatacenterId East = new("east");

    private readonly FakeOperators operators = new();
    private readonly CommandRun command;

    public AccessCommandTests()
    {
        operators.Answers[East] = static () => new OperatorReply(null, true);
        command = new(new()) { Links = operators };
    }

    [Fact]
    public async Task Rights_are_granted_and_revoked()
    {
        Assert.Equal(0, (await command.RunAsync("access", "grant", "shop", "write", "orders", "--prefix", "eu/")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("access", "grant", "*", "read", "*")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("access", "revoke", "shop", "orders", "--prefix", "eu/")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("access", "revoke", "shop")).ExitCode);
        Assert.Equal(
            [
                "east: grant shop Write orders 'eu/'", "east: grant * Read * ''",
                "east: revoke shop orders 'eu/'", "east: revoke shop all 'all'",
            ],
            operators.Asked);
    }

    [Fact]
    public async Task A_revocation_that_finds_no_permission_exits_with_1()
    {
        operators.Answers[East] = static () => new OperatorReply(null, false);
        Assert.Equal(1, (await command.RunAsync("access", "revoke", "shpo")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("access", "grant", "shop", "read", "*")).ExitCode);
    }

    [Fact]
    public async Task An_empty_prefix_grants_nothing()
    {
        Assert.Equal(2, (await command.RunAsync("access", "grant", "shop", "write", "orders", "--prefix", "")).ExitCode);
        Assert.Empty(operators.Asked);
    }

    [Fact]
    public async Task A_revocation_that_leaves_access_says_so_and_ends_with_8()
    {
        operators.Answers[East] = static () => new OperatorReply(null, true) { Warning = "'shop' still has access" };
        var (exitCode, _, error) = await command.RunAsync("access", "revoke", "shop", "orders");
        Assert.Equal((8, "but 'shop' still has access"), (exitCode, error.Trim()));
    }

    [Fact]
    public async Task A_right_on_a_keyspace_that_does_not_exist_yet_is_granted_and_told()
    {
        command.Client.Keyspaces = [new("orders", 8, [East])];
        var (exitCode, output, error) = await command.RunAsync("access", "grant", "shop", "write", "oders");
        Assert.Equal(0, exitCode);
        Assert.StartsWith("the rights of 'shop' are changed", output);
        Assert.Equal(
            $"there is no keyspace 'oders' yet (did you mean 'orders'?). The permission takes effect when the keyspace is created"
            + Environment.NewLine,
            error);
        Assert.Equal("", (await command.RunAsync("access", "grant", "shop", "write", "orders")).Error);
        Assert.Equal("", (await command.RunAsync("access", "grant", "shop", "write", "*")).Error);
    }

    [Theory]
    [InlineData("grant", "shop", "own", "orders")]
    [InlineData("grant", "shop", "read", "Orders")]
    [InlineData("grant", "shop", "admin", "orders", "--prefix", "eu/")]
    [InlineData("grant", "shop", "read")]
    [InlineData("revoke")]
    public async Task What_cannot_be_a_right_is_refused_before_anybody_is_asked(params string[] arguments)
    {
        Assert.Equal(2, (await command.RunAsync(["access", .. arguments])).ExitCode);
        Assert.Empty(operators.Asked);
    }

    [Fact]
    public async Task A_refusal_says_why_and_ends_with_3()
    {
        operators.Answers[East] = static () => new OperatorReply(new Rejected(RejectionReason.AccessDenied, "you may not"), false);
        Assert.Equal(
            (3, "", $"rejected: you may not (accessDenied){Environment.NewLine}"), await command.RunAsync("access", "revoke", "shop"));
        operators.Answers[East] = static () => new RoleReport(new Rejected(RejectionReason.LoginRequired, "who are you"), default, [], []);
        Assert.Equal(
            (3, "", $"multidc: rejected: who are you (loginRequired){Environment.NewLine}"), await command.RunAsync("access", "list"));
        operators.Answers[East] = null;
        Assert.Contains("no datacenter is connected", (await command.RunAsync("access", "list")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Administrators_and_roles_are_listed_and_a_silo_that_does_not_enforce_them_says_so()
    {
        operators.Answers[East] = static () => new RoleReport(
            null, AccessMode.Enforce, ["root"],
            [new("shop", "orders", "eu/", AccessRight.Write), new("*", "*", "", AccessRight.Read)]);
        Assert.Equal(
            """
            USER        RIGHT       KEYSPACE  KEYS
            root        everything  all       by the silos' configuration
            shop        write       orders    'eu/'…
            every user  read        all       all

            """.ReplaceLineEndings(),
            (await command.RunAsync("access", "list")).Out);
        operators.Answers[East] = static () => new RoleReport(null, AccessMode.Report, [], []);
        Assert.Contains("only logs what it would refuse", (await command.RunAsync("access", "list")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_user_sees_who_he_is()
    {
        operators.Answers[East] = static () =>
            new CallerReport(AccessMode.Enforce, "shop", false, TimeSpan.FromMinutes(59.5), [new("shop", "orders", "", AccessRight.Read)]);
        var (exitCode, output, _) = await command.RunAsync("whoami");
        Assert.Equal(0, exitCode);
        Assert.StartsWith("You are 'shop', for another 60 minutes.", output, StringComparison.Ordinal);
        Assert.Contains("read", output, StringComparison.Ordinal);

        operators.Answers[East] = static () =>
            new CallerReport(AccessMode.Enforce, "", false, default, []) { Problem = "the ticket ended" };
        Assert.Equal(3, (await command.RunAsync("whoami")).ExitCode);
        operators.Answers[East] = static () => new CallerReport(AccessMode.Off, "", false, default, []);
        Assert.Contains("anyone can do anything", (await command.RunAsync("whoami")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_names_silos_that_protect_the_system_less_than_others()
    {
        operators.Systems[East] = new("shop", [East], [East]) { Silos = [new("a", "Enforce", "Require"), new("b", "Enforce", "Require")] };
        Assert.DoesNotContain("differ", (await command.RunAsync("status")).Out, StringComparison.Ordinal);
        operators.Systems[East] = operators.Systems[East] with { Silos = [new("a", "Enforce", "Require"), new("b", "Off", "Require")] };
        Assert.EndsWith(
            $"silos differ in MultiDc:Access:Mode: Enforce on a; Off on b{Environment.NewLine}", (await command.RunAsync("status")).Out,
            StringComparison.Ordinal);
    }
}
