using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Serving;

namespace MultiDc.Server.Tests.Serving;

/// <summary>
/// A real router, and the real rules for replies to bundles, on a fake clock. Replicas answer as the test says. A write's revision is the
/// number in its key.
/// </summary>
internal sealed class BundleWorld : IDatacenterLinks, IDisposable
{
    public const int Shards = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly ShardRouterMetrics metrics = new(null);
    private readonly MeterReadings calls;
    private readonly BundleReplies replies;
    private readonly ShardRouter router;
    private long sessions;

    public BundleWorld()
    {
        replies = new(Time, null);
        router = new(this, new(), Time, static () => 0.5, NullLogger<ShardRouter>.Instance, metrics)
        {
            WriteHere = (_, write) => WriteHere?.Invoke(write),
        };
        calls = new(metrics.Calls);
    }

    public FakeTimeProvider Time { get; } = new();

    public DatacenterId Local => Datacenters[0];

    public IReadOnlyList<DatacenterId> Datacenters { get; } = [new("a"), new("b"), new("c")];

    /// <summary>The number of datacenters that lead shards.</summary>
    public int Leading { get; set; } = 1;

    public bool TakesBundles { get; set; } = true;

    /// <summary>Answers an attempt without a call, unless it returns null.</summary>
    public Func<WriteRequest, Task<WriteResult>?>? WriteHere { get; set; }

    /// <summary>The metric.</summary>
    public long Calls => (long)calls.Sum;

    /// <summary>The leader of a shard answers when this task has ended, and fails with it.</summary>
    public ConcurrentDictionary<int, Task> Stopped { get; } = new();

    /// <summary>Replaces the result of a write at any replica, unless it returns null. It learns whether a bundle has brought it.</summary>
    public Func<ShardId, bool, WriteResult?> Override { get; set; } = static (_, _) => null;

    /// <summary>Replaces the reply to a bundle.</summary>
    public Task<BundleReply>? BundleFault { get; set; }

    public int ValueBytes { get; set; }

    public ConcurrentQueue<(int Shard, WriteRequest Request)> Writes { get; } = new();

    public ConcurrentQueue<BundleReply> Replies { get; } = new();

    /// <summary>Has a count for each bundle that has arrived. By then its grace has begun.</summary>
    public SemaphoreSlim Arrived { get; } = new(0);

    public Task<WriteResult> PutAsync(int number) => router.WriteAsync(
        ShardOf(number), [.. Datacenters], new PutOperation(BitConverter.GetBytes(number), ReadOnlyMemory<byte>.Empty), Patience);

    public Task<ReadResult> GetAsync(int number) =>
        router.ReadAsync(ShardOf(number), [.. Datacenters], BitConverter.GetBytes(number), Patience);

    /// <summary>Lets the router find all leaders.</summary>
    public async Task LearnAsync()
    {
        for (var shard = 0; shard < Shards; shard++)
        {
            Assert.IsType<Applied>(await PutAsync(shard));
        }

        Writes.Clear();
        calls.Clear();
    }

    /// <summary>
    /// Lets requests wait behind one call to each datacenter that leads, and then answers these calls. They go to the first shards, and are
    /// not counted.
    /// </summary>
    public Task<T>[] Together<T>(Func<int, Task<T>> ask, int count = 256)
    {
        var held = new TaskCompletionSource();
        for (var shard = 0; shard < Leading; shard++)
        {
            Stopped[shard] = held.Task;
            _ = ask(shard);
        }

        Writes.Clear();
        calls.Clear();
        var waiting = Enumerable.Range(0, count).Select(ask).ToArray();
        held.SetResult();
        return waiting;
    }

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = new Link(this, datacenter);
        return true;
    }

    public void Dispose()
    {
        router.Dispose();
        calls.Dispose();
        metrics.Dispose();
        replies.Dispose();
        Arrived.Dispose();
    }

    private static ShardId ShardOf(int number) => new("orders", number % Shards);

    private DatacenterId LeaderOf(ShardId shard) => Datacenters[shard.Number % Leading];

    private IReplicaGrain ReplicaOf(string key, bool isBundled)
    {
        Assert.True(ReplicaAddress.TryParse(key, out var address));
        var replica = DispatchProxy.Create<IReplicaGrain, Replica>();
        ((Replica)replica).Answer = request => request switch
        {
            OpenSessionRequest => Task.FromResult(
                new OpenSessionReply(new((ulong)Interlocked.Increment(ref sessions)), new Applied(default))),
            WriteRequest write => WriteAsync(write),
            WriteManyRequest many => Map(Task.WhenAll(many.Writes.Select(WriteAsync)), static results => new WriteManyReply(results)),
            Grains.ReadRequest read => ReadAsync(read),
            ReadManyRequest many => Map(Task.WhenAll(many.Reads.Select(ReadAsync)), static results => new ReadManyReply(results)),
            _ => throw new NotSupportedException(),
        };
        return replica;

        async Task<WriteResult> WriteAsync(WriteRequest write)
        {
            if (Override(address.Shard, isBundled) is { } result)
            {
                return result;
            }

            if (LeaderOf(address.Shard) != address.Datacenter)
            {
                return new Rejected(RejectionReason.NotLeader, "another leads", LeaderOf(address.Shard));
            }

            Writes.Enqueue((address.Shard.Number, write));
            await Stopped.GetValueOrDefault(address.Shard.Number, Task.CompletedTask).ConfigureAwait(false);
            return new Applied(new((ulong)BitConverter.ToInt32(((PutOperation)write.Operation).Key.Span)));
        }

        async Task<ReadResult> ReadAsync(Grains.ReadRequest read)
        {
            await Stopped.GetValueOrDefault(address.Shard.Number, Task.CompletedTask).ConfigureAwait(false);
            return new ReadServed(new(read.Key, new byte[ValueBytes], default, default, 1));
        }

        static async Task<TReply> Map<T, TReply>(Task<T> task, Func<T, TReply> map) => map(await task.ConfigureAwait(false));
    }

#pragma warning disable CA1852 // DispatchProxy derives from it.
    internal class Replica : DispatchProxy
#pragma warning restore CA1852
    {
        public Func<object?, Task> Answer { get; set; } = null!;

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => Answer(args?.FirstOrDefault());
    }

    private sealed class Link(BundleWorld world, DatacenterId datacenter) : IDatacenterLink, IBundleGrain
    {
        public DatacenterId Datacenter => datacenter;

        public SystemDescription System => new("test", [], []) { TakesBundles = world.TakesBundles };

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            grain = this as TGrain ?? (TGrain)world.ReplicaOf(key, isBundled: false);
            return true;
        }

        public async Task<BundleReply> SendAsync(Bundle bundle)
        {
            var answers = new BundleAnswers(bundle.Parts.Length);
            foreach (var (i, part) in bundle.Parts.Index())
            {
                object request = part.Writes is { } writes ? new WriteManyRequest(writes) : new ReadManyRequest(part.Reads!);
                _ = answers.AddAsync(i, DirectCall.AskAsync(world.ReplicaOf(part.Replica, isBundled: true), request));
            }

            await answers.Some;
            var replying = world.BundleFault ?? world.replies.ReplyAsync(answers);
            world.Arrived.Release();
            var reply = await replying;
            world.Replies.Enqueue(reply);
            return reply;
        }

        public Task<BundleReply> CollectAsync(Guid rest) => world.BundleFault ?? world.replies.CollectAsync(rest);
    }
}
