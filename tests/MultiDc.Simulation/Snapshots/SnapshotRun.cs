using MultiDc.Simulation.Splits;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Snapshots;

/// <summary>One seed: two clients read snapshots during a split with its clients and faults. Afterwards, a snapshot must succeed.</summary>
internal static class SnapshotRun
{
    // Greater than the numbers of the split's own clients.
    private const int FirstClient = 20;

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null) => TransactionRun.Go(
        "snapshots", seed, log, () => new SnapshotWorld(new(seed), log, splitsAgain: seed % 7 == 0) { UsesFollowers = seed % 2 == 1 }, Go);

    private static void Go(SnapshotWorld world)
    {
        SnapshotClient[] clients = [new(world, FirstClient), new(world, FirstClient + 1)];
        SplitRun.Go(world, [clients[0].WorkAsync, clients[1].WorkAsync]);
        world.Scans.Check();

        // A replica that stays down can cost a call its timeout, and keys may still expire.
        var finishing = world.WatchAsync(async () =>
        {
            while (!await clients[0].TryReadAsync(world.Stem, mayPause: false))
            {
                await world.DelayAsync(world.Plan.AttemptTimeout);
            }
        });
        TransactionRun.RunUntil(world, "Progress", () => finishing.IsCompleted ? null : "no snapshot succeeds after the faults");
    }
}
