using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Splits;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Indexes;

/// <summary>Doubles the shards with the product's driver. The splits simulation covers the faults of drivers.</summary>
internal sealed class Splitter(IndexWorld world) : ISplitCalls
{
    private readonly SimulatedRouter router = new(world, world.Replicas.Length);

    public async Task SplitAsync()
    {
        world.BeginSplit();

        // With such small pages, the copy may never catch up with the writers, so another driver takes over when the faults end.
        var slow = new SplitDriver(this, world.Clock) { MaxPageRows = world.Random.PickOf(8, 100) };
        var usual = new SplitDriver(this, world.Clock);
        while (world.Keyspace.Split?.Phase != SplitPhase.Retired)
        {
            var obstacle = await (world.Network.IsCalm ? usual : slow).StepAsync(IndexWorld.KeyspaceName);
            await world.DelayAsync(world.Random.BetweenMilliseconds(0, obstacle is null ? 30 : 300));
        }
    }

    public async Task<SplitReply?> AskAsync(KeyspaceDescriptor group, int shard, SplitRequest request, TimeSpan timeout)
    {
        var at = world.Find(group.ShardAt(shard));
        var reply = await router.ReadAsync<ScanReply>(
            at, "a step of the split", (to, left) => world.Serve(to).Requests.SplitAsync(request, left), timeout);
        if (reply?.Split is not SplitReply { Keys: null } uncounted)
        {
            return reply?.Split as SplitReply;
        }

        // A silo counts the rows after a restart, but these pumps have no silo.
        var size = world.Ledger.SizeOf(at);
        return uncounted with { Keys = size.Keys, Bytes = size.Bytes };
    }

    public async Task<RingSnapshot?> ChangeRingAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        await world.DelayAsync(world.Random.Around(world.Plan.Between.Delay));
        world.View.Learn(change(world.View.Ring));
        return world.View.Ring;
    }

    public Task TellRingAsync(RingSnapshot ring) => world.DelayAsync(world.Random.BetweenMilliseconds(0, 50));

    public Task PaceAsync(long bytes, TimeSpan took) => world.DelayAsync(TimeSpan.Zero);
}
