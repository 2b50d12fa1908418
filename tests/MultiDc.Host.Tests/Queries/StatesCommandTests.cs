using MultiDc.TestingHost;

namespace MultiDc.Host.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class StatesCommandTests : IDisposable
{
    private const string LongType = "a-grain-type-whose-name-is-longer-than-forty-characters";

    private readonly InMemoryMultiDc store = new();
    private readonly IndexedShop shop;

    public StatesCommandTests() => shop = new(store.Client);

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData("states shop", 0, @"^TYPE +GRAINS\ncart +3\ncarts +1\n$")]
    [InlineData("states shop --json", 0, """^{"type":"cart","grains":3}\n{"type":"carts","grains":1}\n$""")]
    [InlineData("states shop cart", 0, @"^\$'cart/\\x1b\[2J\\n'\t\$'a\\tb'\nbase64:Y2FydC//\titems\ncart/a/\{b}\titems\tpay/ment\n$")]
    [InlineData(
        "states shop cart --json", 0, """\n{"idBase64":"Y2FydC//","states":\["items"]}\n{"id":"cart/a/{b}","states":\["items","pay""")]
    [InlineData("states shop car", 1, "no stored grains of type 'car'")]
    [InlineData("states shop ", 2, "TYPE is empty")]
    [InlineData("states sho", 1, "no stored grains")]
    [InlineData("states shop -k other", 3, "other")]
    public async Task It_lists_types_and_grains_and_keeps_their_names_text(string line, int exitCode, string pattern)
    {
        await shop.PutStateAsync(GrainId.Create("cart", "a/{b}"), "items");
        await shop.PutStateAsync(GrainId.Create("cart", "a/{b}"), "pay/ment");
        await shop.PutStateAsync(GrainId.Create("cart", "\e[2J\n"), "a\tb");
        await shop.PutStateAsync(new(GrainType.Create("cart"), new([0xFF])), "items");
        await shop.PutStateAsync(GrainId.Create("carts", "all"));
        await shop.Keyspace.PutAsync($"shop/state/{{cart/large}}/items/{Guid.Empty:N}/00", "a part of an unfinished upload");
        await shop.Keyspace.PutAsync("shop/state/{carts/all}/order/holder", "");

        var ended = await shop.RunAsync(line);

        Assert.Matches(pattern, (ended.Out + ended.Error).ReplaceLineEndings("\n"));
        Assert.DoesNotContain('\e', ended.Out + ended.Error);
        Assert.Equal(exitCode, ended.ExitCode);
    }

    [Fact]
    public async Task Grains_whose_ids_are_stored_as_hashes_are_listed_too()
    {
        await shop.PutStateAsync(GrainId.Create(LongType, "short"));
        await shop.PutStateAsync(GrainId.Create(LongType, new string('x', 700)));

        var listed = await shop.RunAsync($"states shop {LongType} --json");

        Assert.Matches($$"""^{"id":"{{LongType[..40]}}%%[0-9A-F]{64}","shortened":true.*\s+{"id":"{{LongType}}/short","st""", listed.Out);
        Assert.Matches($@"{LongType[..40]}\.\.\. +1", (await shop.RunAsync("states shop")).Out);
    }

    [Fact]
    public async Task Each_grain_appears_once_across_pages()
    {
        await shop.PutOrdersAsync(2500);

        var listed = await shop.RunAsync("states shop order");

        Assert.Equal(
            Enumerable.Range(0, 2500).Select(static number => $"order/{number:D4}\torder"),
            listed.Out.TrimEnd().Split(Environment.NewLine));
    }
}
