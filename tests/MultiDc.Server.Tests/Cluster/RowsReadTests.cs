using System.Text;
using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>What a silo with RocksDB reads for its clients.</summary>
[Trait("Tier", "cluster")]
public sealed class RowsReadTests(RowsReadTests.OneSilo silo, ITestOutputHelper output) : IClassFixture<RowsReadTests.OneSilo>
{
    private const int Keys = 2_000;
    private const int Shards = 8;
    private const string Scanned = "multidc.store.rows.scanned";

    private static readonly TimeSpan Patience = MultiDcTestCluster.Patience;

    private IMultiDcClient Client => silo.Cluster.Client;

    // A small page of hashed keys costs more: each shard reads its first rows, and one after them.
    [Theory]
    [InlineData("default", 1, 3 * Shards)]
    [InlineData("default", 10, 8 * Shards)]
    [InlineData("default", 50, 3 * 50)]
    [InlineData("default", 200, 2 * 200)]
    [InlineData("default", 1000, 1400)]
    [InlineData("ranges", 1, 3)]
    [InlineData("ranges", 50, 52)]
    [InlineData("ranges", 1000, 1010)]
    public async Task A_page_reads_few_more_rows_than_it_returns(string keyspace, int limit, int maxRows)
    {
        var reads = new List<long>();
        for (var after = 0; after + limit < Keys; after += 97)
        {
            reads.Add(await RowsScannedByAsync(async () =>
            {
                var page = await Client.ScanPageAfterAsync(keyspace, default, limit, KeyOf(after), Patience);
                Assert.Equal(Enumerable.Range(after + 1, limit).Select(KeyOf), page.Entries.Select(static entry => entry.Key.ToArray()));
            }));
        }

        output.WriteLine($"{keyspace}, {limit}: {reads.Min()} to {reads.Max()} rows");
        Assert.All(reads, rows => Assert.InRange(rows, limit, maxRows));
    }

    [Theory]
    [InlineData("default", false)]
    [InlineData("default", true)]
    [InlineData("ranges", true)]
    public async Task A_whole_scan_reads_each_row_about_once(string keyspace, bool backwards)
    {
        var rows = await RowsScannedByAsync(
            async () => Assert.Equal(Keys, await Client.ScanRangeAsync(keyspace, KeyInterval.All, backwards, Patience).CountAsync()));
        Assert.InRange(rows, Keys, Keys + (2 * Shards));
    }

    [Fact]
    public async Task A_shard_reads_one_row_more_than_it_is_asked_for_backwards_too()
    {
        var replica = silo.Cluster.Replica(new(new("default", 0), new("dc1")));
        var request = new Grains.ScanRequest(default, null, 5, Patience) { Backwards = true };
        Assert.Equal(6, await RowsScannedByAsync(async () => Assert.Equal(5, (await replica.ScanAsync(request)).Entries.Count)));
    }

    [Fact]
    public async Task After_a_restart_the_rows_of_gets_and_puts_are_read_before_the_pump_needs_them()
    {
        const int each = 20;
        var value = new byte[5_000];
        new Random(1).NextBytes(value);
        await silo.Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor("cold", 1, default));
        await silo.FillAsync("cold", 4 * each, value);
        await silo.Cluster.Silos[0].StopAsync();
        await silo.Cluster.RestartAsync("dc1");
        await silo.Cluster.WaitUntilAllRunAsync();

        Func<byte[], Task>[] requests =
        [
            async key => AssertValue(await Client.GetAsync("cold", key, Patience)),
            async key => AssertValue(await Client.GetAsync("cold", key, ReadLevel.Local, Patience)),
            async key => Assert.IsType<Applied>(await Client.PutAsync("cold", key, value, Patience)),
        ];
        foreach (var (i, request) in requests.Index())
        {
            var (ahead, awaited) = (silo.SumOf("ahead"), silo.SumOf("awaited"));
            for (var key = i * each; key < (i + 1) * each; key++)
            {
                await request(KeyOf(key));
            }

            // The silo also reads rows of its own shards.
            Assert.InRange(silo.SumOf("ahead") - ahead, each - 1, long.MaxValue);
            Assert.InRange(silo.SumOf("awaited") - awaited, 0, each / 2);
        }

        void AssertValue(ReadResult read) => Assert.Equal(value, Assert.IsType<ReadServed>(read).Entry!.Value.ToArray());
    }

    // The least of several tries, because the silo scans its own shards now and then, and a request may be repeated.
    private async Task<long> RowsScannedByAsync(Func<Task> scan)
    {
        var least = long.MaxValue;
        for (var i = 0; i < 3; i++)
        {
            var before = silo.SumOf(Scanned);
            await scan();
            least = Math.Min(least, silo.SumOf(Scanned) - before);
        }

        return least;
    }

    private static byte[] KeyOf(int number) => Encoding.UTF8.GetBytes($"key{number:0000}");

    public sealed class OneSilo : IAsyncLifetime
    {
        private readonly TemporaryFolder folder = new();
        private readonly TestMeterFactory meters = new();
        private MeterReadings readings = null!;

        public MultiDcTestCluster Cluster { get; private set; } = null!;

        /// <summary>The sum of a counter of the store, or of those of its measurements whose tag has this value.</summary>
        public long SumOf(string name) =>
            (long)readings.All.Where(one => (one.Tags is [{ Value: string tag }] ? tag : one.Name) == name).Sum(static one => one.Value);

        public async Task InitializeAsync()
        {
            readings = new(meters);
            Cluster = await MultiDcTestCluster.StartAsync(new()
            {
                Datacenters = ["dc1"],
                ShardCount = Shards,
                OpenStore = async _ =>
                    await RocksDbReplicaStore.OpenAsync(new() { Folder = folder.Path, ClusterId = "multidc" }, meters: meters),
            });
            await Cluster.CreateKeyspaceAsync(KeyspaceDescriptor.OfRanges("ranges", [KeyOf(500), KeyOf(1_000), KeyOf(1_500)]));
            await FillAsync("default", Keys, new byte[20]);
            await FillAsync("ranges", Keys, new byte[20]);
        }

        public Task FillAsync(string keyspace, int keys, byte[] value) => Parallel.ForAsync(
            0, keys, new ParallelOptions { MaxDegreeOfParallelism = 64 },
            async (key, stop) => Assert.IsType<Applied>(await Cluster.Client.PutAsync(keyspace, KeyOf(key), value, Patience, stop)));

        public async Task DisposeAsync()
        {
            await Cluster.DisposeAsync();
            readings.Dispose();
            meters.Dispose();
            folder.Dispose();
        }
    }
}
