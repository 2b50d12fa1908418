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
        await client.PutValueAsync("default", "k", 5, Hour, new("g", 3));
        var put = Assert.Single(memory.Written.OfType<PutOperation>());
        Assert.Equal((false, new Guard("g", 3)), (put.Lease.IsNone, put.Guard));
        Assert.Equal("5", memory["k"]);
    }

    [Fact]
    public async Task A_value_that_is_exchanged_may_keep_one()
    {
        Assert.IsType<Applied>(await client.CompareAndSetValueAsync("default", "k", null, 5, Hour, new("g", 3)));
        var written = memory.Written.OfType<BatchOperation>().Single();
        Assert.Equal((false, new Guard("g", 3)), (Assert.IsType<PutOperation>(Assert.Single(written.Then)).Lease.IsNone, written.Guard));
        var five = (await client.GetValueAsync<int>("default", "k")).Entry!;
        Assert.False(five.Stored.Lease.IsNone);
        Assert.IsType<Applied>(await client.CompareAndSetValueAsync("default", "k", five, 6, Hour));

        var late = Assert.IsType<Rejected>(await client.CompareAndSetValueAsync("default", "k", five, 7, Hour));
        Assert.Equal(RejectionReason.PreconditionFailed, late.Reason);
        Assert.NotNull(late.Revision);
        var six = (await client.GetValueAsync<int>("default", "k")).Entry!;
        Assert.Equal((6, false), (six.Value, six.Stored.Lease.IsNone));

        await client.CompareAndSetValueAsync("default", "k", six, 7, guard: new("g", 3));
        Assert.Equal(new Guard("g", 3), memory.Written[^1].Guard);
        Assert.True((await client.GetValueAsync<int>("default", "k")).Entry!.Stored.Lease.IsNone);
    }

    private Task<WriteResult> PutAsync(string key, TimeToLive timeToLive) => client.PutAsync("default", key, "v", timeToLive);
}
