using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

public sealed class LockGrantTests
{
    [Fact]
    public async Task One_batch_grants_the_lease_and_takes_the_lock()
    {
        var time = new FakeTimeProvider();
        var ring = RingSnapshot.Empty.WithKeyspace(new("default", 1, [A, B, C]));
        var world = new FakeDatacenters
        {
            Ring = _ => Task.FromResult<RingSnapshot?>(ring),
            Write = static (_, request) => Task.FromResult<WriteResult>(
                request.Operation is BatchOperation ? new AppliedBatch(new(8), true, []) : new Applied(new(7))),
        };
        using var router = new ShardRouter(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        var client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
        using var locks = new MultiDcLocks(client, time, static () => 0.5);

        await locks.AcquireAsync("default", "l", TimeSpan.FromSeconds(10));

        var grantsInBatch = world.Writes.Select(static one => NewLease.FindGrant(one.Request.Operation) is not null);
        Assert.Equal([true], grantsInBatch);
    }
}
