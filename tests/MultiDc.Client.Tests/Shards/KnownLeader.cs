using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Tools;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

/// <summary>A router in datacenter A that has an open session, and knows that C leads.</summary>
internal sealed class KnownLeader : IDisposable
{
    public static readonly ShardId Shard = new("default", 0);

    private static readonly byte[] Key = [1];

    private readonly ShardRouterMetrics metrics;

    private KnownLeader()
    {
        metrics = new(Meters);
        Router = new(
            World, new() { MinConcurrentRequestsPerShard = 256 }, Time, static () => 0.5, NullLogger<ShardRouter>.Instance, metrics);
    }

    public ShardRouter Router { get; }

    public TestMeterFactory Meters { get; } = new();

    public FakeDatacenters World { get; } = new();

    public CountingTime Time { get; } = new();

    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(5);

    public static async Task<KnownLeader> CreateAsync(int distanceMilliseconds = 0)
    {
        var known = new KnownLeader();
        known.World.Write = static (at, _) =>
            Task.FromResult<WriteResult>(at == C ? new Applied(new(1)) : new Rejected(RejectionReason.NotLeader, "", C));
        Assert.IsType<Applied>(await known.PutAsync());
        known.World.Writes.Clear();
        known.World.Distances[C] = TimeSpan.FromMilliseconds(distanceMilliseconds);
        return known;
    }

    public Task<ReadResult> GetAsync(bool hasPriority = false, CancellationToken cancellationToken = default) =>
        Router.ReadAsync(Shard, World.Places, Key, Timeout, hasPriority, cancellationToken);

    public Task<WriteResult> PutAsync(bool hasFollowerCommits = false) => Router.WriteAsync(
        Shard, World.Places, new PutOperation(Key, Key), Timeout, hasPriority: false, CancellationToken.None, hasFollowerCommits);

    public void Dispose()
    {
        Router.Dispose();
        metrics.Dispose();
        Meters.Dispose();
    }

    internal sealed class CountingTime : FakeTimeProvider
    {
        private int timers;

        public int Timers => Volatile.Read(ref timers);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Interlocked.Increment(ref timers);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
