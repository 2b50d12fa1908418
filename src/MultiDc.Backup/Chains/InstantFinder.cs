using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>The outcome of one search for an instant.</summary>
/// <param name="Moment">Null if no keyspace has one.</param>
/// <param name="Contents">See <see cref="ChainPoint.Contents"/>.</param>
/// <param name="Failures">Why keyspaces are not part of it, by name.</param>
internal sealed record SystemInstant(
    CommonMoment? Moment, IReadOnlyDictionary<string, string> Contents, IReadOnlyDictionary<string, BackupException> Failures);

/// <summary>Finds the instants at which all chains make their restore points, so that these fit together.</summary>
internal sealed class InstantFinder(ChainWork work) : IDisposable
{
    // Searches that fail although all shards answer have paused writes in vain.
    private static readonly TimeSpan LongestRest = TimeSpan.FromMinutes(5);

    private readonly Lock gate = new();
    private readonly SemaphoreSlim turn = new(1);

    // By group: the chains that the next instant waits for, and those that wait for it.
    private readonly HashSet<string> awaited = [];
    private readonly List<string> waiting = [];
    private TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long begun;

    // Only for the holder of the turn.
    private (long Number, SystemInstant? Instant) last;
    private (long Since, TimeSpan Length) rest;
    private TimeSpan restAfterFailure;

    /// <summary>The keyspaces of a backup that has only some. Null: all.</summary>
    public IReadOnlyCollection<string>? Only { get; set; }

    public KeyspaceDescriptor[] Keyspaces =>
        [.. work.View.Keyspaces.Where(one => !one.HasRegisters && (Only is null || Only.Contains(one.Name)))];

    /// <summary>Makes the next instant wait until each keyspace has been scanned. Chains that end at their first point need that.</summary>
    public void AwaitAll() => Change(() => awaited.UnionWith(Keyspaces.Select(static one => one.Group)));

    public bool Awaits(KeyspaceDescriptor keyspace)
    {
        lock (gate)
        {
            return awaited.Contains(keyspace.Group);
        }
    }

    /// <summary>A keyspace that fails must not hold back the backups of the others.</summary>
    public void Excuse(KeyspaceDescriptor keyspace) => Change(() => awaited.Remove(keyspace.Group));

    /// <summary>Returns an instant after this call. The first caller searches for all who are waiting.</summary>
    public async Task<SystemInstant> NextAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var wanted = Volatile.Read(ref begun) + 1;
        Change(() => waiting.Add(keyspace.Group));
        try
        {
            await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                if (last.Number < wanted)
                {
                    await WaitUntilDueAsync(cancellationToken).ConfigureAwait(false);
                    var number = Interlocked.Increment(ref begun);
                    last = (number, await SearchAsync(cancellationToken).ConfigureAwait(false));
                }

                return last.Instant!;
            }
            finally
            {
                turn.Release();
            }
        }
        finally
        {
            Change(() => waiting.Remove(keyspace.Group));
        }
    }

    public void Dispose() => turn.Dispose();

    private void Change(Action change)
    {
        lock (gate)
        {
            change();
            changed.SetResult();
            changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private async Task WaitUntilDueAsync(CancellationToken cancellationToken)
    {
        if (rest.Length > TimeSpan.Zero && rest.Length - work.Time.GetElapsedTime(rest.Since) is { Ticks: > 0 } left)
        {
            await Task.Delay(left, work.Time, cancellationToken).ConfigureAwait(false);
        }

        // The period notices keyspaces that are gone.
        while (FindObstacle() is { } change)
        {
            await (await Task.WhenAny(change, Task.Delay(work.PointEvery, work.Time, cancellationToken)).ConfigureAwait(false))
                .ConfigureAwait(false);
        }
    }

    private Task? FindObstacle()
    {
        lock (gate)
        {
            return Array.Exists(Keyspaces, one => awaited.Contains(one.Group) && !waiting.Contains(one.Group)) ? changed.Task : null;
        }
    }

    private async Task<SystemInstant> SearchAsync(CancellationToken cancellationToken)
    {
        var begunAt = work.Time.GetTimestamp();
        var all = Keyspaces;
        var served = Array.FindAll(all, Awaits);
        var failures = new Dictionary<string, BackupException>();
        var (moment, failure) = await TryFindAsync(all, cancellationToken).ConfigureAwait(false);
        if (failure is not null)
        {
            await FindSilentAsync(all, failures, cancellationToken).ConfigureAwait(false);
        }

        // The restore points of the other keyspaces can still be restored without the silent ones.
        var answering = Array.FindAll(all, one => !failures.ContainsKey(one.Name));
        if (failures.Count > 0 && work.Observer is not null)
        {
            (moment, failure) = await TryFindAsync(answering, cancellationToken).ConfigureAwait(false);
        }

        if (failure is not null)
        {
            Array.ForEach(answering, one => failures.Add(one.Name, failure));
        }
        else if (answering.Length > 0)
        {
            Change(() => awaited.ExceptWith(served.Select(static one => one.Group)));
        }

        PlanRest(begunAt, wasInVain: failure is not null);
        return new(moment, all.ToDictionary(static one => one.Name, one => ContentsOf(one.Name, moment)), failures);
    }

    // Even after a slow search, all chains get the time to store their points and return.
    private void PlanRest(long begunAt, bool wasInVain)
    {
        var doubled = TimeSpan.FromTicks(Math.Clamp(2 * restAfterFailure.Ticks, work.PointEvery.Ticks, LongestRest.Ticks));
        restAfterFailure = wasInVain ? doubled : TimeSpan.Zero;
        TimeSpan[] lengths = [work.PointEvery - work.Time.GetElapsedTime(begunAt), work.PointEvery / 2, restAfterFailure];
        rest = (work.Time.GetTimestamp(), work.Observer is null ? TimeSpan.Zero : lengths.Max());
    }

    private static string ContentsOf(string keyspace, CommonMoment? moment) =>
        moment?.LastChanges.GetValueOrDefault(keyspace) is { } changes ? ChainName.HashOf(changes.ToString()) : "";

    private async Task<(CommonMoment? Moment, BackupException? Failure)> TryFindAsync(
        KeyspaceDescriptor[] keyspaces, CancellationToken cancellationToken)
    {
        try
        {
            var source = work.Source;
            return (await CommonMoment.FindAsync(source.Client, keyspaces, source.Timeout, work.Time, cancellationToken)
                .ConfigureAwait(false), null);
        }
        catch (BackupException exception)
        {
            return (null, exception);
        }
    }

    private Task FindSilentAsync(
        KeyspaceDescriptor[] keyspaces, Dictionary<string, BackupException> failures, CancellationToken cancellationToken) =>
        Task.WhenAll(keyspaces.Select(async keyspace =>
        {
            try
            {
                await CommonMoment.ReadRevisionsAsync(work.Source.Client, keyspace, work.Source.Timeout, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (BackupException exception)
            {
                lock (gate)
                {
                    failures.Add(keyspace.Name, exception);
                }
            }
        }));
}
