using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Backups;

/// <summary>
/// One seed: the product's backup writers run under writes and faults, while every listed point is restored and compared with the model.
/// After the faults, each keyspace must get a verified point with all its writes.
/// </summary>
internal static class BackupRun
{
    // A chain that has failed several times waits for up to 63 periods.
    private const int PeriodsToRecover = 100;

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null)
    {
        var world = new BackupWorld(seed, log);
        log?.WriteLine(world.Plan);
        SafetyViolationException? violation = null;
        try
        {
            OneThreadPool.Run(() => RunAsync(world));
        }
        catch (SafetyViolationException found)
        {
            violation = found;
        }

        return new(seed, violation, world.Events.Now, world.Digest.Value, world.Counts) { World = "backups" };
    }

    private static async Task RunAsync(BackupWorld world)
    {
        var admin = new BackupOperator(world, world.Random.Branch(4));
        world.Faults.Begin();
        while (world.Events.Now <= world.Plan.Length)
        {
            await StepAsync(world);
            await admin.ActAsync();
        }

        world.Faults.Stop();
        while (world.Events.Now <= world.Faults.EndAt)
        {
            await StepAsync(world);
            await admin.ActAsync();
        }

        await RecoverAsync(world, admin);
        if (world.Plan.Faults.Contains(BackupFault.Damage))
        {
            if (await admin.DamageAsync(world.Deployments[0].System) is { UnreadableSince: not null } damaged)
            {
                await RequireAlarmAsync(world, damaged);
            }

            await RecoverAsync(world, admin);
        }

        await world.RunForAsync(default);
    }

    private static async Task StepAsync(BackupWorld world)
    {
        await world.RunForAsync(world.Plan.PointEvery * 1.01);
        await world.Ledger.CheckAsync();
        var reported = world.Deployments.SelectMany(static one => one.Writer?.Status.Damage ?? []);
        if (reported.FirstOrDefault(damage => !world.Ledger.NamesDamagedChain(damage.Detail)) is { } alarm)
        {
            world.Report("NoFalseAlarm", $"nobody has touched that chain, but a writer reports: {alarm.Detail}");
        }
    }

    // Nobody runs a command, so the writer itself must notice the damage, unless the schedule replaces the chain first.
    private static async Task RequireAlarmAsync(BackupWorld world, StoredSegment damaged)
    {
        var writer = world.Deployments[0].Writer!;
        var limit = world.Events.Now + world.Plan.VerifyEvery + (3 * world.Plan.PointEvery);
        while (!writer.Status.Damage.Any(damage => damage.Detail.Contains($"{damaged.Chain}", StringComparison.Ordinal)))
        {
            if (world.Ledger.Points.Any(one => one.Chain != damaged.Chain && one.Chain.Origin == damaged.Chain.Origin
                && one.Writer == damaged.Writer && one.StoredAt > damaged.StoredAt))
            {
                return;
            }

            if (world.Events.Now > limit)
            {
                world.Report("DamageIsReported", $"{damaged.Name} cannot be restored, and the writer has not noticed");
            }

            await StepAsync(world);
        }

        world.Counts.Hit("DamageReported");
    }

    private static async Task RecoverAsync(BackupWorld world, BackupOperator admin)
    {
        var limit = world.Events.Now + world.Plan.Every + world.Plan.VerifyEvery + (PeriodsToRecover * world.Plan.PointEvery);
        while (await DescribeMissingAsync(world, admin) is { } missing)
        {
            if (world.Events.Now > limit)
            {
                world.Report("Progress", $"long after the last fault, {missing}");
            }

            await StepAsync(world);
        }
    }

    private static async Task<string?> DescribeMissingAsync(BackupWorld world, BackupOperator admin)
    {
        foreach (var deployment in world.Deployments)
        {
            if (DescribeStatus(world, deployment) is { } problem)
            {
                return $"{deployment.System} {problem}";
            }
        }

        foreach (var deployment in world.Deployments)
        {
            foreach (var keyspace in deployment.System.Live)
            {
                if (await admin.DescribeLagAsync(deployment, keyspace) is { } lag)
                {
                    return $"the backup of {deployment.System} is behind: {lag}";
                }
            }

            if (await admin.DescribeWrongKeyspacesAsync(deployment.System) is { } wrong)
            {
                return $"a restore of all keyspaces of {deployment.System} gives: {wrong}";
            }
        }

        return null;
    }

    private static string? DescribeStatus(BackupWorld world, Deployment deployment)
    {
        var status = deployment.Writer!.Status;
        if (status.Keyspaces.FirstOrDefault(static one => !one.IsVerified || one.VerifiedAge > one.VerifiedLimit) is { } unverified)
        {
            return $"has no recent verified point of {unverified.Keyspace}";
        }

        // Retention reports a damaged chain until a later one is old enough to replace it.
        if (status.Problem is not null && !world.Ledger.NamesDamagedChain(status.Problem))
        {
            return $"reports: {status.Problem}";
        }

        var unnoticed = world.Deployments.Find(other => other != deployment && !status.OtherSystems.Contains(other.Writer!.SystemId));
        return unnoticed is null ? null : $"has not noticed {unnoticed.System}";
    }
}
