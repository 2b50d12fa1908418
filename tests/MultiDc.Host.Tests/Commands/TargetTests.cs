using MultiDc.Client;

namespace MultiDc.Host.Tests.Commands;

/// <summary>A command changes what the operator has named, or nothing.</summary>
[Trait("Tier", "quick")]
public sealed class TargetTests : IDisposable
{
    private readonly InMemoryMultiDc store = new();

    private MultiDcKeyspace Keyspace => store.Client.Keyspace("default");

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData("delete --prefix  --yes", 2, 2)]
    [InlineData("delete --all", 2, 2)]
    [InlineData("delete --all --prefix a --yes", 2, 2)]
    [InlineData("delete --all --yes", 0, 0)]
    public async Task All_keys_are_deleted_only_on_purpose(string line, int exitCode, int left)
    {
        await Keyspace.PutAsync("a", "1");
        await Keyspace.PutAsync("b", "2");

        Assert.Equal((exitCode, left), ((await RunAsync(line)).ExitCode, await Keyspace.CountAsync("")));
    }

    [Fact]
    public async Task Global_grains_are_not_turned_off_for_a_mistyped_application()
    {
        await Keyspace.PutAsync("shop/state/{cart/ann}/cart", "1:{}");

        Assert.Equal(1, (await RunAsync("grains off sho")).ExitCode);
        Assert.Equal(1, await Keyspace.CountAsync(""));
        Assert.Equal(0, (await RunAsync("grains off shop")).ExitCode);
    }

    [Fact]
    public async Task Stored_grains_are_listed_as_the_application_writes_their_keys()
    {
        await Keyspace.PutAsync("shop/state/{order/2A}/order", "1:{}");
        await Keyspace.PutAsync("shop/state/{order/42+eu}/order", "1:{}");
        var unknown = await RunAsync("grains states shop order");
        await Keyspace.PutAsync("shop/keytypes", """1:{"order":"integer"}""");
        var known = await RunAsync("grains states shop order");

        Assert.Contains("hexadecimal", unknown.Error, StringComparison.Ordinal);
        Assert.Equal(("order/42\torder\norder/66+eu\torder\n", ""), (known.Out.ReplaceLineEndings("\n"), known.Error));
    }

    private Task<(int ExitCode, string Out, string Error)> RunAsync(string line) =>
        new CommandRun(new()) { OtherClient = store.Client }.RunAsync(line.Split(' '));
}
