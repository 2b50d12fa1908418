using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Splits;
using MultiDc.Server.StateMachine;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Splits;

/// <summary>One life of the product's driver. After any step, it or the shard may be killed. Any call may arrive again, late.</summary>
internal sealed class DriverProcess(SplitWorld world, int datacenter) : ISplitCalls
{
    private readonly ProcessScheduler scheduler = new(world.Events, world.Random, world.Plan.Turns, world.Violations, static () => { });
    private readonly SimulatedRouter router = new(world, world.Replicas.Length + datacenter);
    private readonly RunRandom random = world.Random;
    private readonly TimeSpan pace = world.Random.BetweenMilliseconds(0, world.Random.PickOf(1, 1, 500));
    private bool isKilled;

    public void Start() =>
        _ = Task.Factory.StartNew(() => world.WatchAsync(RunAsync), CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler);

    public async Task<SplitReply?> AskAsync(KeyspaceDescriptor group, int shard, SplitRequest request, TimeSpan timeout)
    {
        var (at, step) = (world.ShardAt(group, shard), request.Command.IsEmpty ? null : KeyValueCommandCodec.Decode(request.Command));
        if (Strikes(8))
        {
            world.Faults.After(random.BetweenMilliseconds(0, random.PickOf(300, 6_000)), () => _ = SendAsync());
        }

        return (await SendAsync())?.Split as SplitReply;

        Task<ScanReply?> SendAsync() => router.ReadAsync(at, step is null ? "a look" : TransactionText.Of(step), ServeAsync, timeout);

        async Task<ScanReply> ServeAsync(ShardProcess to, TimeSpan left)
        {
            var reply = await new ShardSplits(to.Pump, to.Replica.Clock).ServeAsync(request, left);
            if (reply.Split is not null && step is SplitCommand { Step: var done })
            {
                Strike($"{done}", done is SplitStep.Import or SplitStep.Round ? 50 : 8, to.Replica);
            }

            // After a restart, a silo counts in another thread.
            return reply.Split is SplitReply { Keys: null } uncounted && world.Ledger.SizeOf(at) is var size
                ? reply with { Split = uncounted with { Keys = size.Keys, Bytes = size.Bytes } } : reply;
        }
    }

    public async Task<RingSnapshot?> ChangeRingAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        await world.DelayAsync(random.Around(world.Plan.Between.Delay));
        if (Strikes(5))
        {
            world.Faults.After(random.BetweenMilliseconds(0, random.PickOf(100, 4_000)), () => world.Change(change));
            return null;
        }

        if (world.Change(change) is { } step)
        {
            Strike(step, 3, random.Pick(world.Replicas));
        }

        var ring = world.Ring;
        await world.DelayAsync(random.Around(world.Plan.Between.Delay));
        return ring;
    }

    public Task TellRingAsync(RingSnapshot ring) => world.DelayAsync(random.BetweenMilliseconds(0, random.PickOf(20, 1_500)));

    public Task PaceAsync(long bytes, TimeSpan took) => world.DelayAsync(took > TimeSpan.Zero ? pace : took);

    private bool Strikes(int oneIn) => !world.Network.IsCalm && random.OneIn(oneIn);

    private async Task RunAsync()
    {
        var driver = new SplitDriver(this, world.Clock) { MaxPageRows = random.PickOf(4, 12, 12, 100) };
        while (!world.IsOver)
        {
            var obstacle = await driver.StepAsync(world.Keyspace.Name);
            world.Conversation.Tell($"driver {datacenter}: {obstacle ?? "goes on"}");
            await world.DelayAsync(random.BetweenMilliseconds(0, obstacle is null ? 30 : 1_000));
        }
    }

    private void Strike(string step, int oneIn, ShardReplica near)
    {
        if (random.OneIn(step == nameof(SplitStep.Seal) ? 2 : 100))
        {
            world.Cancel();
        }

        if (isKilled || !Strikes(oneIn))
        {
            return;
        }

        var fault = random.PickOf("DriverKilled", "DriverPaused", "ReplicaKilled", "ShardKilled");
        world.Counts.Hit($"{fault}After{step}");
        world.Conversation.Tell($"FAULT {fault} after {step} of driver {datacenter}");
        switch (fault)
        {
            case "DriverKilled":
                isKilled = true;
                scheduler.End();
                world.Faults.After(random.BetweenMilliseconds(0, 2_000), new DriverProcess(world, datacenter).Start);
                break;
            case "DriverPaused":
                scheduler.Pause();
                world.Faults.After(random.BetweenMilliseconds(0, 4_000), scheduler.Resume);
                break;
            default:
                Array.ForEach(
                    fault == "ShardKilled" ? Array.FindAll(world.Replicas, one => one.Shard == near.Shard) : [near], world.Faults.Crash);
                break;
        }
    }
}
