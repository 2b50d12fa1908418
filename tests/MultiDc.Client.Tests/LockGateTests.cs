using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

public sealed class LockGateTests
{
    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public async Task A_batch_grants_the_lease_only_if_all_silos_can_apply_it(int protocolOfB, bool isOneWrite)
    {
        var time = new FakeTimeProvider();
        var ring = RingSnapshot.Empty.WithKeyspace(new("default", 1, [A, B, C]))
            .WithMembersOf(A, [new("a1", A, 1) { Protocol = 6 }]).WithMembersOf(B, [new("b1", B, 1) { Protocol = protocolOfB }]);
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
        Assert.Equal(isOneWrite ? [true] : [false, false], grantsInBatch);
    }
}
