using MultiDc.Seeding;
using Xunit.Sdk;

namespace MultiDc.Server.Tests.Founding;

/// <summary>Founds replicas in seeded orders while datacenters are down, silos crash, disks are wiped and an operator works.</summary>
public sealed class LateFounderTests
{
    private const int Steps = 250;

    [Fact]
    [Trait("Tier", "cluster")]
    public Task A_founder_has_one_store_and_the_first_members_however_late_it_comes() => SweepAsync(seeds: 300);

    [Fact]
    [Trait("Tier", "long")]
    public Task Two_thousand_fresh_seeds_find_no_violation() => SweepAsync(seeds: 2_000);

    // The founder has claimed its replica but not created it. Its removal is ordered, together with an addition, and then taken back.
    [Fact]
    public Task A_founder_that_was_interrupted_before_a_change_begins_with_the_first_members() =>
        Task.Run(() => RunSeedAsync(115_520_842));

    // The test's own synchronization context would take continuations to other threads.
    private static Task SweepAsync(int seeds) => Task.Run(async () =>
    {
        var lateFoundings = 0;
        var orders = new SortedSet<string>();
        foreach (var seed in Enumerable.Range((int)(TestSeed.First % 1_000_000_000), seeds))
        {
            var (world, admin) = await RunSeedAsync(seed);
            lateFoundings += world.LateFoundings;
            orders.UnionWith(admin.DoneDuringAbsence);
        }

        Assert.InRange(lateFoundings, seeds / 4, int.MaxValue);
        Assert.Equal(["drop", "move", "split"], orders);
    });

    private static async Task<(LateFounderWorld World, LateFounderOperator Admin)> RunSeedAsync(int seed)
    {
        var random = new Random(seed);
        var world = new LateFounderWorld(random);
        var admin = new LateFounderOperator(world, random);
        try
        {
            await RunAsync(world, admin, random);
        }
        catch (XunitException violation)
        {
            Assert.Fail($"seed {seed}: {violation.Message}");
        }

        return (world, admin);
    }

    private static async Task RunAsync(LateFounderWorld world, LateFounderOperator admin, Random random)
    {
        BootstrapRing(world, random);
        var absent = LateFounderWorld.Founding[random.Next(3)];
        world.Down.Add(absent);
        Assert.Equal(!world.NeedsIntroductions, admin.Create());
        if (random.Next(2) == 0)
        {
            Settle(world);
            RequireRunning(world);
        }

        for (var step = 0; step < Steps; step++)
        {
            await StepAsync(world, admin, random);
            world.Check();
        }

        world.Down.Clear();
        await world.RetireLostStoresAsync();
        Settle(world);
        RequireRunning(world);
    }

    // The ring's own shard has no register. Two silos of one datacenter compete for its replica.
    private static void BootstrapRing(LateFounderWorld world, Random random)
    {
        var contested = LateFounderWorld.Founding[random.Next(3)];
        var silos = world.Silos.Where((silo, at) => LateFounderWorld.Founding.Contains(silo.Datacenter)
            && (at % 2 == 0 || silo.Datacenter == contested)).ToArray();
        for (var step = 0; step < 20; step++)
        {
            var silo = silos[random.Next(silos.Length)];
            world.BeginAttempt(silo, new(ShardId.Ring, silo.Datacenter));
            world.Calls.DeliverOne(mayLose: true);
            world.Calls.DeliverOne(mayLose: true);
        }

        Deliver(world);
    }

    private static async Task StepAsync(LateFounderWorld world, LateFounderOperator admin, Random random)
    {
        var silo = world.Silos[random.Next(world.Silos.Count)];
        var isUp = !world.Down.Contains(silo.Datacenter);
        switch (random.Next(100))
        {
            case < 55:
                world.Calls.DeliverOne(mayLose: true);
                break;
            case < 75 when isUp && SeatsOf(silo).ToArray() is [_, ..] seats:
                world.BeginAttempt(silo, seats[random.Next(seats.Length)]);
                break;
            case < 85 when isUp:
                silo.Ring = world.Ring;
                break;
            case >= 85 and < 93:
                await admin.StepAsync();
                break;
            case 93 or 94:
                silo.Crash();
                break;
            case 95:
                world.Wipe(silo.Store);
                break;
            case 96:
                await world.RetireLostStoresAsync();
                break;
            case 97:
                ChangeOutage(world, silo.Datacenter);
                break;
            default:
                break;
        }
    }

    // At most one datacenter is down.
    private static void ChangeOutage(LateFounderWorld world, DatacenterId next)
    {
        if (world.Down.Count > 0)
        {
            world.Down.Clear();
            return;
        }

        world.Down.Add(next);
        world.Silos.FindAll(silo => silo.Datacenter == next).ForEach(static silo => silo.Crash());
    }

    // All running silos learn the ring and try their replicas at once, and no call is lost.
    private static void Settle(LateFounderWorld world)
    {
        for (var round = 0; round < 3; round++)
        {
            foreach (var silo in world.Silos.Where(silo => !world.Down.Contains(silo.Datacenter)))
            {
                silo.Ring = world.Ring;
                SeatsOf(silo).Where(seat => !world.IsRunning(seat)).ToList().ForEach(seat => world.BeginAttempt(silo, seat));
            }

            Deliver(world);
        }
    }

    private static void Deliver(LateFounderWorld world)
    {
        while (!world.Calls.IsIdle)
        {
            world.Calls.DeliverOne(mayLose: false);
        }

        world.Check();
    }

    // With introductions, a founder can wait forever for peers that were replaced.
    private static void RequireRunning(LateFounderWorld world)
    {
        var seats = world.Ring.AllGroups.SelectMany(static group => LateFounderWorld.SeatsOf(group.Changed));
        foreach (var seat in seats.Where(seat => !world.NeedsIntroductions && !world.Down.Contains(seat.Datacenter)))
        {
            Assert.True(world.IsRunning(seat), $"{seat} does not start, although its datacenter is up");
        }
    }

    private static IEnumerable<ReplicaAddress> SeatsOf(FoundingSilo silo) =>
        silo.Ring.AllGroups.SelectMany(LateFounderWorld.SeatsOf).Where(seat => seat.Datacenter == silo.Datacenter);
}
