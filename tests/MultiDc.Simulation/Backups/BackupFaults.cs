using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;

namespace MultiDc.Simulation.Backups;

/// <summary>Everything that happens to the systems and the bucket besides writes.</summary>
internal sealed class BackupFaults(BackupWorld world, RunRandom random)
{
    private const string OtherKeyspace = "orders";

    private static readonly TimeSpan[] ClockSteps =
        [TimeSpan.FromSeconds(20), TimeSpan.FromMinutes(5), TimeSpan.FromHours(1), TimeSpan.FromDays(1), TimeSpan.FromDays(400)];

    private TimeSpan errorsUntil;
    private TimeSpan lockedUntil;
    private (BackupStoreException Error, TimeSpan Until)? outage;
    private byte newestKey;

    public bool AreOver { get; private set; }

    /// <summary>When the last fault that has begun ends.</summary>
    public TimeSpan EndAt { get; private set; }

    /// <summary>True if the bucket refuses to overwrite an object, even with the same bytes.</summary>
    public bool LocksObjects { get; } = random.OneIn(3);

    public bool HasBucketErrors => world.Events.Now < errorsUntil;

    public bool RefusesDeletions => world.Events.Now < lockedUntil;

    public BackupStoreException? BucketOutage =>
        outage is var (error, until) && world.Events.Now < until ? new(error.Status, error.Code) : null;

    public bool HasSteppedClock { get; private set; }

    private TimeSpan Period => world.Plan.PointEvery;

    public void Begin()
    {
        var production = Found("production");
        if (world.Plan.HasStaging)
        {
            At(random.Between(default, world.Plan.Length / 2), () => Found("staging"));
        }

        if (world.Plan.HasClone)
        {
            At(random.Between(Period, world.Plan.Length / 2), () => Clone(production));
        }

        if (world.Plan.Sizes == WriteSizes.OversizedBatch)
        {
            At(world.Plan.Length - (2 * Period), new Workload(world, production.System, random).WriteOversizedBatch);
        }

        foreach (var fault in world.Plan.Faults.Where(static fault => fault is not (BackupFault.Forget or BackupFault.Damage)))
        {
            for (var times = random.Next(1, 4); times > 0; times--)
            {
                At(random.Between(default, world.Plan.Length), () => Inject(fault, random.Pick(world.Deployments)));
            }
        }
    }

    public void Stop() => AreOver = true;

    private void At(TimeSpan when, Action action) => world.Events.After(when, action);

    // Plans the end of a fault, which the run waits for.
    private void Later(TimeSpan after, Action action)
    {
        if (world.Events.Now + after > EndAt)
        {
            EndAt = world.Events.Now + after;
        }

        world.Events.After(after, action);
    }

    private Deployment Found(string name)
    {
        var system = new ModelSystem(world, name, name);
        system.Create(BackupWorld.LeadKeyspace, random.Next(1, 3));
        if (random.OneIn(2) || world.Plan.Faults.Contains(BackupFault.Drop))
        {
            system.Create(OtherKeyspace, random.Next(1, 3));
        }

        world.Note("Founded", name);
        return Start(system);
    }

    private Deployment Start(ModelSystem system)
    {
        var deployment = new Deployment(world, system) { Keys = [.. BackupWorld.AllKeys.Take(newestKey + 1).Reverse()] };
        world.Deployments.Add(deployment);
        new Workload(world, system, new(random.NextUInt64())).Start();
        deployment.StartWriter();
        return deployment;
    }

    // Either the silos are stopped for the copy, or the copy starts after the original has made another claim. A copy of running silos
    // that starts sooner takes over their id while they still write under it, as the manual explains.
    private void Clone(Deployment original)
    {
        var copy = original.System.CopyDisks("clone");
        if (random.OneIn(2))
        {
            world.Note("ClonedWhileStopped");
            original.KillAll();
            Later(random.Between(default, Period), original.StartWriter);
            Later(random.Between(default, Period), () => Start(copy));
        }
        else
        {
            world.Note("ClonedWhileRunning");
            StartAfterNextClaim(copy);
        }
    }

    private void StartAfterNextClaim(ModelSystem copy)
    {
        if (copy.Original!.IdentityRecord is { } record && record != copy.IdentityRecord
            && world.Bucket.Objects.ContainsKey(WriterClaim.ParseRecord(record).ObjectName))
        {
            Start(copy);
        }
        else if (!AreOver)
        {
            Later(Period, () => StartAfterNextClaim(copy));
        }
    }

    private void Inject(BackupFault fault, Deployment deployment)
    {
        var system = deployment.System;
        world.Note($"{fault}", system);
        switch (fault)
        {
            case BackupFault.Split:
                system.Split(random.Pick(system.Live));
                break;
            case BackupFault.Drop:
                DropOrRecreate(system, steps: random.Next(1, 6));
                break;
            case BackupFault.ForgetHistory:
                system.Live.ForEach(static keyspace => keyspace.ForgetHistory());
                break;
            case BackupFault.ShardOutage:
                var length = random.Between(default, 8 * Period);
                system.UnavailableUntil = world.Events.Now + length;
                Later(length, system.NoteChange);
                break;
            case BackupFault.WriterChange:
                ChangeWriter(deployment);
                break;
            case BackupFault.ClockStep:
                StepClock(deployment.WriterClock);
                break;
            case BackupFault.KeyRotation:
                RotateKey();
                break;
            case BackupFault.BucketErrors:
                errorsUntil = world.Events.Now + random.Between(Period, 10 * Period);
                Later(errorsUntil - world.Events.Now + TimeSpan.FromMinutes(3), static () => { });
                break;
            case BackupFault.RefusedDeletions:
                lockedUntil = world.Events.Now + random.Between(Period, 10 * Period);
                Later(lockedUntil - world.Events.Now, static () => { });
                break;
            case BackupFault.BucketOutage:
                var until = world.Events.Now + random.Between(Period, 10 * Period);
                outage = (random.OneIn(2) ? new(403, "AccessDenied") : new(503, "ServiceUnavailable"), until);
                Later(until - world.Events.Now, static () => { });
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(fault));
        }
    }

    // Includes an operator's usual mistake: drop a keyspace, create it again, drop the new one, and restore the first.
    private void DropOrRecreate(ModelSystem system, int steps)
    {
        if (system.Find(OtherKeyspace) is { } live)
        {
            world.Note("Dropped", live.Descriptor.Group);
            system.Drop(live);
        }
        else if (system.Dropped.Count > 1 || (system.Dropped.Count == 1 && random.OneIn(4)))
        {
            world.Note("Undropped", system.Dropped[0].Descriptor.Group);
            system.Undrop(system.Dropped[0]);
        }
        else
        {
            world.Note("CreatedAgain");
            system.Create(OtherKeyspace, random.Next(1, 3));
        }

        if (steps > 1)
        {
            Later(random.Between(default, 4 * Period), () => DropOrRecreate(system, steps - 1));
        }
    }

    private void ChangeWriter(Deployment deployment)
    {
        if (deployment.TakeLock() is not { } former)
        {
            return;
        }

        switch (random.Next(3))
        {
            case 0:
                world.Note("WriterStopped");
                former.Stop();
                break;
            case 1:
                world.Note("WriterKilled");
                former.Kill();
                break;
            default:
                world.Note("WritersOverlap");
                Later(random.Between(default, 4 * Period), random.OneIn(2) ? former.Stop : former.Kill);
                break;
        }

        Later(random.Between(default, random.OneIn(5) ? 12 * Period : Period / 4), deployment.StartWriter);
    }

    private void StepClock(ReplicaClock clock)
    {
        var step = random.Pick(ClockSteps) * random.PickOf(1, 1, -1);
        world.Note(step > TimeSpan.Zero ? "ClockAhead" : "ClockBehind", step);
        HasSteppedClock = true;
        clock.JumpWallClock(step);
        Later(random.Between(Period / 2, 6 * Period), () =>
        {
            world.Note("ClockCorrected");
            clock.JumpWallClock(-step);
        });
    }

    // As the manual says: all silos first get the new key for reading, and then for writing.
    private void RotateKey()
    {
        if (newestKey == BackupWorld.AllKeys[^1])
        {
            return;
        }

        var key = ++newestKey;
        foreach (var deployment in world.Deployments)
        {
            deployment.Keys = [.. deployment.Keys, key];
            ChangeWriter(deployment);
            Later(5 * Period, () =>
            {
                deployment.Keys = [key, .. deployment.Keys.Where(other => other != key)];
                ChangeWriter(deployment);
            });
        }
    }
}
