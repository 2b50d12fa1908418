using MultiDc.Client;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Loading;

/// <summary>Hands the rows of a file to a <see cref="BulkWriter"/>, shows how far it is, and keeps the checkpoint.</summary>
internal sealed class RowLoader(ClientWork work, string keyspace, Surroundings surroundings, LoadProgress progress)
{
    // A shard checks its quota before it takes a batch. So all batches under way can exceed it, but only by this part of it.
    private const int QuotaParts = 16;

    private static readonly TimeSpan CheckpointPeriod = TimeSpan.FromMilliseconds(500);

    /// <summary>Null if the user has not chosen it.</summary>
    public required int? Concurrency { get; init; }

    /// <summary>All rows, if the file was read before.</summary>
    public required RowDigest? Digest { get; init; }

    /// <summary>True if rows before the checkpoint are left out.</summary>
    public required bool Resumes { get; init; }

    /// <summary>The addresses by which the system was reached.</summary>
    public required string Addresses { get; init; }

    /// <summary>Loads all rows; a cancellation counts as the failure of the rows that are under way.</summary>
    /// <param name="lines">The rows; problems among them are told and passed over.</param>
    /// <param name="describe">Words a problem.</param>
    /// <param name="cancellationToken">Begins no further row.</param>
    public async Task<LoadSummary> LoadAsync(
        IEnumerable<RowLine> lines, Func<RowProblem, string> describe, CancellationToken cancellationToken)
    {
        var startedAt = surroundings.Time.GetTimestamp();
        var keyspaces = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false);
        if (Resumes && keyspaces is null)
        {
            // Beginning at the first row would overwrite what others have written since the checkpoint.
            throw new CommandException(ExitCode.Unavailable, "nothing was loaded: no datacenter returned its keyspaces");
        }

        var found = keyspaces?.FirstOrDefault(one => one.Name == keyspace);
        var checkpoint = found is not null && LoadCheckpoint.FolderOf(surroundings.Variable, "loads") is { } folder
            ? new LoadCheckpoint(folder, LoadCheckpoint.TargetOf(found, Addresses), Digest, progress.Notice)
            : null;
        var before = Resumes ? await FindStartAsync(checkpoint, cancellationToken).ConfigureAwait(false) : 0;
        if (before == 0)
        {
            checkpoint?.DeleteAll();
        }

        // If the keyspace is dropped and created again meanwhile, the new one would silently lack the first rows.
        var client = (work.Client as IBindableClient)?.BindToFirstKeyspace() ?? work.Client;
        await using var writer = new BulkWriter(client, keyspace, found, work.Timeout, Concurrency, cancellationToken)
        {
            BatchBytes = Math.Min(
                BulkWriter.DefaultBatchBytes,
                (found?.MaxShardBytes ?? long.MaxValue) / QuotaParts / (Concurrency ?? BulkWriter.DefaultConcurrency)),
            Time = surroundings.Time,
            OnDelay = progress.Notice,
        };
        using var timer = new PeriodicTimer(CheckpointPeriod, surroundings.Time);
        var reporting = ReportAsync();
        var (rows, skipped, skippedLines) = (0L, 0L, new LineNumbers());
        var expired = 0L;
        var ofProcesses = 0L;
        var isOfConsul = found is not null && ProcessRecords.IsOfConsul(found);
        RowProblem? endedBy = null;
        var checkedRows = Digest is null ? null : new CheckedRows(Digest);
        try
        {
            await AddAllAsync().ConfigureAwait(false);
            await writer.CompleteAsync().ConfigureAwait(false);
        }
        finally
        {
            timer.Dispose();
            await reporting.ConfigureAwait(false);
        }

        var (loaded, rejected, unknown) = writer.Counts;
        if (before + loaded + expired + ofProcesses < rows)
        {
            checkpoint?.Save(before + writer.WrittenWithoutGap);
        }
        else
        {
            checkpoint?.Delete();
        }

        return new()
        {
            Loaded = loaded,
            LoadedBefore = before,
            Expired = expired,
            OfProcesses = ofProcesses,
            CheckpointRows = checkpoint?.Rows ?? 0,
            Skipped = skipped,
            SkippedLines = skipped > 0 ? skippedLines : null,
            Rejected = rejected,
            Unknown = unknown,
            NotTried = Math.Max(0, (Digest?.Rows ?? rows) - before - loaded - expired - ofProcesses - rejected - unknown),
            Elapsed = surroundings.Time.GetElapsedTime(startedAt),
            FirstFailure = writer.Failure,
            EndedBy = endedBy,
            HasFileChanged = checkedRows is { HasChanged: true },
        };

        async Task AddAllAsync()
        {
            try
            {
                foreach (var line in checkedRows?.Read(lines) ?? lines)
                {
                    if (line is not Row row)
                    {
                        skipped++;
                        skippedLines.Add(line.LineNumber);
                        var problem = (RowProblem)line;
                        endedBy = problem.EndsFile ? problem : endedBy;
                        progress.Notice(describe(problem));
                        continue;
                    }

                    var goesOn = ++rows <= before ? !cancellationToken.IsCancellationRequested : await AddAsync(row).ConfigureAwait(false);

                    // Without a digest, only reading on tells how many rows are not tried.
                    if (!goesOn && Digest is not null)
                    {
                        rows = Digest.Rows;
                        return;
                    }
                }
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                // A pipe that had no more to say for now.
            }
        }

        // A checkpoint does not count the rows that are left out, so a resumed load can repeat as many rows, but never misses one.
        ValueTask<bool> AddAsync(Row row)
        {
            if (row.IsOfProcess(isOfConsul))
            {
                ofProcesses++;
                return new(!cancellationToken.IsCancellationRequested);
            }

            var left = row.Expires - surroundings.Time.GetUtcNow();
            if (left <= TimeSpan.Zero)
            {
                expired++;
                return new(!cancellationToken.IsCancellationRequested);
            }

            return writer.AddAsync(new(PutOf(row, left), row.LineNumber));
        }

        async Task ReportAsync()
        {
            while (await timer.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false))
            {
                checkpoint?.Save(before + writer.WrittenWithoutGap);
                progress.Show(before + writer.Counts.Written, Digest?.Rows, "loaded");
            }
        }
    }

    private static WriteOperation PutOf(Row row, TimeSpan? left)
    {
        if (left is not { } life)
        {
            return new PutOperation(row.KeyBytes, row.ValueBytes);
        }

        var ticks = Math.Clamp(life.Ticks, TimeToLive.MinLength.Ticks, TimeToLive.MaxLength.Ticks);
        return new ExpiringPutOperation(row.KeyBytes, row.ValueBytes, new(TimeSpan.FromTicks(ticks)));
    }

    private async Task<long> FindStartAsync(LoadCheckpoint? checkpoint, CancellationToken cancellationToken)
    {
        if (checkpoint?.Read() is not (> 0 and long rows) || Digest?.FirstKey is not { } key)
        {
            progress.Notice($"Beginning at the first row: there is no checkpoint of these rows for keyspace {Shown.Quoted(keyspace)}");
            return 0;
        }

        // Somebody may have emptied the keyspace since, or restored a backup over it.
        switch (await work.Client.GetAsync(keyspace, key, ReadLevel.Linearizable, work.Timeout, cancellationToken).ConfigureAwait(false))
        {
            case ReadRejected no:
                throw new CommandException(
                    CommandOutcomes.ExitCodeOf(no), $"nothing was loaded: {Outcomes.Describe(no.Reason, no.Detail)}");
            case ReadServed { Entry: null }:
                progress.Notice($"Beginning at the first row: key {Shown.Quoted(key)} was deleted since the checkpoint");
                return 0;
            default:
                progress.Notice($"Going on after {Counted.Of(rows, "row")}");
                return rows;
        }
    }
}
