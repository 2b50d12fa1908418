using System.Text;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>A backup of streams is of one moment, or its restore warns.</summary>
public sealed class StreamPointTests
{
    private const string Warning = "Consumers can skip events";

    private static readonly string State = KeyInShard(0, "shop/state/");
    private static readonly string Cursor = KeyInShard(1, "shop/streams/heads/");

    private readonly ChainBench bench = new();

    [Fact]
    public async Task No_point_has_a_cursor_without_the_consumers_earlier_write()
    {
        using var system = new InMemoryMultiDc(shardCount: 2, transactions: true);
        var client = new ConsumingClient(system.Client);
        await using (var writer = bench.Start(client))
        {
            await writer.CatchUpAsync();
            await writer.CatchUpAsync();
            Assert.Equal(1, client.Cuts);

            client.IsConsuming = true;
            await ChainBench.UntilAsync("more points", () => bench.Count("-point") > 5);
        }

        foreach (var point in await ListPointsAsync())
        {
            var (_, _, keys) = await ChainBench.FetchAsync(bench.Bucket, point);
            Assert.Equal(keys.GetValueOrDefault(State), keys.GetValueOrDefault(Cursor));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_successor_knows_of_sleeping_streams_and_a_fetched_point_says_whether_it_is_staggered(bool hasStreams)
    {
        using var system = new InMemoryMultiDc(shardCount: 2, transactions: true);
        await system.Client.Keyspace("default").PutAsync(Cursor, hasStreams ? "1:{}" : "an application's own value");
        for (var writers = 0; writers < 2; writers++)
        {
            await using var writer = bench.Start(new ConsumingClient(system.Client));
            await writer.CatchUpAsync();
        }

        var (backup, _, _) = await ChainBench.FetchAsync(bench.Bucket, (await ListPointsAsync())[^1]);
        Assert.Equal(!hasStreams, backup.IsStaggered);
    }

    [Theory]
    [InlineData(2, false, "busy", true)]
    [InlineData(2, false, "quiet", false)]
    [InlineData(2, false, "without streams", false)]
    [InlineData(1, false, "busy", false)]
    [InlineData(2, true, "busy", false)]
    [InlineData(2, true, "staggered", true)]
    [InlineData(2, true, "salvaged", true)]
    public async Task A_restore_warns_of_streams_whose_shards_are_not_of_one_moment(int shards, bool transactions, string kind, bool warns)
    {
        using var system = new InMemoryMultiDc(shardCount: shards, transactions: transactions);
        using var backups = new TestBackups(system.Client);
        await system.Client.Keyspace("default").PutAsync(kind == "without streams" ? State : Cursor, "1:{}");
        await backups.CreateAsync();
        var quiet = backups.Newest;
        var manifest = quiet with
        {
            Id = $"{quiet.Id}-2",
            IsExact = kind == "quiet",
            From = kind == "salvaged" ? DateTimeOffset.UnixEpoch : quiet.From,
            Keyspaces = [quiet.Keyspaces[0] with { IsStaggered = kind == "staggered" }],
        };
        using (backups.Folder.Open())
        {
            manifest.Write(backups.Folder);
        }

        await backups.RestoreAsync(new() { BackupId = manifest.Id, Keyspaces = ["default"], Overwrite = true });

        Assert.Equal(warns, backups.Notices.Contains(Warning, StringComparison.Ordinal));
    }

    private static string KeyInShard(int shard, string prefix) => Enumerable.Range(0, 100).Select(number => $"{prefix}{{{number}}}/1")
        .First(key => new KeyspaceDescriptor("default", 2, []).ShardOf(Encoding.UTF8.GetBytes(key)).Number == shard);

    private async Task<ChosenPoint[]> ListPointsAsync()
    {
        var chain = Assert.Single(await bench.Bucket.ListLogsAsync("default", default));
        return [.. chain.Points.Select(point => new ChosenPoint(chain, point))];
    }

    /// <summary>Lets a consumer handle an event between the backup's reads of any two shards, and before each cut.</summary>
    private sealed class ConsumingClient(IMultiDcClient inner) : DelegatingMultiDcClient(inner)
    {
        private Task lastRead = Task.CompletedTask;
        private int events;

        public bool IsConsuming { get; set; }

        public int Cuts { get; private set; }

        public override Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            var read = ReadAsync(lastRead);
            lastRead = read;
            return read;

            async Task<ReadResult> ReadAsync(Task previous)
            {
                await previous;
                await ConsumeAsync();
                return await Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
            }
        }

        public override async Task<KeyspaceCut> FindCutAsync(
            IEnumerable<string> keyspaces, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        {
            Cuts++;
            await ConsumeAsync();
            return await Inner.FindCutAsync(keyspaces, timeout, cancellationToken);
        }

        // Shards in memory cannot report transactions, and these tests make none.
        public override IAsyncEnumerable<WatchBatch> WatchAsync(
            string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, CancellationToken cancellationToken) =>
            Inner.WatchAsync(keyspace, filter with { TellsTransactions = false }, start, timeout, cancellationToken);

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => inner;

        private async Task ConsumeAsync()
        {
            if (IsConsuming)
            {
                var value = $$"""1:{"events":{{++events}}}""";
                await Inner.Keyspace("default").PutAsync(State, value);
                await Inner.Keyspace("default").PutAsync(Cursor, value);
            }
        }
    }
}
