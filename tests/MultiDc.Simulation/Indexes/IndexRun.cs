using MultiDc.Simulation.Backups;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Indexes;

/// <summary>One seed: several application versions and an operator work under faults. Afterwards, the index must become exact.</summary>
internal sealed class IndexRun(IndexWorld world) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly List<ClientProcess> processes = [];

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null)
    {
        TransactionRunResult? result = null;
        OneThreadPool.Run(async () =>
        {
            var random = new RunRandom(seed);
            using var world = new IndexWorld(random, IndexPlan.Draw(random.Branch(5)), log);
            log?.WriteLine($"{world.Application}\n{world.Plan}");
            using (var run = new IndexRun(world))
            {
                var violation = await run.PassTimeAsync(world.WatchAsync(run.RunAsync));
                result = new(seed, violation, world.Events.Now, world.Digest.Value, world.Counts)
                {
                    World = "indexes",
                    Plan = $"{world.Application}",
                };
            }

            await OneThreadPool.SettleAsync();
        });
        return result!;
    }

    public void Dispose()
    {
        processes.ForEach(static process => process.Dispose());
        world.Close();
    }

    private async Task<SafetyViolationException?> PassTimeAsync(Task work)
    {
        try
        {
            do
            {
                await OneThreadPool.SettleAsync();
            }
            while (world.Violations.First is null && !work.IsCompleted && world.Events.TryStep());
            return world.Violations.First;
        }
        catch (SafetyViolationException violation)
        {
            return violation;
        }
    }

    private async Task RunAsync()
    {
        world.Events.After(Patience, ReportStandstill);
        while (Enumerable.Range(0, world.Keyspace.ShardCount).Any(shard => world.LeaderOf(shard) is null))
        {
            await world.DelayAsync(TransactionRunPlan.Tick);
        }

        world.Faults.Begin();
        var tools = new IndexOperator(world, Start(world.Random.Next(ShardWorld.Places.Length)));
        var operating = world.WatchAsync(tools.RunAsync);
        var upheavals = world.WatchAsync(tools.MakeUpheavalsAsync);
        for (var site = 0; site < ShardWorld.Places.Length; site++)
        {
            StartApplication(site);
        }

        await world.DelayAsync(IndexPlan.Length);
        world.Faults.Stop();
        await upheavals;
        await world.DelayAsync(TimeSpan.FromSeconds(1));
        world.IsEnding = true;
        await operating;
        await SettleAsync(tools);
    }

    private void ReportStandstill()
    {
        var inexact = world.Application.Editions.Select(world.Ledger.DescribeInexactness).OfType<string>().FirstOrDefault();
        world.Violations.Report("Progress", world.IsEnding ? inexact ?? "no query succeeds" : "a split or a restore does not end");
    }

    // All copies must be exact at once, so no edition may undo the work of another.
    private async Task SettleAsync(IndexOperator tools)
    {
        var editions = world.Application.Editions;
        do
        {
            foreach (var edition in editions)
            {
                await SettleAsync(tools, edition);
            }
        }
        while (Array.Exists(editions, edition => world.Ledger.DescribeInexactness(edition) is not null));
    }

    private async Task SettleAsync(IndexOperator tools, Edition edition)
    {
        var user = new IndexUser(world, Start(0), edition);
        while (world.Ledger.DescribeInexactness(edition) is not null || !await user.TryQueryAsync())
        {
            await tools.MendStatesAsync();
            await user.TryUpkeepAsync(mayBeStale: false);
            await user.TryAuditAsync();
            await world.DelayAsync(TransactionRunPlan.Tick);
        }
    }

    // The first datacenter always runs a version with the index.
    private void StartApplication(int site)
    {
        var process = Start(site);
        var hasIndex = site == 0 || !world.Random.Chance(world.Application.OldVersionShare);
        var edition = world.Random.Pick(world.Application.Editions);
        var usual = world.Grains.Where((_, at) => at % ShardWorld.Places.Length == site).ToArray();
        _ = world.WatchAsync(() => new GrainHost(world, process, hasIndex ? edition : null).RunAsync(usual));
        if (hasIndex)
        {
            var user = new IndexUser(world, process, edition);
            Begin(user.KeepUpAsync);
            Begin(user.KeepAuditingAsync);
            Begin(user.KeepQueryingAsync);
            if (world.Random.OneIn(3))
            {
                // Concurrent queries share their reads of marked states.
                Begin(user.KeepQueryingAsync);
            }
        }

        world.Events.After(world.Random.Around(IndexPlan.Length), () =>
        {
            if (!world.Network.IsCalm)
            {
                world.Note("ApplicationKilled");
                process.Clock.IsKilled = true;
                StartApplication(site);
            }
        });

        void Begin(Func<Task> work) => _ = world.WatchAsync(async () =>
        {
            await process.PauseAsync(TimeSpan.FromMilliseconds(400));
            await work();
        });
    }

    private ClientProcess Start(int site)
    {
        processes.Add(new(world, site));
        return processes[^1];
    }
}
