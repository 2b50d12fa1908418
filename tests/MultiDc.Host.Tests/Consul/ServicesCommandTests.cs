using MultiDc.Consul;
using MultiDc.Host.Consul;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Consul;

public sealed class ServicesCommandTests
{
    private readonly CommandRun command = new(new());

    internal static ServiceInstance Instance { get; } =
        new("orders", "orders-1", "east", "10.1.0.7", 8080, "passing", ["eu", "v2"], new Dictionary<string, string> { ["key"] = "value" });

    [Fact]
    public void The_text_of_users_gives_no_orders_to_the_terminal()
    {
        using var output = new StringWriter();
        ServicesCommand.Write(output, null, [Instance, Instance with { Id = "a\nb", Address = "::1", Tags = ["\e[2J"] }], isJson: false);
        Assert.Equal(
            """
            SERVICE  ID        DATACENTER  ADDRESS        STATUS   TAGS
            orders   orders-1  east        10.1.0.7:8080  passing  eu,v2
            orders   $'a\nb'   east        [::1]:8080     passing  $'\x1b[2J'

            """.ReplaceLineEndings(),
            output.ToString());
    }

    [Fact]
    public async Task What_is_missing_is_told_on_standard_error()
    {
        await ExpectAsync(0, "keyspace 'consul' has no services. Services register through", "--json");
        await ExpectAsync(1, "keyspace 'other' has no service 'orders'", "orders", "-k", "other");
        await ExpectAsync(2, "'Other' is not a valid keyspace name", "-k", "Other");
        command.Client.ScanEndsWith = new(RejectionReason.UnknownKeyspace, "no such");
        await ExpectAsync(3, "there is no keyspace 'consul', so there are no services. Services register through");
        command.Client.ScanEndsWith = new(RejectionReason.Unavailable, "no leader");
        await ExpectAsync(5, "no leader");
    }

    private async Task ExpectAsync(int expected, string text, params string[] arguments)
    {
        var (exitCode, output, error) = await command.RunAsync(["services", .. arguments]);
        Assert.Equal((expected, ""), (exitCode, output));
        Assert.Contains(text, error, StringComparison.Ordinal);
    }
}
