using System.Runtime.CompilerServices;

namespace MultiDc.OrleansProviders.Tests.Queries;

[Trait("Tier", "cluster")]
public sealed class QueryCostTests : QueryTests
{
    private const int Shards = 8;

    [Fact]
    public Task A_query_among_10_000_grains_reads_only_its_results() => RequireRowsAsync(10_000);

    [Fact]
    [Trait("Group", "load")]
    public Task A_query_among_200_000_grains_reads_the_same_rows() => RequireRowsAsync(200_000);

    private async Task RequireRowsAsync(int grains)
    {
        await WriteAsync(Old, "0", "CUSTOMER");
        var stored = (await Keyspace.GetStringAsync("shop/state/{purchase/0}/purchase"))!;
        await Parallel.ForAsync(0, grains, async (number, stop) => await Keyspace.PutAsync(
            $"shop/state/{{purchase/{number}}}/purchase", stored.Replace("CUSTOMER", $"{number / 10}", StringComparison.Ordinal), stop));
        var counts = new Counts();
        var app = Version(silo => silo.AddMultiDcGrainIndex(ByCustomer).Services
            .AddSingleton<IMultiDcClient>(new CountingClient(Store.Client, counts)));
        await KeepUpAsync(app);

        counts.Pages = counts.Rows = 0;
        var found = await KeysOfAsync(app.GetRequiredService<IGrainQueries>().FindAsync(ByCustomer, "500"));
        Assert.Equal(Enumerable.Range(5000, 10).Select(static number => $"{number}"), found);

        // Each shard is asked for its marks and its entries. Each result costs its entry and its state.
        Assert.Equal((2 * Shards, 2 * 10), (counts.Pages, counts.Rows));
    }

    private sealed class Counts
    {
        public int Pages { get; set; }

        public int Rows { get; set; }

        [MethodImpl(MethodImplOptions.Synchronized)]
        public void Add(int pages, int rows)
        {
            Pages += pages;
            Rows += rows;
        }
    }

    private sealed class CountingClient(IMultiDcClient inner, Counts counts) : DelegatingMultiDcClient(inner)
    {
        public override async Task<ShardPage> ScanShardAsync(
            ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            var page = await Inner.ScanShardAsync(request, timeout, cancellationToken);
            counts.Add(1, page.Entries.Count);
            return page;
        }

        public override Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            counts.Add(0, 1);
            return Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
        }

        public override IAsyncEnumerable<KeyValueEntry> ScanRangeAsync(
            string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("A query must not scan all shards without counting.");

        protected override IMultiDcClient Wrap(IMultiDcClient other) => new CountingClient(other, counts);
    }
}
