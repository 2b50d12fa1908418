using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Host.Tests.Commands;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Host.Tests.Queries;

/// <summary>An application whose orders are indexed by their text. It runs the silos' own builder, when the test says so.</summary>
internal sealed class IndexedShop(IMultiDcClient client, string name = "shop")
{
    public const string Unreadable = "poison";

    private readonly ApplicationKeys keys = new(name);

    public MultiDcKeyspace Keyspace { get; } = client.Keyspace("default").WithReadLevel(ReadLevel.Linearizable);

    public SkippingTime Time { get; } = new();

    public Task PutStateAsync(GrainId grain, string state = "order", string text = "ada") =>
        Keyspace.PutAsync(keys.State(grain, state), $"1:{text}");

    /// <summary>Writes as a version without indexes does.</summary>
    public async Task PutOrdersAsync(int count)
    {
        foreach (var some in Enumerable.Range(0, count).Chunk(100))
        {
            await Task.WhenAll(some.Select(number => PutStateAsync(GrainId.Create("order", $"{number:D4}"))));
        }
    }

    public Task BuildAsync(string id) => new IndexUpkeep(IndexOf(id), new(Keyspace)).RunAsync(mayBeStale: false, default);

    public async Task BuildShardAsync(string id, int shard)
    {
        var shards = new KeyspaceShards(Keyspace);
        await new IndexBuilder(IndexOf(id), shards, await shards.DescribeAsync(default), shard).BuildAsync(default);
    }

    /// <summary>Changes the marks as a repair does.</summary>
    public async Task RemoveFirstMarkAsync(string id)
    {
        var index = IndexOf(id);
        var mark = await Keyspace.ScanAsync(index.Keys.AllMarks).FirstAsync();
        await Keyspace.WriteAsync(index.Maintain([], [new DeleteOperation(mark.Key)]));
    }

    public Task RunWorkerAsync(string id, CancellationToken stop) =>
        new IndexWorker(IndexOf(id), new(Keyspace), new(Guid.NewGuid(), "eu/one", null), TimeProvider.System, NullLogger.Instance)
        {
            OnMissing = static state => throw new InvalidOperationException($"{state} has no entry"),
        }.RunAsync(stop);

    /// <summary>Writes the key of a worker that does nothing.</summary>
    public Task DeclareAsync(string id, string? problem = null) => Keyspace.PutAsync(
        IndexOf(id).Keys.Worker, StoredValue.OfJson(new WorkerRecord(Guid.Empty, "eu/one", problem)),
        new TimeToLive(TimeSpan.FromHours(1)));

    /// <summary>The index prefix of each tracker in each shard.</summary>
    public async Task<List<string>> ListTrackersAsync()
    {
        var keyspace = await new KeyspaceShards(Keyspace).DescribeAsync(default);
        var pages = await Task.WhenAll(Enumerable.Range(0, keyspace.ShardCount)
            .Select(shard => client.ScanShardAsync(new(keyspace, shard, KeyInterval.OfPrefix(keys.AllIndexes), 1))));
        return [.. pages.SelectMany(static page => page.Trackers).Select(static one => one.Index.IndexPrefix)];
    }

    public Task<(int ExitCode, string Out, string Error)> RunAsync(string line, IMultiDcClient? other = null) =>
        new CommandRun(new()) { OtherClient = other ?? client, Time = Time }.RunAsync(["grains", .. line.Split(' ')]);

    private static string Decode(ReadOnlyMemory<byte> content) =>
        Encoding.UTF8.GetString(content.Span) is not Unreadable and var text ? text : throw new FormatException("not an order");

    private IndexDefinition IndexOf(string id) =>
        new(new(keys, id), new(keys, GrainType.Create("order"), "order", Decode), static state => IndexValue.Of((string)state));
}

/// <summary>Skips the inspector's pauses, and lets a test act during them.</summary>
internal sealed class SkippingTime : TimeProvider
{
    private int seconds;

    /// <summary>Gets the number of the pause, beginning with 1.</summary>
    public Func<int, Task> DuringPause { get; set; } = static _ => Task.CompletedTask;

    public int Pauses => seconds;

    public override long TimestampFrequency => 1;

    public override long GetTimestamp() => seconds;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime == OrleansProviders.Queries.Operations.GrainInspector.PollPeriod)
        {
            _ = Task.Run(() => DuringPause(Interlocked.Increment(ref seconds))).ContinueWith(_ => callback(state), TaskScheduler.Default);
        }

        return System.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
