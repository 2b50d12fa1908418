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
        await work.LookAsync(cancellationToken);
        await work.BeginAsync(cancellationToken);
        foreach (var keyspace in chosen)
        {
            var from = await ChainCreation.RunAsync(work, keyspace, cancellationToken);
            Write(
                new { System = work.SystemId, Keyspace = keyspace.Name, From = from },
                $"{keyspace.Name}: {bucket.Address} has all writes that were acknowledged before {BackupManifest.Precisely(from)}");
        }
    }

    public async Task ListAsync(CancellationToken cancellationToken)
    {
        var entries = await ChainCatalog.ListAsync(bucket, new(), cancellationToken);
        foreach (var system in entries.GroupBy(static entry => entry.System)
            .OrderBy(static all => all.Max(static one => one.Chosen?.Segment.At)))
        {
            Write(null, $"system {system.Key}");
            foreach (var (_, keyspace, spans, _, _) in system)
            {
                if (spans.Count == 0)
                {
                    Write(new { System = system.Key, Keyspace = keyspace, Points = 0 }, $"  {keyspace}\tno point yet");
                }

                foreach (var (at, (first, last, points, isContinuous)) in spans.Index())
                {
                    Write(
                        new { System = system.Key, Keyspace = keyspace, Points = points, First = first, Last = last },
                        $"  {keyspace}\t{BackupManifest.Precisely(first)}" + (points > 1 ? $" to {BackupManifest.Precisely(last)}" : "")
                            + $"\t{Counted.Of(points, "point")}{(isContinuous && at < spans.Count - 1 ? ", then a gap" : "")}");
                }
            }
        }
    }

    public Task VerifyAsync(PointQuery query, CancellationToken cancellationToken) => NameDamageAsync(async () =>
    {
        var choice = await ChainCatalog.ChooseAsync(bucket, query, Progress, cancellationToken);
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

    public async Task ForgetAsync(PointQuery query, bool isConfirmed, CancellationToken cancellationToken)
    {
        var entries = await ChainCatalog.ListAsync(bucket, query, cancellationToken);
        var system = entries.Select(static entry => entry.System).Distinct().ToArray() switch
        {
            [] => throw new CommandException(ExitCode.WrongUsage, $"{bucket.Address} has no such backups"),
            [var only] => only,
            _ => throw ChainCatalog.AskForSystem(bucket.Address, entries),
        };
        var plans = new List<(string Keyspace, ChainName[] Chains, bool Spares)>();
        foreach (var entry in entries)
        {
            // If a name was used again, its newest keyspace is probably alive.
            var all = await (await bucket.ListChainsAsync(entry.Keyspace, cancellationToken)).ToAsyncEnumerable()
                .Where(chain => chain.System == system).Where(HasObjectsAsync).ToArrayAsync(cancellationToken);
            var former = query.Keyspaces is null ? [] : Array.FindAll(all, chain => chain.Origin != all[^1].Origin);
            plans.Add(former is [] ? (entry.Keyspace, all, false) : (entry.Keyspace, former, true));
        }

        if (!isConfirmed)
        {
            var names = plans.Select(static one => one.Spares ? $"the former keyspaces named {one.Keyspace}" : one.Keyspace);
            throw new CommandException(
                ExitCode.WrongUsage,
                $"this would delete all backups of {string.Join(", ", names)} of system {system} permanently. Add --yes");
        }

        foreach (var (keyspace, chains, spares) in plans)
        {
            foreach (var chain in chains)
            {
                await Retention.DeleteAsync(bucket, chain, cancellationToken);
            }

            Write(
                new { System = system, Keyspace = keyspace, Chains = chains.Length },
                $"{keyspace}: {Counted.Of(chains.Length, "chain")} deleted"
                    + (spares ? ". Those of the newest keyspace of that name stay. The same command would now delete them" : ""));
        }

        // Some services go on listing an empty folder.
        async ValueTask<bool> HasObjectsAsync(ChainName chain, CancellationToken stop) =>
            await bucket.ListAsync(chain.Parts, stop) is [_, ..] || await bucket.ListAsync(chain.Log, stop) is [_, ..];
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
