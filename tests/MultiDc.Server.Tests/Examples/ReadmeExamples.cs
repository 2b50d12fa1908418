using MultiDc.Client;
using MultiDc.Client.Locks;

namespace MultiDc.Server.Tests.Examples;

/// <summary>What README.md and docs show, word for word: each region is one of its blocks.</summary>
internal sealed class ReadmeExamples(IMultiDcClient carts, MultiDcLocks elections)
{
    public static async Task<string?> HandleAsync(IMultiDcClient client)
    {
        var cancellationToken = CancellationToken.None;
        #region handle
        var shop = client.Keyspace("default");

        await shop.PutAsync("greeting", "hello", cancellationToken);
        string? greeting = await shop.GetStringAsync("greeting");           // null if the key is absent

        await shop.PutValueAsync("cart/42", new Cart("Ada", Items: 2));     // stored as {"owner":"Ada","items":2}
        await shop.UpdateAsync<Cart>("cart/42", cart => cart! with { Items = cart.Items + 1 });
        await foreach (var cart in shop.ScanValuesAsync<Cart>("cart/")) { /* cart.Value, cart.Stored.KeyText() */ }
        #endregion
        return greeting;
    }

    public static async Task<AppliedBatch> BatchAsync(MultiDcKeyspace shop)
    {
        #region batch
        var paid = await shop.BatchAsync(
            conditions: [When.Absent("{order-42}/paid")],
            then: [Do.PutValue("{order-42}/paid", new Cart("Ada", Items: 3)), Do.Add("{order-42}/total", -30)],
            otherwise: [Do.Get("{order-42}/paid")]);
        if (!paid.Succeeded) { /* paid.Results[0].Entry */ }
        #endregion
        return paid;
    }

    public static async Task<long> TimeToLiveAsync(MultiDcKeyspace shop)
    {
        #region time to live
        await shop.PutAsync("session/7", "Ada", new TimeToLive(TimeSpan.FromDays(30)));
        long requests = await shop.AddAsync("requests/ada", 1, new TimeToLive(TimeSpan.FromHours(1)));   // begins again after an hour
        #endregion
        return requests;
    }

    public static async Task<(long Count, long Deleted)> RangeAsync(MultiDcKeyspace shop)
    {
        #region range
        var january = KeyInterval.Between("order/2026-01", "order/2026-02");   // or KeyInterval.OfPrefix("order/")
        await foreach (var order in shop.ScanAsync(january, backwards: true)) { /* the last one first */ }

        long count = await shop.CountAsync(january);                           // does not read the values
        long deleted = await shop.DeleteRangeAsync(january);
        #endregion
        return (count, deleted);
    }

    public static async Task<string?> OutcomesAsync(IMultiDcClient client)
    {
        string? state = null;
        #region outcomes
        switch (await client.CompareAndSetAsync("default", "state", expected: "open", value: "paid"))
        {
            case Applied applied:   /* happened, once, durably */ break;
            case Rejected rejected: /* did not and never will: rejected.Reason */ break;
            case Unknown unknown:   /* may have happened, or may still happen */ break;
        }

        switch (await client.GetAsync("default", "state"))
        {
            case ReadServed { Entry: { } entry }: state = entry.ValueText(); break;   // entry.ModifyRevision identifies its last change
            case ReadServed:                      /* there is no such key */ break;
            case ReadRejected rejected:           /* the read failed: rejected.Reason */ break;
        }
        #endregion
        return state;
    }

    public async Task<LockHolder?> SemaphoreAndElectionAsync()
    {
        var locks = elections.WithoutGuards();
        #region semaphore
        await using var place = await locks.AcquireSemaphoreAsync("exports", places: 3);
        await place.PutAsync("{exports}/last", "42");   // FencingTokenStale, if it has lost this place
        #endregion

        #region election
        var election = elections.Election("default", "billing", ttl: TimeSpan.FromSeconds(10));
        await using var leadership = await election.CampaignAsync("host-7");    // waits until it leads; it has .Lost, .PutAsync, .ResignAsync
        await foreach (var leader in election.ObserveAsync())                   // from anywhere: leader.Holder, leader.Token; null: nobody leads
        #endregion
        {
            return leader;
        }

        return null;
    }

    public async Task<string> WatchAsync(Action told, int until)
    {
        var lastToken = "";
        var events = 0;
        #region watch
        await foreach (var batch in carts.WatchPrefixAsync("default", "cart/", WatchStart.Now))
        {
            foreach (var change in batch.Events) { /* change.KeyText(), change.ValueText(): null when it was removed */ }
            lastToken = batch.Token.ToString();   // a later watch resumes here: WatchStart.After(WatchToken.Parse(lastToken))
        #endregion
            told();
            events += batch.Events.Count;
            if (events >= until)
            {
                break;
            }
        }

        return lastToken;
    }

    private sealed record Cart(string Owner, int Items);
}
