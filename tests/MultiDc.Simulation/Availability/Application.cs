using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;

namespace MultiDc.Simulation.Availability;

/// <summary>The client of one datacenter. It calls the product's router at a fixed rate, without waiting for answers.</summary>
internal sealed class Application : IDisposable
{
    public const int BulkBytes = 256 * 1024;

    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private const int Keys = 64;

    private static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(5);

    private readonly AvailabilityWorld world;
    private readonly Machine machine;
    private readonly ShardRouter router;
    private readonly RunRandom random;

    public Application(AvailabilityWorld world, int site)
    {
        this.world = world;
        random = world.Random.Branch((ulong)site);
        machine = new(world, site, $"{Layout.DatacenterAt(site)}/client") { IsClient = true };
        router = new(new ModelLinks(world, machine), new(), machine, world.Random.NextFraction, NullLogger<ShardRouter>.Instance);
    }

    public int Site => machine.Site;

    public TimeSpan? LeaseLostAt { get; private set; }

    public Task RunAsync(TimeSpan end) => Task.WhenAll(
        RepeatAsync(TimeSpan.FromSeconds(1) / 3, end, () => PutAsync(CallKind.Put, world.Data, 1024)),
        RepeatAsync(TimeSpan.FromSeconds(1) / 2, end, GetAsync),
        CallIdleShardAsync(),
        KeepLeaseAsync(end));

    public async Task RepeatAsync(TimeSpan interval, TimeSpan end, Func<Task> call)
    {
        var calls = new List<Task>();
        for (var slot = world.Now; slot + interval <= end; slot += interval)
        {
            await world.WaitUntilAsync(random.Between(slot, slot + interval));
            calls.Add(call());
        }

        await Task.WhenAll(calls);
    }

    public async Task PutAsync(CallKind kind, KeyspaceDescriptor keyspace, int bytes)
    {
        var start = world.Now;
        var key = NextKey(kind, keyspace);
        var shard = keyspace.ShardOf(key);
        var put = new PutOperation(key, world.Ledger.NewValue(bytes));
        var result = await router.WriteAsync(
            shard, keyspace.FullPlaces, put, Timeout, hasPriority: false, CancellationToken.None, keyspace.HasFollowerCommits);
        world.Ledger.NotePut(Finish(kind, shard, start, result), put);
    }

    public async Task WriteBulkAsync(TimeSpan end)
    {
        while (world.Now < end)
        {
            await Task.WhenAll(PutAsync(CallKind.HeavyPut, world.Bulk, BulkBytes), Task.Delay(TimeSpan.FromMilliseconds(10), machine));
        }
    }

    public void Dispose() => router.Dispose();

    private async Task GetAsync()
    {
        var start = world.Now;
        var key = NextKey(CallKind.Put, world.Data);
        var shard = world.Data.ShardOf(key);
        var result = await router.ReadAsync(shard, world.Data.FullPlaces, key, Timeout);
        world.Ledger.NoteGet(Finish(CallKind.Get, shard, start, result), key);
    }

    private async Task CallIdleShardAsync()
    {
        await world.WaitUntilAsync(random.Between(world.Plan.Start, world.Plan.End));
        await PutAsync(CallKind.Put, world.Idle.Keyspace, 1024);
    }

    // An application silo's lease is such a lock.
    private async Task KeepLeaseAsync(TimeSpan end)
    {
        using var locks = new MultiDcLocks(LockClient.Over(router, world), machine, world.Random.NextFraction);
        var held = await locks.AcquireAsync(world.Data.Name, $"lease-{Site}", LeaseTime, $"{machine}");
        await using var watching = held.Lost.Register(() => LeaseLostAt = world.Now);
        await world.WaitUntilAsync(end);
    }

    private byte[] NextKey(CallKind kind, KeyspaceDescriptor keyspace) =>
        Encoding.UTF8.GetBytes($"{keyspace.Name}-{kind}-{random.Next(Keys)}");

    private Call Finish(CallKind kind, ShardId shard, TimeSpan start, object result)
    {
        var call = new Call(kind, Site, shard, start, world.Now, result);
        world.Calls.Add(call);
        world.Note(call.HasSucceeded ? "CallSucceeded" : "CallFailed", call);
        return call;
    }
}
