using System.Runtime.CompilerServices;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Runtime;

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

    [Fact]
    public async Task Queries_read_a_marked_state_once_until_it_is_written_again()
    {
        var counts = new Counts();
        var app = Counting(counts);
        var queries = app.GetRequiredService<IGrainQueries>();
        await KeepUpAsync(app);
        await queries.WaitForIndexAsync(ByCustomer);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(at => WriteAsync(Old, $"{at}", "ada")));

        counts.Gets = 0;
        var found = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => KeysOfAsync(queries.FindAsync(ByCustomer, "bob"))));
        Assert.All(found, Assert.Empty);
        Assert.Equal(200, counts.Gets);

        await WriteAsync(Old, "7", "bob");
        Assert.Equal(["7"], await KeysOfAsync(queries.FindAsync(ByCustomer, "bob")));
        Assert.Equal(200 + 2, counts.Gets);
    }

    [Fact]
    public async Task A_repair_of_thousands_of_marks_takes_a_few_round_trips()
    {
        await KeepUpAsync(New);
        await WriteAsync(Old, "0", "ada");
        var stored = (await Keyspace.GetStringAsync("shop/state/{purchase/0}/purchase"))!;
        await Task.WhenAll(Enumerable.Range(1, 2500).Select(at => Keyspace.PutAsync($"shop/state/{{purchase/{at}}}/purchase", stored)));

        var distant = new DistantClient(Store.Client);
        var shards = new KeyspaceShards(LinearizableOf(distant));
        await shards.DescribeAsync(default);
        var upkeep = new IndexUpkeep(IndexOf(New).Definition, shards);
        var trips = await distant.CountRoundTripsAsync(() => upkeep.RunAsync(mayBeStale: false, default));

        // A look for work, the marks, the first states, the other states, and the repairs.
        Assert.Equal(5, trips);
        Assert.Equal(0, await CountAsync("m"));
    }

    [Fact]
    public async Task Scans_builds_and_audits_do_not_transfer_the_other_states_of_a_grain()
    {
        foreach (var key in Enumerable.Range(0, 20).Select(static at => $"{at}"))
        {
            await WriteAsync(Old, key, "ada");
            await Old.Storage().SetAsync(Id(key), new string('x', 100_000), "basket");
        }

        var counts = new Counts();
        var app = Counting(counts);
        await KeepUpAsync(app);
        Assert.Equal(new(Missing: 0, Obsolete: 0), await AuditAsync(app));
        Assert.InRange(counts.Bytes, 1, 99_999);

        // The client that counts would transfer the values of a scan of keys.
        var keys = IndexOf(New).Definition.States;
        var reader = new StateReader(LinearizableOf(new CountingClient(Store.Client, counts)), keys, select: null);
        counts.Gets = 0;
        var scans = new StateScans(Store.Client, "default", keys.Application);
        Assert.Equal(20, await scans.ScanPagedAsync(keys, reader, null, default).CountAsync());
        Assert.Equal(20, counts.Gets);
    }

    private static MultiDcKeyspace LinearizableOf(IMultiDcClient client) =>
        client.Keyspace("default").WithReadLevel(ReadLevel.Linearizable);

    private IServiceProvider Counting(Counts counts) => Version(silo => silo.AddMultiDcGrainIndex(ByCustomer).Services
        .AddSingleton<IMultiDcClient>(new CountingClient(Store.Client, counts)));

    private async Task RequireRowsAsync(int grains)
    {
        await WriteAsync(Old, "0", "CUSTOMER");
        var stored = (await Keyspace.GetStringAsync("shop/state/{purchase/0}/purchase"))!;
        await Parallel.ForAsync(0, grains, async (number, stop) => await Keyspace.PutAsync(
            $"shop/state/{{purchase/{number}}}/purchase", stored.Replace("CUSTOMER", $"{number / 10}", StringComparison.Ordinal), stop));
        var counts = new Counts();
        var app = Counting(counts);
        await KeepUpAsync(app);
        await app.GetRequiredService<IGrainQueries>().WaitForIndexAsync(ByCustomer);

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

        public int Gets { get; set; }

        /// <summary>Of the values in pages.</summary>
        public int Bytes { get; private set; }

        [MethodImpl(MethodImplOptions.Synchronized)]
        public void Add(int pages, int rows, int bytes)
        {
            Gets += 1 - pages;
            Bytes += bytes;
            Pages += pages;
            Rows += rows;
        }
    }

    /// <summary>Answers requests in rounds, as a distant MultiDc would.</summary>
    private sealed class DistantClient(IMultiDcClient inner, DistantClient? root = null) : DelegatingMultiDcClient(inner)
    {
        private readonly List<Func<Task>> waiting = [];

        // Each round answers all requests that are under way. Without a context, their callers continue at once, on this thread.
        public Task<int> CountRoundTripsAsync(Func<Task> begin) => Task.Run(async () =>
        {
            var work = begin();
            var trips = 0;
            for (; waiting.Count > 0; trips++)
            {
                var answers = waiting.ToArray();
                waiting.Clear();
                foreach (var answer in answers)
                {
                    await answer();
                }
            }

            await work.WaitAsync(TimeSpan.FromMinutes(1));
            return trips;
        });

        public override Task<ShardPage> ScanShardAsync(ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken) =>
            HoldAsync(() => Inner.ScanShardAsync(request, timeout, cancellationToken));

        public override Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken) =>
            HoldAsync(() => Inner.GetAsync(keyspace, key, level, timeout, cancellationToken));

        public override Task<WriteResult> WriteAsync(
            string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) =>
            HoldAsync(() => Inner.WriteAsync(keyspace, operation, timeout, cancellationToken));

        protected override IMultiDcClient Wrap(IMultiDcClient other) => new DistantClient(other, root ?? this);

        private Task<T> HoldAsync<T>(Func<Task<T>> send)
        {
            var reply = new TaskCompletionSource<T>();
            (root ?? this).waiting.Add(async () => reply.SetResult(await send()));
            return reply.Task;
        }
    }

    private sealed class CountingClient(IMultiDcClient inner, Counts counts) : DelegatingMultiDcClient(inner)
    {
        public override async Task<ShardPage> ScanShardAsync(
            ShardPageRequest request, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            var page = await Inner.ScanShardAsync(request, timeout, cancellationToken);
            counts.Add(1, page.Entries.Count, page.Entries.Sum(static entry => entry.Value.Length));
            return page;
        }

        public override Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            counts.Add(0, 1, 0);
            return Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
        }

        public override IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
            string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("A query must not scan all shards without counting.");

        protected override IMultiDcClient Wrap(IMultiDcClient other) => new CountingClient(other, counts);
    }
}
