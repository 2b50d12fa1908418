using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Gives keyspaces one point each, at the same instant, for a command. It continues the chains of an unfinished command.</summary>
internal static class ChainCreation
{
    private const int MaxBeginnings = 4;

    /// <summary>Returns the finished writers, in the order of the keyspaces.</summary>
    public static async Task<ChainWriter[]> RunAsync(ChainWork work, IReadOnlyCollection<string> names, CancellationToken cancellationToken)
    {
        CreateRun.RequireNoRestore(work.Source, work.View.Keyspaces.Where(one => names.Contains(one.Name)));
        work.Instants.Only = names;
        var endedChains = new HashSet<ChainName>();
        for (var beginnings = 1; ; beginnings++)
        {
            var writers = new List<ChainWriter>();
            foreach (var name in names)
            {
                var keyspace = work.View.Keyspaces.FirstOrDefault(one => one.Name == name)
                    ?? throw BackupProblem.Of(name, RejectionReason.Unavailable, "it was dropped");
                writers.Add(await OpenAsync(work, keyspace, endedChains, cancellationToken).ConfigureAwait(false));
            }

            work.Instants.AwaitAll();
            if (await RunAllAsync(writers, cancellationToken).ConfigureAwait(false) is not var (ended, cause))
            {
                return [.. writers];
            }

            if (beginnings == MaxBeginnings)
            {
                throw BackupProblem.Of(ended.Name.Keyspace, RejectionReason.Unavailable, cause.Message);
            }

            await work.LookAsync(cancellationToken).ConfigureAwait(false);
            work.Source.Progress.Notice($"{ended.Name.Keyspace}: its keys are read again: {cause.Message}");
            endedChains.Add(ended.Name);
        }
    }

    private static async Task<ChainWriter> OpenAsync(
        ChainWork work, KeyspaceDescriptor keyspace, HashSet<ChainName> endedChains, CancellationToken cancellationToken)
    {
        var last = (await work.ListOwnAsync(keyspace, ChainKind.Manual, cancellationToken).ConfigureAwait(false)).LastOrDefault();
        if (last is not null && !endedChains.Contains(last)
            && await work.Bucket.ListLogAsync(last, cancellationToken).ConfigureAwait(false) is { Points: [] } log
            && await ChainWriter.ResumeAsync(work, keyspace, log, cancellationToken).ConfigureAwait(false) is { } resumed)
        {
            return resumed;
        }

        return ChainWriter.Begin(work, keyspace, ChainKind.Manual, last);
    }

    // The first failure stops all writers. Null if all have finished.
    private static async Task<(ChainWriter Writer, ChainEndedException Cause)?> RunAllAsync(
        List<ChainWriter> writers, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var runs = writers.ConvertAll(writer => writer.RunAsync(stopping.Token));
        try
        {
            await foreach (var run in Task.WhenEach(runs).ConfigureAwait(false))
            {
                if (run.Exception?.InnerException is ChainEndedException cause)
                {
                    return (writers[runs.IndexOf(run)], cause);
                }

                await run.ConfigureAwait(false);
            }

            return null;
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(runs).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
