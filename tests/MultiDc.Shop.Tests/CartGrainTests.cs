using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.TestingHost;

namespace MultiDc.Shop.Tests;

/// <summary>What it takes that carts are grains: several shops, failed writes, and the carts of former releases.</summary>
public sealed class CartGrainTests
{
    [Fact]
    public async Task A_cart_that_is_used_in_two_shops_is_one_cart()
    {
        await using var east = await RunningShop.StartAsync();
        await using var west = await RunningShop.StartAsync(beside: east);
        await DeliverAsync(east, "apple", "pear", "plum");
        await east.AddAsync("ann", "apple", 1, "r1");
        Assert.Equal((200, """{"cart":"ann","checkedOut":false,"lines":{"apple":1}}"""), await west.AskAsync("/carts/ann"));

        Assert.Equal(200, (await west.AddAsync("ann", "pear", 2, "r2")).Status);
        Assert.Equal(200, (await east.AddAsync("ann", "plum", 3, "r3")).Status);
        Assert.Equal(
            (200, """{"cart":"ann","checkedOut":false,"lines":{"apple":1,"pear":2,"plum":3}}"""), await west.AskAsync("/carts/ann"));
    }

    [Fact]
    public async Task A_failed_write_of_a_cart_says_whether_it_may_have_happened()
    {
        var time = new FakeTimeProvider();
        await using var shop = await RunningShop.StartAsync(time);
        await DeliverAsync(shop, "apple");
        await shop.AddAsync("ann", "apple", 1, "r1");

        shop.Faults.NextWrites(WriteFault.Reject(RejectionReason.Unavailable));
        AssertUnavailable("notDone", await shop.CheckOutAsync("ann"));
        shop.Faults.NextWrites(WriteFault.RequestLost, WriteFault.Reject(RejectionReason.Unavailable));
        AssertUnavailable("unknown", await shop.CheckOutAsync("ann"));
        Assert.Equal((200, """{"cart":"ann","checkedOut":false,"lines":{"apple":1}}"""), await shop.AskAsync("/carts/ann"));

        // The grain still writes when the request's time is over.
        var (writes, answered) = (new TaskCompletionSource(), new TaskCompletionSource());
        shop.Faults.NextWrites(WriteFault.Custom(async send =>
        {
            writes.SetResult();
            await answered.Task;
            return await send();
        }));
        var late = shop.CheckOutAsync("ann");
        await writes.Task;
        while (await Task.WhenAny(late, Task.Delay(20)) != late)
        {
            time.Advance(RunningShop.Patience);
        }

        answered.SetResult();
        AssertUnavailable("unknown", await late);
    }

    [Fact]
    public async Task What_release_0_2_0_has_stored_is_still_there()
    {
        await using var shop = await RunningShop.StartAsync();
        await shop.Keyspace.PutAsync("cart/ann", """{"Articles":["apple"],"CheckedOut":false}""");
        await shop.Keyspace.PutAsync("cart/bob", """{"Articles":["apple"],"CheckedOut":true}""");
        await shop.Keyspace.PutAsync(
            "stock/apple",
            """{"Deliveries":{"d":9},"Lines":{"ann":{"Requests":{"r":2},"Bought":false},"bob":{"Requests":{"r":1},"Bought":true}}}""");
        await DeliverAsync(shop, "pear");

        Assert.Equal((200, """{"cart":"bob","checkedOut":true,"lines":{"apple":1}}"""), await shop.AskAsync("/carts/bob"));
        Assert.Equal(409, (await shop.AddAsync("bob", "pear", 1, "r2")).Status);
        await shop.AddAsync("ann", "pear", 1, "r2");
        Assert.Equal((200, """{"cart":"ann","checkedOut":true,"lines":{"apple":2,"pear":1}}"""), await shop.CheckOutAsync("ann"));
    }

    [Fact]
    public async Task A_cart_is_stored_with_the_names_of_release_0_3_0()
    {
        await using var shop = await RunningShop.StartAsync();
        await shop.AddAsync("ann", "apple", 1, "r1");
        var entry = Assert.Single(await shop.Keyspace.ScanAsync("shop/state/").ToListAsync());
        var value = Encoding.UTF8.GetString(entry.Value.Span);
        Assert.Equal("shop/state/{cart/ann}/cart", entry.KeyText());
        Assert.Equal(
            """{"$id":"1","$type":"MultiDc.Shop.StoredCart, multidc-shop","Articles":"""
            + """{"$type":"System.String[], System.Private.CoreLib","$values":["apple"]},"CheckedOut":false}""",
            value[value.IndexOf('{', StringComparison.Ordinal)..]);
    }

    private static Task DeliverAsync(RunningShop shop, params string[] articles) =>
        Task.WhenAll(articles.Select(article => shop.DeliverAsync(article, 9, "d")));

    private static void AssertUnavailable(string outcome, (int Status, string Body) answer)
    {
        Assert.Equal(503, answer.Status);
        Assert.Contains($"\"outcome\":\"{outcome}\"", answer.Body, StringComparison.Ordinal);
    }
}
