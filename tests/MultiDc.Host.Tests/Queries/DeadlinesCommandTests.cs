using MultiDc.Client;
using MultiDc.TestingHost;

namespace MultiDc.Host.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class DeadlinesCommandTests : IDisposable
{
    private const string Ann = @"cart/ann\tpay\t1970-01-01T00:00:02.000Z\n";
    private const string Bob = @"cart/bob\tpay\t1970-01-01T00:00:01.000Z\n";
    private const string Later = @"cart/ann\tship\t9000-01-01T00:00:00.000Z\n";

    private readonly InMemoryMultiDc store = new();
    private readonly IndexedShop shop;

    public DeadlinesCommandTests() => shop = new(store.Client);

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData("deadlines shop", 0, $"^{Ann}{Later}{Bob}$")]
    [InlineData("deadlines shop --overdue", 0, $"^{Bob}{Ann}$")]
    [InlineData("deadlines shop cart/ann", 0, $"^{Ann}{Later}$")]
    [InlineData("deadlines shop cart/ann --overdue", 0, $"^{Ann}$")]
    [InlineData("deadlines shop cart/bob --json", 0, """^{"id":"cart/bob","name":"pay","due":"1970-01-01T00:00:01.000Z"}\n$""")]
    [InlineData("deadlines shop cart/an", 1, "'cart/an' has no deadlines")]
    [InlineData("deadlines sho --overdue", 1, "has no overdue deadlines")]
    [InlineData("deadlines shop cart/bob --cancel ship", 1, "has no deadline 'ship'")]
    [InlineData("deadlines shop cart", 2, "TYPE/KEY")]
    [InlineData("deadlines shop --cancel pay", 2, "Name its GRAIN")]
    [InlineData("deadlines shop cart/ann --cancel pay --overdue", 2, "omit --overdue")]
    [InlineData("deadlines shop cart/ann --cancel ", 2, "1 to 200 bytes")]
    public async Task It_lists_current_deadlines_and_changes_nothing(string line, int exitCode, string pattern)
    {
        await FillAsync(shop.Keyspace);

        var ended = await shop.RunAsync(line);

        Assert.Matches(pattern, (ended.Out + ended.Error).ReplaceLineEndings("\n"));
        Assert.Equal(exitCode, ended.ExitCode);
        Assert.Equal(7, await shop.Keyspace.ScanAsync("shop/").CountAsync());
    }

    [Fact]
    public async Task Cancelling_removes_one_deadline_with_its_mark()
    {
        await FillAsync(shop.Keyspace);

        var ended = await shop.RunAsync("deadlines shop cart/ann --cancel pay");

        Assert.Matches($"^cancelled {Ann}$", ended.Out.ReplaceLineEndings("\n"));
        Assert.Matches($"^{Later}{Bob}$", (await shop.RunAsync("deadlines shop")).Out.ReplaceLineEndings("\n"));
        Assert.Equal(5, await shop.Keyspace.ScanAsync("shop/").CountAsync());
    }

    internal static async Task FillAsync(MultiDcKeyspace keyspace, string application = "shop")
    {
        // The first one is replaced, and leaves its mark.
        await PutAsync("ann", "ship", 500);
        await PutAsync("ann", "ship", new DateTimeOffset(9000, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds());
        await PutAsync("ann", "pay", 2_000);
        await PutAsync("bob", "pay", 1_000);

        async Task PutAsync(string key, string name, long at)
        {
            var id = Guid.NewGuid();
            var value = $$"""1:{"grain":"cart/{{key}}","name":"{{name}}","at":{{at}},"id":"{{id}}"}""";
            await keyspace.PutAsync($"{application}/deadlines/{{cart/{key}}}/{name}", value);
            await keyspace.PutAsync($"{application}/due/{at:D15}/{{cart/{key}}}/{id:N}", value);
        }
    }
}
