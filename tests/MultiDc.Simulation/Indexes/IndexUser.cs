using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Queueing;

namespace MultiDc.Simulation.Indexes;

/// <summary>Runs the product's upkeep, audit and queries in one process. No worker key is taken, so all processes work at once.</summary>
internal sealed class IndexUser(IndexWorld world, ClientProcess process, Edition edition)
{
    private readonly KeyspaceShards shards = new(process.Connect(QueueKind.Queries).Keyspace);

    private IndexDefinition Index => edition.Index;

    private IndexQuery Query => field ??= new(Index, shards, process.Clock, state =>
    {
        world.Violations.Report("NoFalseAlarm", $"a query reports that '{state}' has neither its entry nor a mark");
        return Task.CompletedTask;
    });

    public async Task KeepUpAsync()
    {
        while (!world.IsEnding)
        {
            await TryUpkeepAsync(mayBeStale: world.Random.OneIn(2));
            await process.PauseAsync(world.Application.MeanUpkeepPause);
        }
    }

    public async Task KeepAuditingAsync()
    {
        while (!world.IsEnding)
        {
            await TryAuditAsync();
            await process.PauseAsync(TimeSpan.FromSeconds(1));
        }
    }

    public async Task KeepQueryingAsync()
    {
        while (!world.IsEnding)
        {
            await TryQueryAsync();
            await process.PauseAsync(TimeSpan.FromMilliseconds(200));
        }
    }

    public async Task TryUpkeepAsync(bool mayBeStale)
    {
        var result = default(UpkeepResult);
        if (!await world.TryAsync("Upkeep", async () => result = await new IndexUpkeep(Index, shards).RunAsync(mayBeStale, default)))
        {
            shards.Forget();
        }

        if (result.Unreadable is { } problem)
        {
            world.Note("UnreadableStateReported");
            if (!world.MayHaveUnreadableStates || !problem.Contains("cannot be read", StringComparison.Ordinal))
            {
                world.Violations.Report("NoFalseAlarm", $"the upkeep reports an unreadable state: {problem}");
            }
        }
    }

    public Task TryAuditAsync() => world.TryAsync("Audit", async () =>
    {
        if (await new IndexAudit(Index, shards).RunAsync(default) is not { } found)
        {
            return;
        }

        world.Counts.Hit("ObsoleteEntryDeleted", found.Obsolete);
        if (found.Missing > 0)
        {
            world.Violations.Report("NoFalseAlarm", $"the audit reports {found.Missing} missing entries");
        }
    });

    /// <summary>Asks for a random value or range. False if the query has failed.</summary>
    public Task<bool> TryQueryAsync()
    {
        var one = world.Random.Pick(world.Application.Customers);
        if (one is not null && world.Random.OneIn(3))
        {
            var equal = new QueryCheck(world, edition, $"the query for '{one}'", value => value == one, isDescending: false);
            return world.TryAsync("Query", () => FindAsync(QueryRange.Equal(Index.Keys, IndexValue.Of(one)!), equal));
        }

        var from = world.Random.OneIn(2) ? one : null;
        var before = world.Random.OneIn(2) ? world.Random.Pick(world.Application.Customers) : null;
        var isDescending = world.Random.OneIn(2);
        var check = new QueryCheck(
            world, edition, $"the query from '{from ?? "null"}' before '{before ?? "null"}'{(isDescending ? ", descending" : "")}",
            value => string.CompareOrdinal(value, from) >= 0 && (before is null || string.CompareOrdinal(value, before) < 0), isDescending);
        var range = QueryRange.Between(Index.Keys, IndexValue.Of(from), IndexValue.Of(before), isDescending);
        return world.TryAsync("Query", () => FindAsync(range, check));
    }

    private async Task FindAsync(QueryRange range, QueryCheck check)
    {
        var pageSize = world.Random.PickOf(2, int.MaxValue, int.MaxValue);
        var cursor = await ReadPageAsync(range, pageSize, check);
        while (cursor is not null)
        {
            world.Note("ContinuedWithCursor");
            cursor = await ReadPageAsync(range.After(Cursors.ParseEntry(cursor, Index.Keys)), pageSize, check);
        }

        check.End();
        world.Note("QueryEnded");
    }

    // Returns the cursor of the last result if the page is full.
    private async Task<string?> ReadPageAsync(QueryRange range, int size, QueryCheck check)
    {
        var count = 0;
        await foreach (var (read, entry) in Query.FindAsync(range, default))
        {
            check.Add(read.Tag, (Order)read.State!);
            if (++count == size)
            {
                return Cursors.Of(entry);
            }
        }

        return null;
    }
}
