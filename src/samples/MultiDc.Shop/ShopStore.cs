using System.Text.Json;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using Orleans.Storage;

namespace MultiDc.Shop;

/// <summary>
/// The shop's data in MultiDc, with a grain for each cart, the key <c>stock/ARTICLE</c> for each article, and <c>shop/order/CART</c> for
/// each order. Each change of these keys is a transaction. It leaves a mark that it looks for first, so the shop can repeat it if its
/// outcome is unknown.
/// </summary>
/// <exception cref="ShopUnavailableException">No majority of datacenters answered in time.</exception>
internal sealed partial class ShopStore(
    IMultiDcClient client, IGrainFactory grains, IOptions<ShopOptions> options, TimeProvider time, ILogger<ShopStore> log)
{
    private readonly string keyspace = options.Value.Keyspace;

    public Task<Change<StockItem>> DeliverAsync(string article, string requestId, int count, CancellationToken stop) =>
        ChangeAsync(article, item => item.WithDelivery(requestId, count), NewDeadline(stop));

    public Task<StockItem> GetStockAsync(string article, CancellationToken stop) => ReadAsync(article, NewDeadline(stop));

    /// <summary>Changes the cart first, so that all its lines can be found. Then it changes the article, which decides.</summary>
    public async Task<Change<StockItem>> AddToCartAsync(string cart, string article, string requestId, int count, CancellationToken stop)
    {
        var deadline = NewDeadline(stop);
        var (named, _) = await ChangeCartAsync(cart, all => all.With(article), grain => grain.AddAsync(article), deadline);

        // A cart that is checked out cannot change. But a repeated request that was in time gets the same answer again.
        return await ChangeAsync(
            article,
            item => named == ShopOutcome.Done || item.LineOf(cart).Requests.ContainsKey(requestId) ? item.WithLine(cart, requestId, count) : new(named, item),
            deadline);
    }

    public async Task<CartView> GetCartAsync(string cart, CancellationToken stop)
    {
        var deadline = NewDeadline(stop);
        var (articles, checkedOut) = await ReadCartAsync(cart, deadline);
        var lines = await Task.WhenAll(articles.Select(async article =>
            (article, (await ReadAsync(article, deadline)).LineOf(cart).Count)));
        return View(cart, checkedOut, lines);
    }

    /// <summary>
    /// Closes the cart, so that its list of articles is final. Then one transaction takes the stock of all articles and writes the order.
    /// The closing cannot be undone. A repeated request completes the checkout, or finds the order.
    /// </summary>
    public async Task<(ShopOutcome Outcome, CartView Bought)> CheckOutAsync(string cart, CancellationToken stop)
    {
        var deadline = NewDeadline(stop);
        var (outcome, closed) = await ChangeCartAsync(cart, static all => all.Closed(), static grain => grain.CloseAsync(), deadline);
        if (outcome != ShopOutcome.Done)
        {
            return (outcome, View(cart, false, []));
        }

        deadline.MayHaveHappened = true;
        var order = await TransactAsync(tx => OrderAsync(tx, cart, closed.Articles), deadline);
        if (order.Outcome is Rejected refused)
        {
            // The keyspace has no transactions, or the cart is past their limits. Its articles must not stay reserved for ever.
            LogSoldOneByOne(log, cart, refused.Detail);
            var sold = await Task.WhenAll(closed.Articles.Select(async article =>
                (article, (await ChangeAsync(article, item => new(ShopOutcome.Done, item.WithCheckedOut(cart)), deadline)).Value)));
            var bought = View(cart, true, sold.Select(line => (line.article, line.Value.LineOf(cart).Count)));
            if ((await TransactAsync(tx => Task.FromResult(PutOrder(tx, bought)), deadline)).Outcome is Rejected unwritten)
            {
                LogNoOrder(log, cart, unwritten.Detail);
            }

            return (ShopOutcome.Done, bought);
        }

        return (ShopOutcome.Done, order.Value!);
    }

    private static async Task<CartView> OrderAsync(MultiDcTransaction tx, string cart, IReadOnlyCollection<string> articles)
    {
        await tx.LoadAsync([OrderKey(cart), .. articles.Select(StockKey)]);
        if (await tx.GetStringAsync(OrderKey(cart)) is { } order)
        {
            return JsonSerializer.Deserialize<CartView>(order)!;
        }

        var lines = new List<(string Article, long Count)>();
        foreach (var article in articles)
        {
            var item = Parse(await tx.GetStringAsync(StockKey(article)));
            tx.Put(StockKey(article), JsonSerializer.Serialize(item.WithCheckedOut(cart)));
            lines.Add((article, item.LineOf(cart).Count));
        }

        return PutOrder(tx, View(cart, true, lines));
    }

    private static CartView PutOrder(MultiDcTransaction tx, CartView bought)
    {
        tx.Put(OrderKey(bought.Cart), JsonSerializer.Serialize(bought));
        return bought;
    }

    private static string StockKey(string article) => $"stock/{article}";

    private static string OrderKey(string cart) => $"shop/order/{cart}";

    private static CartView View(string cart, bool checkedOut, IEnumerable<(string Article, long Count)> lines) =>
        new(cart, checkedOut, lines.Where(static line => line.Count > 0).OrderBy(static line => line.Article, StringComparer.Ordinal).ToDictionary(static line => line.Article, static line => line.Count));

    private Deadline NewDeadline(CancellationToken stop) => new(time, options.Value.Patience, stop);

    // It reads first. So a request that finds no owner has not begun to write, and can say that nothing happened.
    private async Task<Change<Cart>> ChangeCartAsync(
        string cart, Func<Cart, Change<Cart>> decide, Func<ICartGrain, Task<Change<Cart>>> apply, Deadline deadline)
    {
        while (true)
        {
            var before = await ReadCartAsync(cart, deadline);
            var change = decide(before);
            if (change.Outcome != ShopOutcome.Done || ReferenceEquals(change.Value, before))
            {
                return change;
            }

            try
            {
                return await apply(grains.GetGrain<ICartGrain>(cart)).WaitAsync(deadline.Remaining, time, deadline.Stop);
            }
            catch (InconsistentStateException inconsistent)
            {
                // The cart has moved, or the write had no answer. So read again.
                deadline.MayHaveHappened |= inconsistent.InnerException is MultiDcOutcomeUnknownException;
            }
            catch (MultiDcRejectedException rejected) when (rejected.Reason == RejectionReason.InvalidArgument && !deadline.MayHaveHappened)
            {
                return new(ShopOutcome.Full, before);
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException)
            {
                throw new ShopUnavailableException(deadline.MayHaveHappened || exception is not MultiDcRejectedException, exception.Message);
            }
        }
    }

    private async Task<Cart> ReadCartAsync(string cart, Deadline deadline)
    {
        try
        {
            return await grains.GetGrain<ICartGrain>(cart).GetAsync().WaitAsync(deadline.Remaining, time, deadline.Stop);
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
        {
            throw new ShopUnavailableException(deadline.MayHaveHappened, exception.Message);
        }
    }

    private async Task<Change<StockItem>> ChangeAsync(string article, Func<StockItem, Change<StockItem>> decide, Deadline deadline)
    {
        var result = await TransactAsync(
            async tx =>
            {
                var before = Parse(await tx.GetStringAsync(StockKey(article)));
                var change = decide(before);
                if (!ReferenceEquals(change.Value, before))
                {
                    tx.Put(StockKey(article), JsonSerializer.Serialize(change.Value));
                }

                return change;
            },
            deadline);
        return result.Outcome is not Rejected refused ? result.Value
            : deadline.MayHaveHappened ? throw new ShopUnavailableException(mayHaveHappened: true, refused.Detail)
            : new(ShopOutcome.Full, StockItem.None);
    }

    // The result is applied, or refused as past a limit. A write that comes late fails if another has changed a key that it has read.
    private async Task<TransactionResult<T>> TransactAsync<T>(Func<MultiDcTransaction, Task<T>> function, Deadline deadline)
    {
        while (true)
        {
            var result = await client.TransactAsync(keyspace, function, deadline.RequireTime(), deadline.Stop);
            switch (result.Outcome)
            {
                case Unknown:
                    deadline.MayHaveHappened = true;
                    break;
                case Rejected { Reason: not RejectionReason.InvalidArgument } rejected:
                    throw new ShopUnavailableException(deadline.MayHaveHappened, rejected.Detail);
                default:
                    return result;
            }
        }
    }

    private async Task<StockItem> ReadAsync(string article, Deadline deadline) =>
        await client.GetAsync(keyspace, StockKey(article), deadline.RequireTime(), deadline.Stop) switch
        {
            ReadServed served => Parse(served.Entry?.ValueText()),
            ReadRejected rejected => throw new ShopUnavailableException(deadline.MayHaveHappened, rejected.Detail),
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    private static StockItem Parse(string? text) => text is null ? StockItem.None : JsonSerializer.Deserialize<StockItem>(text)!;

    [LoggerMessage(7900, LogLevel.Warning, "Cart {Cart} is sold article by article, because one transaction is refused: {Problem}")]
    private static partial void LogSoldOneByOne(ILogger log, string cart, string problem);

    [LoggerMessage(7901, LogLevel.Error, "Cart {Cart} is sold, but its order cannot be stored: {Problem}")]
    private static partial void LogNoOrder(ILogger log, string cart, string problem);

    /// <summary>The remaining time of a request, and whether a part of it may already have happened.</summary>
    private sealed class Deadline(TimeProvider time, TimeSpan patience, CancellationToken stop)
    {
        private readonly long startedAt = time.GetTimestamp();

        public CancellationToken Stop => stop;

        public TimeSpan Remaining => patience - time.GetElapsedTime(startedAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

        public bool MayHaveHappened { get; set; }

        public TimeSpan RequireTime() => Remaining is { Ticks: > 0 } left
            ? left
            : throw new ShopUnavailableException(MayHaveHappened, "the time for this request is over");
    }
}
