using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Backups;

/// <summary>What the commands do with the chains at an address.</summary>
internal sealed class BucketActions(Surroundings surroundings, Bucket bucket, bool json) : IDisposable
{
    private readonly ProgressLine line = new(surroundings) { IsLogged = true };

    private Reporter Progress => field ??= new(line, line.Notice, surroundings.Time);

    public async Task CreateAsync(
        IMultiDcClient client, BackupOptions options, string assumedClusterId, CallerWords words, CancellationToken cancellationToken)
    {
        var time = surroundings.Time;
        var source = new SystemWork(client, options.RequestTimeout, new(options.MaxBytesPerSecond, time), Progress, time, words);
        using var spool = new Spool(Path.GetTempPath, static () => null);
        using var work =
            new ChainWork(source, bucket, spool, await CreateRun.FindClusterIdAsync(source, assumedClusterId, cancellationToken));
        var chosen = await CreateRun.ChooseAsync(source, options.Keyspaces, cancellationToken);
        await work.BeginAsync(await SystemIdentity.FindReaderAsync(source, cancellationToken), cancellationToken);
        foreach (var writer in await ChainCreation.RunAsync(work, [.. chosen.Select(static one => one.Name)], cancellationToken))
        {
            var (keyspace, from) = (writer.Name.Keyspace, writer.StoredUpTo!.Value);
            Write(
                new { System = work.SystemId, Keyspace = keyspace, From = from },
                $"{keyspace}: {bucket.Address} has all writes that were acknowledged before {BackupManifest.Precisely(from)}");
        }
    }

    public async Task ListAsync(CancellationToken cancellationToken)
    {
        var entries = await ChainCatalog.ListAsync(bucket, new(), cancellationToken);
        foreach (var system in entries.GroupBy(static entry => entry.System)
            .OrderBy(static all => all.Max(static one => one.Chosen?.Segment.At)))
        {
            var clusterId = await NewestPoints.TryReadClusterIdAsync(bucket, system, cancellationToken);
            Write(null, $"system {system.Key}{(clusterId is null ? "" : $"\tClusterId {Shown.Quoted(clusterId)}")}");
            foreach (var warning in system.SelectMany(static entry => entry.Warnings))
            {
                Progress.Notice(warning);
            }

            foreach (var (_, keyspace, spans, _, _) in system)
            {
                if (spans.Count == 0)
                {
                    Write(new { System = system.Key, Keyspace = keyspace, Points = 0, clusterId }, $"  {keyspace}\tno point yet");
                }

                foreach (var (at, (first, last, points, isContinuous)) in spans.Index())
                {
                    Write(
                        new { System = system.Key, Keyspace = keyspace, Points = points, First = first, Last = last, clusterId },
                        $"  {keyspace}\t{BackupManifest.Precisely(first)}" + (points > 1 ? $" to {BackupManifest.Precisely(last)}" : "")
                            + $"\t{Counted.Of(points, "point")}{(isContinuous && at < spans.Count - 1 ? ", then a gap" : "")}");
                }
            }
        }
    }

    public Task VerifyAsync(PointQuery query, CancellationToken cancellationToken) => NameDamageAsync(async () =>
    {
        var choice = await ChainCatalog.ChooseAsync(bucket, query with { MustBeComplete = true }, Progress, cancellationToken);
        foreach (var (chain, point) in choice.Points)
        {
            var bytes = await bucket.VerifyAsync(chain, point, new(null, surroundings.Time), cancellationToken);
            Write(
                new { chain.Name.System, chain.Name.Keyspace, Point = point.At, Bytes = bytes },
                $"{chain.Name.Keyspace}: that point is complete and undamaged: {ByteCount.Describe(bytes)} of keys and changes");
        }

        return choice;
    });

    public Task<BackupManifest> FetchAsync(PointQuery query, string folder, CancellationToken cancellationToken) =>
        NameDamageAsync(async () => await new ChainFetch(bucket, new(folder), Progress).RunAsync(
            await ChainCatalog.ChooseAsync(bucket, query, Progress, cancellationToken), query.Keyspaces is null, cancellationToken));

    /// <summary>Identifies the system that a restore writes to, so that it does not get another system's data by accident.</summary>
    public async Task<RestoreTarget> FindTargetAsync(
        IMultiDcClient client, TimeSpan timeout, bool isOverwritten, CancellationToken cancellationToken)
    {
        await bucket.RequireFormatAsync(mayBegin: false, cancellationToken);
        var source = new SystemWork(client, timeout, new(null, surroundings.Time), Progress, surroundings.Time, new());
        var clusterId = await CreateRun.FindClusterIdAsync(source, "", cancellationToken);
        var keyspaces = await client.ListKeyspacesAsync(cancellationToken)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        var readRecord = await SystemIdentity.FindReaderAsync(source, cancellationToken);
        var identity = await SystemIdentity.FindAsync(bucket, clusterId, keyspaces, readRecord, cancellationToken);
        return RestoreTarget.Of(identity, clusterId, isOverwritten);
    }

    public async Task ForgetAsync(PointQuery query, bool isConfirmed, bool isForced, CancellationToken cancellationToken)
    {
        var entries = await ChainCatalog.ListAsync(bucket, query, cancellationToken);
        var system = entries.Select(static entry => entry.System).Distinct().ToArray() switch
        {
            [] => throw new CommandException(ExitCode.WrongUsage, $"{bucket.Address} has no such backups"),
            [var only] => only,
            _ => throw await ChainCatalog.AskForSystemAsync(bucket, entries, null, cancellationToken),
        };
        var plans = (await ForgetSurvey.RunAsync(bucket, system, cancellationToken)).Plan(query.Keyspaces, isForced);
        if (Array.Find(plans, static plan => plan.Deleted.Count == 0) is { } refused)
        {
            throw new CommandException(
                ExitCode.WrongUsage,
                $"nothing was deleted. {refused.Keyspace}: {refused.WhyKept}. To delete even the backups of live keyspaces, add --force");
        }

        if (!isConfirmed)
        {
            var names = plans.Select(static one => one.WhyKept is null ? one.Keyspace : $"the former keyspaces named {one.Keyspace}");
            throw new CommandException(
                ExitCode.WrongUsage,
                $"this would delete all backups of {string.Join(", ", names)} of system {system} permanently. Add --yes");
        }

        foreach (var (keyspace, chains, whyKept) in plans)
        {
            foreach (var chain in chains)
            {
                await Retention.DeleteAsync(bucket, chain, cancellationToken);
            }

            Write(
                new { System = system, Keyspace = keyspace, Chains = chains.Count },
                $"{keyspace}: {Counted.Of(chains.Count, "chain")} deleted" + (whyKept is null ? "" : $". The others are kept: {whyKept}"));
        }
    }

    public void Dispose()
    {
        line.End();
        bucket.Dispose();
    }

    private async Task<T> NameDamageAsync<T>(Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (BackupDamagedException exception)
        {
            throw new BackupException(BackupError.Damaged, $"in {bucket.Address}: {exception.Message}", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new BackupException(BackupError.FolderUnusable, $"the backup cannot be kept locally: {exception.Message}", exception);
        }
        finally
        {
            line.End();
        }
    }

    private void Write(object? forPrograms, string forPeople)
    {
        line.End();
        if (!json)
        {
            surroundings.Out.WriteLine(forPeople);
        }
        else if (forPrograms is not null)
        {
            JsonLine.Write(surroundings.Out, forPrograms);
        }
    }
}
