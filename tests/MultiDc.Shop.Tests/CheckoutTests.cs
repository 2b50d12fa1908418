using MultiDc.Grains;
using MultiDc.TestingHost;

namespace MultiDc.Shop.Tests;

/// <summary>A checkout of articles in several shards.</summary>
public sealed class CheckoutTests
{
    private const string Bought = """{"cart":"ann","checkedOut":true,"lines":{"apple":2,"fig":2,"pear":2,"plum":2}}""";
    private const string Order = """{"Cart":"ann","CheckedOut":true,"Lines":{"apple":2,"fig":2,"pear":2,"plum":2}}""";
    private static readonly string[] Articles = ["apple", "fig", "pear", "plum"];

    [Fact]
    public async Task One_write_takes_all_stock_and_makes_the_order_or_does_nothing()
    {
        await using var shop = await RunningShop.StartAsync();
        await FillAsync(shop);

        // The first write closes the cart.
        shop.Faults.NextWrites(WriteFault.None, WriteFault.Reject(RejectionReason.Unavailable));
        Assert.Equal(503, (await shop.CheckOutAsync("ann")).Status);
        await AssertStoredAsync(shop, """{"count":9,"inCarts":2,"free":7}""", order: null);

        var writes = new List<WriteOperation>();
        shop.Faults.OnWrite = (_, write) =>
        {
            writes.Add(write);
            return WriteFault.AnswerLost;
        };
        Assert.Equal((200, Bought), await shop.CheckOutAsync("ann"));
        Assert.Equal((200, Bought), await shop.CheckOutAsync("ann"));
        Assert.Equal(Articles.Length + 1, Assert.IsType<BatchOperation>(Assert.Single(writes)).Then.Length);
        await AssertStoredAsync(shop, """{"count":7,"inCarts":0,"free":7}""", Order);
    }

    [Fact]
    public async Task Without_transactions_it_sells_one_article_after_the_other()
    {
        await using var shop = await RunningShop.StartAsync(transactions: false);
        await FillAsync(shop);
        Assert.Equal((200, Bought), await shop.CheckOutAsync("ann"));
        Assert.Equal((200, Bought), await shop.CheckOutAsync("ann"));
        await AssertStoredAsync(shop, """{"count":7,"inCarts":0,"free":7}""", Order);
    }

    [Fact]
    public async Task A_cart_past_the_limits_of_a_transaction_is_sold_too()
    {
        await using var shop = await RunningShop.StartAsync();
        await FillAsync(shop);
        var names = Articles.Concat(Enumerable.Range(0, 130).Select(static n => $"n{n}")).Select(static name => $"\"{name}\"");
        await shop.Keyspace.PutAsync("cart/bob", $$"""{"Articles":[{{string.Join(',', names)}}],"CheckedOut":false}""");
        await shop.AddAsync("bob", "fig", 7, "r");
        Assert.Equal((200, """{"cart":"bob","checkedOut":true,"lines":{"fig":7}}"""), await shop.CheckOutAsync("bob"));
        Assert.Equal((200, """{"article":"fig","count":2,"inCarts":2,"free":0}"""), await shop.AskAsync("/stock/fig"));
    }

    private static async Task FillAsync(RunningShop shop)
    {
        foreach (var article in Articles)
        {
            await shop.DeliverAsync(article, 9, "d");
            await shop.AddAsync("ann", article, 2, "r");
        }
    }

    private static async Task AssertStoredAsync(RunningShop shop, string stock, string? order)
    {
        Assert.Equal(order, await shop.Keyspace.GetStringAsync("shop/order/ann"));
        foreach (var article in Articles)
        {
            Assert.Equal((200, $$"""{"article":"{{article}}",{{stock[1..]}}"""), await shop.AskAsync($"/stock/{article}"));
        }
    }
}
