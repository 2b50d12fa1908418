using System.Runtime.CompilerServices;
using MultiDc.Grains;

namespace MultiDc.Client.Snapshots;

/// <summary>One call for a scan, a count or a snapshot.</summary>
/// <param name="Keys">The request for each shard's first page.</param>
/// <param name="Timeout">The timeout of each request.</param>
/// <param name="Time">The clock.</param>
/// <param name="Jitter">Returns numbers in [0, 1).</param>
internal sealed record SnapshotCall(ScanRequest Keys, TimeSpan Timeout, TimeProvider Time, Func<double> Jitter)
{
    /// <summary>Entries beyond this size go to a temporary file, and so do changes.</summary>
    public long MemoryBytes { get; init; } = 16 << 20;
}

/// <summary>Reads keys consistently, and starts over if the keyspace is split or the replicas lose the changes that it needs.</summary>
/// <remarks>All methods throw <see cref="MultiDcUnavailableException"/> if there is no result.</remarks>
internal static class SnapshotReader
{
    // One attempt at a large scan can take longer than the timeout.
    private const int LeastAttempts = 4;

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(1);

    /// <summary>Returns the first entry when all have been read, because only then is it known which transactions they contain.</summary>
    public static async IAsyncEnumerable<KeyValueEntry> ScanAsync(
        ISnapshotSource source, SnapshotCall call, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var read = await RepeatAsync(source, call, "scans", ReadAsync, cancellationToken).ConfigureAwait(false);
        using var entries = read.Attempt.EntriesAt(read.Result).GetEnumerator();
        while (MoveNext(entries))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return entries.Current;
        }

        async Task<WatchToken> ReadAsync(SnapshotAttempt attempt)
        {
            await attempt.TryScanAsync(long.MaxValue, cancellationToken).ConfigureAwait(false);
            return await attempt.FindWholeCutAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    public static async Task<long> CountAsync(ISnapshotSource source, SnapshotCall call, CancellationToken cancellationToken)
    {
        using var read = await RepeatAsync(source, call, "counts", attempt => attempt.CountAsync(cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        return read.Result;
    }

    public static async Task<KeyspaceSnapshot> ReadAsync(
        ISnapshotSource source, SnapshotCall call, SnapshotOptions options, CancellationToken cancellationToken)
    {
        using var read = await RepeatAsync(
            source, call with { MemoryBytes = options.MaxBytes }, "consistent snapshots", ReadOnceAsync, cancellationToken)
            .ConfigureAwait(false);
        return read.Result;

        async Task<KeyspaceSnapshot> ReadOnceAsync(SnapshotAttempt attempt)
        {
            if (!await attempt.TryScanAsync(options.MaxBytes, cancellationToken).ConfigureAwait(false))
            {
                throw TooLarge(options);
            }

            var finding = options.RequireOneInstant
                ? attempt.FindInstantAsync(options.MayPauseWrites, cancellationToken)
                : attempt.FindWholeCutAsync(cancellationToken);
            var cut = await finding.ConfigureAwait(false);
            var token = await attempt.TokenOfAsync(cut, cancellationToken).ConfigureAwait(false);
            var entries = new List<KeyValueEntry>();
            var bytes = 0L;
            foreach (var entry in attempt.EntriesAt(cut))
            {
                entries.Add(entry);
                bytes += SnapshotFormats.SizeOf(entry.Key, entry);
                if (bytes > options.MaxBytes)
                {
                    throw TooLarge(options);
                }
            }

            return new(entries, token);
        }
    }

    private static async Task<Finished<T>> RepeatAsync<T>(
        ISnapshotSource source, SnapshotCall call, string what, Func<SnapshotAttempt, Task<T>> read, CancellationToken cancellationToken)
    {
        if (WatchFilter.Prefix(call.Keys.Prefix).DescribeProblem() is { } problem)
        {
            throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, problem);
        }

        var deadline = new Deadline(call.Time, call.Timeout);
        var backoff = new Backoff(FirstDelay, LongestDelay);
        var keyspace = await source.FindAsync(gone: null, cancellationToken).ConfigureAwait(false);
        for (var attempts = 1; ; attempts++)
        {
            if (keyspace.HasRegisters)
            {
                throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(keyspace.Name, what));
            }

            var tried = keyspace;
            string obstacle;
            try
            {
                return await TryAsync(new(source, keyspace, call), read).ConfigureAwait(false);
            }
            catch (WatchCompactedException lost)
            {
                obstacle = $"the replicas of shard {lost.Shard} no longer had the changes that were made during the scan. If that recurs, "
                    + "raise WatchHistoryBytesPerReplica and WatchHistoryBytes of the silos";
            }
            catch (MultiDcUnavailableException gone) when (gone.Reason == RejectionReason.UnknownKeyspace)
            {
                obstacle = $"the keyspace was split or dropped ({gone.Message})";
                keyspace = await source.FindAsync(keyspace, cancellationToken).ConfigureAwait(false);
            }

            var delay = keyspace.Group == tried.Group ? backoff.Next() : TimeSpan.Zero;
            if (attempts >= LeastAttempts && delay >= deadline.Remaining)
            {
                throw new MultiDcUnavailableException(RejectionReason.Unavailable, $"the scan failed {attempts} times, because {obstacle}");
            }

            await Task.Delay(delay, call.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task<Finished<T>> TryAsync<T>(SnapshotAttempt attempt, Func<SnapshotAttempt, Task<T>> read)
    {
        try
        {
            return new(attempt, await read(attempt).ConfigureAwait(false));
        }
        catch (Exception exception)
        {
            attempt.Dispose();
            if (exception is IOException or UnauthorizedAccessException)
            {
                throw NoRoom(exception);
            }

            throw;
        }
    }

    private static bool MoveNext(IEnumerator<KeyValueEntry> entries)
    {
        try
        {
            return entries.MoveNext();
        }
        catch (IOException exception)
        {
            throw NoRoom(exception);
        }
    }

    private static MultiDcUnavailableException NoRoom(Exception cause) => new(
        RejectionReason.LimitReached,
        $"a large scan needs a temporary file in {Path.GetTempPath()} ({cause.Message}). Set TMPDIR to a writable folder with enough "
            + $"space, or read pages with {nameof(MultiDcKeyspace.ScanPagedAsync)} or --limit");

    private static MultiDcUnavailableException TooLarge(SnapshotOptions options) => new(
        RejectionReason.LimitReached,
        $"the snapshot needs more than {options.MaxBytes} bytes of memory. Use a longer prefix, raise "
            + $"{nameof(SnapshotOptions)}.{nameof(SnapshotOptions.MaxBytes)}, or use a scan or 'multidc backup create'");

    private sealed record Finished<T>(SnapshotAttempt Attempt, T Result) : IDisposable
    {
        public void Dispose() => Attempt.Dispose();
    }
}
