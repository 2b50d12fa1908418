using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;

namespace MultiDc.Simulation.Backups;

/// <summary>Runs the decisions of <c>backup restore</c> and <c>backup forget</c> at random moments, and checks what they choose.</summary>
internal sealed class BackupOperator(BackupWorld world, RunRandom random)
{
    private readonly Reporter silent = new(null, null, world.Reader.Time);

    public async Task ActAsync()
    {
        if (!world.Bucket.Objects.ContainsKey(Bucket.FormatName))
        {
            return;
        }

        var system = random.Pick(world.Deployments).System;
        var identity = await IdentifyAsync(system);
        var keyspace = random.Pick([.. system.Live, .. system.Dropped]).Descriptor.Name;
        await (random.Next(3) switch
        {
            0 => RestoreNewestAsync(identity.System, keyspace),
            1 => RestoreAtAsync(identity.System, keyspace),
            _ => RestoreIntoAsync(system, identity, keyspace),
        });
        await RestoreAllAsync(identity.System);
        if (world.Plan.Faults.Contains(BackupFault.Forget) && random.OneIn(2))
        {
            await ForgetAsync(system, identity.System, keyspace);
        }

        if (world.Plan.Faults.Contains(BackupFault.Damage) && random.OneIn(15))
        {
            await DamageAsync(system);
        }
    }

    /// <summary>Changes or deletes an object in the newest chain of one of the system's keyspaces. Returns its newest point.</summary>
    public async Task<StoredSegment?> DamageAsync(ModelSystem system)
    {
        var identity = await IdentifyAsync(system);
        if (await TryChooseAsync(new(null, [random.Pick(system.Live).Descriptor.Name], identity.System)) is not { } newest)
        {
            return null;
        }

        var chain = newest.Chain;
        var name = random.Pick([.. world.Bucket.Objects.Keys.Where(name => name.StartsWith($"{chain}/", StringComparison.Ordinal))]);
        if (random.OneIn(2))
        {
            world.Note("ObjectDeleted", name);
            world.Bucket.Remove(name);
        }
        else
        {
            world.Note("ObjectChanged", name);
            var content = world.Bucket.Objects[name].Content.ToArray();
            content[random.Next(content.Length)] ^= 1;
            world.Bucket.Put(name, world.Bucket.Objects[name] with { Content = content });
        }

        world.Ledger.NoteDamage(chain);
        await world.Ledger.CheckAsync();
        return newest;
    }

    /// <summary>Returns why a restore with only the current key would not give the keyspace as it is now. Null if it would.</summary>
    public async Task<string?> DescribeLagAsync(Deployment deployment, ModelKeyspace keyspace)
    {
        var name = keyspace.Descriptor.Name;
        var identity = await IdentifyAsync(deployment.System);
        if (await TryChooseAsync(new(null, [name], identity.System)) is not { } chosen)
        {
            return $"{name} has no point";
        }

        try
        {
            using var bucket = BackupWorld.Open(world.Bucket, deployment.Keys[..1], world.Reader.Time, random);
            var (_, entries) = await PointLedger.RestoreAsync(bucket, new(new(chosen.Chain, []), chosen.Segment));
            return PointLedger.DescribeDifference(entries, keyspace.Keys) is { } difference ? $"{chosen.Name}: {difference}" : null;
        }
        catch (BackupDamagedException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Returns why a restore of the whole system would not give the keyspaces that it has now. Null if it would.</summary>
    public async Task<string?> DescribeWrongKeyspacesAsync(ModelSystem system)
    {
        var identity = await IdentifyAsync(system);
        try
        {
            var choice = await ChainCatalog.ChooseAsync(world.Reader, new(System: identity.System), silent, default);
            var restored = choice.Points.Select(static one => one.Chain.Name.Keyspace).ToHashSet();
            return restored.SetEquals(system.Live.Select(static one => one.Descriptor.Name)) ? null : string.Join(", ", restored);
        }
        catch (Exception exception) when (exception is BackupDamagedException or BackupException { Error: BackupError.InvalidArgument })
        {
            return exception.Message;
        }
    }

    private Task<SystemIdentity> IdentifyAsync(ModelSystem system) => SystemIdentity.FindAsync(
        world.Reader, system.ClusterId, [.. system.Live.Select(static one => one.Descriptor)], _ => Task.FromResult(system.IdentityRecord),
        default);

    // Null if the command refuses.
    private async Task<StoredSegment?> TryChooseAsync(PointQuery query)
    {
        try
        {
            var chosen = (await ChainCatalog.ChooseAsync(world.Reader, query, silent, default)).Points.Single();
            return world.Ledger.Find(chosen.Chain.Name.Log + chosen.Segment);
        }
        catch (BackupException exception) when (exception.Error == BackupError.InvalidArgument)
        {
            return null;
        }
        catch (BackupDamagedException exception) when (world.Ledger.NamesDamagedChain(exception.Message))
        {
            return null;
        }
    }

    private async Task RestoreNewestAsync(string system, string keyspace)
    {
        if (await TryChooseAsync(new(null, [keyspace], system)) is not { } chosen)
        {
            return;
        }

        world.Counts.Hit("NewestChosen");
        var later = world.Ledger.Points.FirstOrDefault(one =>
            one.Chain.System == system && one.Chain.Keyspace == keyspace && one.UnreadableSince is null && one.LastWrite > chosen.StoredAt);
        if (later is not null)
        {
            world.Report("NewestIsNewest", $"a restore takes {chosen.Name}, although {later.Name} has writes from after it was stored");
        }
    }

    private async Task RestoreAllAsync(string system)
    {
        PointChoice choice;
        try
        {
            choice = await ChainCatalog.ChooseAsync(world.Reader, new(System: system), silent, default);
        }
        catch (Exception exception) when (exception is BackupDamagedException or BackupException { Error: BackupError.InvalidArgument })
        {
            world.Counts.Hit("RestoreOfAllRefused");
            return;
        }

        // A restore fails at a damaged point.
        var points = choice.Points.Select(one => world.Ledger.Find(one.Chain.Name.Log + one.Segment)!).ToList();
        if (points.Exists(one => one.Revisions is null || world.Ledger.Damaged.Contains(one.Chain)))
        {
            return;
        }

        world.Counts.Hit(points.Count > 1 ? "SeveralKeyspacesChosen" : "OneKeyspaceChosen");
        var firstMissing = points.Min(static one => one.Writer.FindGroup(one.Revisions!.Keyspace)!.FirstWriteAfter(one.Revisions));
        if (points.Find(one => one.LastWrite > firstMissing && one.LastWrite > one.Writer.FindGroup(one.Revisions!.Keyspace)!.BegunAt)
            is { } later)
        {
            world.Report("OneInstant", $"a restore takes {later.Name}, but lacks the earlier write of {firstMissing}");
        }
    }

    private async Task RestoreIntoAsync(ModelSystem target, SystemIdentity identity, string keyspace)
    {
        var query = new PointQuery(random.OneIn(5) ? null : world.TimeOf(random.Between(default, world.Events.Now)), [keyspace])
        {
            Target = RestoreTarget.Of(identity, target.ClusterId, isOverwritten: true),
        };
        if (await TryChooseAsync(query) is not { } chosen)
        {
            world.Counts.Hit("RestoreRefused");
            return;
        }

        world.Counts.Hit("RestoreChosen");
        if (chosen.Writer != target && (chosen.Writer != target.Original || chosen.LastWrite > target.CreatedAt))
        {
            world.Report("OwnSystem", $"a restore into {target} at {query.At:O} takes {chosen.Name}, which belongs to {chosen.Writer}");
        }
    }

    private async Task RestoreAtAsync(string system, string keyspace)
    {
        var moment = random.Between(default, world.Events.Now);
        var at = world.TimeOf(moment);
        var chosen = await TryChooseAsync(new(at, [keyspace], system));
        var points = world.Ledger.Points.Where(one => one.Chain.System == system && one.Chain.Keyspace == keyspace).ToArray();
        if (world.Faults.HasSteppedClock || points.Any(one => world.Ledger.Damaged.Contains(one.Chain)))
        {
            return;
        }

        // How far apart the points before and after the time are, in the chain that covers it best.
        var before = points.Where(one => one.Segment.At <= at).ToArray();
        var after = points.Except(before).ToArray();
        var distance = before.Join(after, static one => one.Chain, static one => one.Chain, static (a, b) => b.Segment.At - a.Segment.At)
            .Min(static one => (TimeSpan?)one);
        if (chosen is null)
        {
            if (distance <= Timeline.MaxDistance)
            {
                world.Report("PointTimes", $"a restore of {keyspace} at {at:O} is refused, although a chain covers that time");
            }

            return;
        }

        if (chosen.LastWrite > moment || before.Any(one => one.Segment.At > chosen.Segment.At))
        {
            world.Report("PointTimes", $"a restore at {at:O} takes {chosen.Name}, which is not the last point before then");
        }

        // People type whole seconds.
        var isInGap = world.Plan.IsContinuous && after.Length > 0 && !(distance <= Timeline.MaxDistance);
        if (isInGap && (at - chosen.Segment.At).TotalSeconds >= 1)
        {
            world.Report("GapIsRefused", $"a restore at {at:O} takes {chosen.Name}, although no chain covers that time");
        }
    }

    private async Task ForgetAsync(ModelSystem system, string id, string keyspace)
    {
        using var withoutKey = BackupWorld.Open(world.Bucket, [], world.Reader.Time, random);
        var forgetting = await ForgetSurvey.RunAsync(random.OneIn(2) ? world.Reader : withoutKey, id, default);
        var chains = forgetting.Plan([keyspace], isForced: false).SelectMany(static plan => plan.Deleted).ToArray();
        world.Note(chains.Length == 0 ? "ForgetRefused" : "Forgotten", keyspace);

        // The command sees only the bucket, so it cannot know of a keyspace that has had no backup since it was created or restored.
        if (system.Find(keyspace) is { } live && ChainName.OriginOf(system.ClusterId, live.Descriptor) is var origin
            && world.Ledger.Points.Where(one => one.Chain.System == id && one.Chain.Origin == origin)
                .Any(one => one.LastWrite >= system.LiveSince(live))
            && Array.Find(chains, chain => chain.Origin == origin) is { } lost)
        {
            world.Report("ForgetKeepsLive", $"forget deletes {lost}, although {system} still has that keyspace");
        }

        foreach (var chain in chains)
        {
            await Backup.Chains.Retention.DeleteAsync(world.Reader, chain, default);
            world.Ledger.NoteDamage(chain);
        }
    }
}
