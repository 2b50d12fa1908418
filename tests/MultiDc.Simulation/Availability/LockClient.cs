using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Server.StateMachine;

namespace MultiDc.Simulation.Availability;

/// <summary>The few calls of <see cref="IMultiDcClient"/> that a lock needs, sent through a router with priority.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
internal class LockClient : DispatchProxy
{
    private AvailabilityWorld world = null!;
    private ShardRouter router = null!;

    public static IMultiDcClient Over(ShardRouter router, AvailabilityWorld world)
    {
        var client = Create<IMultiDcClient, LockClient>();
        ((LockClient)client).world = world;
        ((LockClient)client).router = router;
        return client;
    }

    protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        var data = world.Data;
        var timeout = args!.OfType<TimeSpan>().FirstOrDefault(Application.Timeout);
        return (targetMethod!.Name, args) switch
        {
            (nameof(IMultiDcClient.GetRingAsync), _) => Task.FromResult<RingSnapshot?>(null),
            (nameof(IMultiDcClient.GetAsync), [_, ReadOnlyMemory<byte> key, .., CancellationToken stop]) =>
                router.ReadAsync(data.ShardOf(key.Span), data.FullPlaces, key, timeout, hasPriority: true, stop),
            (nameof(IMultiDcClient.WriteAsync), [_, GrantLeaseOperation grant, ..]) => GrantAsync(grant, timeout),
            (nameof(IMultiDcClient.WriteAsync), [_, WriteOperation write, .., CancellationToken stop]) => router.WriteAsync(
                data.ShardOf(write.Key.Span), data.FullPlaces, write, timeout, hasPriority: true, stop, data.HasFollowerCommits),
            _ => throw new NotSupportedException($"a lock is not expected to call {targetMethod}"),
        };
    }

    // A grant through the router would need the silo's access control, so it goes directly to the leader.
    private async Task<WriteResult> GrantAsync(GrantLeaseOperation grant, TimeSpan timeout)
    {
        var leader = world.GroupOf(world.Data.ShardOf(grant.Key.Span)).Leader!.Running!.Transactions;
        var opened = await leader.OpenSessionAsync(timeout);
        return await leader.WriteAsync(new WriteCommand(opened.Session!.Value, new(1), grant), isAlone: true, timeout);
    }
}
