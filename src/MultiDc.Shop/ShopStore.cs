using System.Text.Json;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using Orleans.Storage;

namespace MultiDc.Shop;

/// <summary>
/// The shop's data in MultiDc, with a grain for each cart, and the key <c>stock/ARTICLE</c> for each article. Each change reads a value,
/// decides, and writes the new value unless another was faster. If the outcome is unknown, the shop looks for the change in the value, and
/// repeats it if it is missing.
/// </summary>
/// <exception cref="ShopUnavailableException">No majority of datacenters answered in time.</exception>
internal sealed class ShopStore(IMultiDcClient client, IGrainFactory grains, IOptions<ShopOptions> options, TimeProvider time)
{
    private readonly string keyspace = options.Value.Keyspace;

    public Task<Change<StockItem>> DeliverAsync(string article, string requestId, int count, CancellationToken stop) =>
        ChangeAsync(StockKey(article), StockItem.None, item => item.WithDelivery(requestId, count), NewDeadline(stop));

    public Task<StockItem> GetStockAsync(string article, CancellationToken stop) => ReadAsync(StockKey(article), StockItem.None, NewDeadline(stop));

    /// <summary>Changes the cart first, so that all its lines can be found. Then it changes the article, which decides.</summary>
    public async Task<Change<StockItem>> AddToCartAsync(string cart, string article, string requestId, int count, CancellationToken stop)
    {
        var deadline = NewDeadline(stop);
        var (named, _) = await ChangeCartAsync(cart, all => all.With(article), grain => grain.AddAsync(article), deadline);

        // A cart that is checked out cannot change. But a repeated request that was in time gets the same answer again.
        return await ChangeAsync(
            StockKey(article),
            StockItem.None,
            item => named == ShopOutcome.Done || item.LineOf(cart).Requests.ContainsKey(requestId) ? item.WithLine(cart, requestId, count) : new(named, item),
            deadline);
    }

    public async Task<CartView> GetCartAsync(string cart, CancellationToken stop)
    {
        var deadline = NewDeadline(stop);
        var (articles, checkedOut) = await ReadCartAsync(cart, deadline);
        var lines = await Task.WhenAll(articles.Select(async article => (article, (await ReadAsync(StockKey(article), StockItem.None, deadline)).LineOf(cart).Count)));
        return View(cart, checkedOut, lines);
    }

    /// <summary>
    /// Closes the cart first, so that no more articles can be added, and then sells each article. After the first step the checkout cannot
    /// be undone. A repeated request completes it.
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
        var sold = await Task.WhenAll(closed.Articles.Select(async article =>
            (Article: article, Change: await ChangeAsync(StockKey(article), StockItem.None, item => item.WithCheckedOut(cart), deadline))));
        return (ShopOutcome.Done, View(cart, true, sold.Select(line => (line.Article, line.Change.Value.LineOf(cart).Count))));
    }

    private static string StockKey(string article) => $"stock/{article}";

    private static CartView View(string cart, bool checkedOut, IEnumerable<(string Article, long Count)> lines) =>
        new(cart, checkedOut, lines.Where(static line => line.Count > 0).OrderBy(static line => line.Article, StringComparer.Ordinal).ToDictionary(static line => line.Article, static line => line.Count));

    private Deadline NewDeadline(CancellationToken stop) => new(time, options.Value.Patience, stop);

    // It reads first. So a request that finds no majority has not begun to write, and can say that nothing happened.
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
                // Another shop was faster, or the write had no answer. So read again.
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

    private async Task<Change<T>> ChangeAsync<T>(string key, T none, Func<T, Change<T>> decide, Deadline deadline)
        where T : class
    {
        while (true)
        {
            var text = await ReadTextAsync(key, deadline);
            var before = Parse(text, none);
            var change = decide(before);
            if (change.Outcome != ShopOutcome.Done || ReferenceEquals(change.Value, before))
            {
                return change;
            }

            switch (await client.CompareAndSetAsync(keyspace, key, text, JsonSerializer.Serialize(change.Value), deadline.Remaining, deadline.Stop))
            {
                case Applied:
                    return change;
                case Rejected { Reason: RejectionReason.PreconditionFailed }:
                    // The value has changed meanwhile, perhaps by an earlier attempt of this request. So read it again.
                    break;
                case Rejected { Reason: RejectionReason.InvalidArgument } when !deadline.MayHaveHappened:
                    return new(ShopOutcome.Full, before);
                case Rejected rejected:
                    throw new ShopUnavailableException(deadline.MayHaveHappened, rejected.Detail);
                case Unknown:
                    deadline.MayHaveHappened = true;
                    break;
            }
        }
    }

    private async Task<T> ReadAsync<T>(string key, T none, Deadline deadline) => Parse(await ReadTextAsync(key, deadline), none);

    private async Task<string?> ReadTextAsync(string key, Deadline deadline) =>
        deadline.Remaining == TimeSpan.Zero ? throw new ShopUnavailableException(deadline.MayHaveHappened, "the time for this request is over")
        : await client.GetAsync(keyspace, key, deadline.Remaining, deadline.Stop) switch
        {
            ReadServed served => served.Entry?.ValueText(),
            ReadRejected rejected => throw new ShopUnavailableException(deadline.MayHaveHappened, rejected.Detail),
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    private static T Parse<T>(string? text, T none) => text is null ? none : JsonSerializer.Deserialize<T>(text)!;

    /// <summary>The remaining time of a request, and whether a part of it may already have happened.</summary>
    private sealed class Deadline(TimeProvider time, TimeSpan patience, CancellationToken stop)
    {
        private readonly long startedAt = time.GetTimestamp();

        public CancellationToken Stop => stop;

        public TimeSpan Remaining => patience - time.GetElapsedTime(startedAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

        public bool MayHaveHappened { get; set; }
    }
}
