using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Expiring;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Puts with a time to live.</summary>
public sealed class TimeToLiveTests : IDisposable
{
    private static readonly TimeToLive Hour = new(TimeSpan.FromHours(1));
    private readonly MemoryWorld memory = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private readonly RingSnapshot ring = RingSnapshot.Empty.WithKeyspace(new("default", 4, [A, B, C]));

    public TimeToLiveTests()
    {
        memory.World.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(memory.World, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(memory.World, new(memory.World, time, NullLogger<RingCache>.Instance), router, new(), time, static () =>
            0.5);
    }

    private LeaseId[] Leases => [.. memory.Written.OfType<PutOperation>().Select(static put => put.Lease)];

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task A_put_of_which_nobody_knows_is_told_so_and_bound_all_the_same()
    {
        memory.Refuse = static operation => operation is PutOperation ? new Unknown("who knows") : null;
        var (result, _) = await time.DriveAsync(() => client.PutAsync("default", "k", "v", Hour, TimeSpan.FromSeconds(3)));
        Assert.IsType<Unknown>(result);
        Assert.All(Leases, static lease => Assert.False(lease.IsNone));
    }

    [Fact]
    public async Task A_time_to_live_has_limits_and_nothing_beyond_them_is_sent()
    {
        foreach (var wrong in (TimeSpan[])[TimeSpan.Zero, TimeSpan.FromMilliseconds(999), TimeSpan.FromDays(366.1),
            TimeSpan.FromSeconds(-1), TimeSpan.MaxValue])
        {
            Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(await PutAsync("k", new(wrong))).Reason);
        }

        Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(await PutAsync("", Hour)).Reason);
        Assert.Empty(memory.Written);
        Assert.IsType<Applied>(await PutAsync("k", new(TimeToLive.MaxLength)));
        Assert.IsType<Applied>(await PutAsync("k", new(TimeToLive.MinLength)));
        Assert.All(memory.Written, static written => Assert.True(KeyExpiry.IsUsedBy(written)));
    }

    [Fact]
    public async Task Values_of_types_may_have_one_too()
    {
        await client.Keyspace("default").WithGuard(new("g", 3)).PutValueAsync("k", 5, Hour);
        var put = Assert.Single(memory.Written.OfType<PutOperation>());
        Assert.Equal((false, new Guard("g", 3)), (put.Lease.IsNone, put.Guard));
        Assert.Equal("5", memory["k"]);
    }

    private Task<WriteResult> PutAsync(string key, TimeToLive timeToLive) => client.PutAsync("default", key, "v", timeToLive);
}
