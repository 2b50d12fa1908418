using MultiDc.Grains;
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
    private const int PeriodsUntilExcuse = 30;

    // Searches that fail although all shards answer have paused writes in vain.
    private static readonly TimeSpan LongestRest = TimeSpan.FromMinutes(5);

    // Chains that skipped different instants might never have one in common.
    private static readonly TimeSpan PatienceWithLateChains = TimeSpan.FromSeconds(15);

    private readonly Lock gate = new();
    private readonly SemaphoreSlim turn = new(1);

    // By group: the chains that the next instant waits for, and those that wait for it.
    private readonly HashSet<string> awaited = [];
    private readonly List<string> waiting = [];
    private TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long begun;
    private int rounds;

    // Only for the holder of the turn.
    private (long Number, SystemInstant? Instant) last;
    private (long Since, TimeSpan Length) rest;
    private TimeSpan restAfterFailure;
    private string[] lastServed = [];

    /// <summary>The keyspaces of a backup that has only some. Null: all.</summary>
    public IReadOnlyCollection<string>? Only { get; set; }

    public KeyspaceDescriptor[] Keyspaces =>
        [.. work.View.Keyspaces.Where(one => !one.HasRegisters && (Only is null || Only.Contains(one.Name)))];

    /// <summary>Makes the next instant wait until each keyspace has been scanned. Chains that end at their first point need that.</summary>
    public void AwaitAll() => Change(() =>
    {
        rounds++;
        awaited.UnionWith(Keyspaces.Select(static one => one.Group));
    });

    public bool Awaits(KeyspaceDescriptor keyspace)
    {
        lock (gate)
        {
            return awaited.Contains(keyspace.Group);
        }
    }

    /// <summary>A keyspace that fails must not hold back the backups of the others.</summary>
    public void Excuse(KeyspaceDescriptor keyspace) => Change(() => awaited.Remove(keyspace.Group));

    /// <summary>Repeats an attempt until it succeeds, and excuses the keyspace if it keeps failing.</summary>
    public Task RepeatAsync(KeyspaceDescriptor keyspace, Func<Task> attempt, CancellationToken cancellationToken)
    {
        long? firstFailure = null;
        return work.RepeatAsync(
            async () =>
            {
                try
                {
                    await attempt().ConfigureAwait(false);
                }
                catch (BackupException)
                {
                    firstFailure ??= work.Time.GetTimestamp();
                    if (work.Time.GetElapsedTime(firstFailure.Value) >= PeriodsUntilExcuse * work.PointEvery)
                    {
                        Excuse(keyspace);
                    }

                    throw;
                }
            },
            cancellationToken);
    }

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
            var late = work.Time.GetElapsedTime(rest.Since) < PatienceWithLateChains ? lastServed : [];
            var absent = Keyspaces.Select(static one => one.Group).Except(waiting);
            return absent.Any(group => awaited.Contains(group) || late.Contains(group)) ? changed.Task : null;
        }
    }

    private async Task<SystemInstant> SearchAsync(CancellationToken cancellationToken)
    {
        var begunAt = work.Time.GetTimestamp();
        var all = Keyspaces;
        int round;
        lock (gate)
        {
            round = rounds;
            lastServed = [.. waiting];
        }

        var failures = all.Where(static one => one.IsRestoring).ToDictionary(
            static one => one.Name, static one => BackupProblem.Of(one.Name, RejectionReason.NotReady, "it is being restored"));
        var answering = Array.FindAll(all, one => !failures.ContainsKey(one.Name));
        var (moment, failure) = await TryFindAsync(answering, cancellationToken).ConfigureAwait(false);

        // The restore points of the other keyspaces can still be restored without the silent ones.
        if (failure is not null && work.Observer is not null
            && await FindSilentAsync(answering, cancellationToken).ConfigureAwait(false) is { Count: > 0 } silent)
        {
            failures = failures.Concat(silent).ToDictionary();
            answering = Array.FindAll(all, one => !failures.ContainsKey(one.Name));
            (moment, failure) = await TryFindAsync(answering, cancellationToken).ConfigureAwait(false);
        }

        if (failure is not null)
        {
            Array.ForEach(answering, one => failures.Add(one.Name, failure));
        }
        else if (answering.Length > 0)
        {
            EndRound(round);
        }

        PlanRest(begunAt, wasInVain: failure is not null);
        return new(moment, all.ToDictionary(static one => one.Name, one => ContentsOf(one.Name, moment)), failures);
    }

    // A round that has begun during the search still needs its own instant.
    private void EndRound(int round)
    {
        lock (gate)
        {
            if (round == rounds)
            {
                awaited.Clear();
            }
        }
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

    // A keyspace that is so slow that the pauses of the others end too early counts as silent, unless all are.
    private async Task<Dictionary<string, BackupException>> FindSilentAsync(
        KeyspaceDescriptor[] keyspaces, CancellationToken cancellationToken)
    {
        var probes = await Task.WhenAll(keyspaces.Select(one => ProbeAsync(one, cancellationToken))).ConfigureAwait(false);
        var isAnyQuick = Array.Exists(probes, static probe => probe.Failure is null);
        return probes.Where(probe => probe.Failure is not null && (isAnyQuick || !probe.HasAnswered))
            .ToDictionary(static probe => probe.Keyspace, static probe => probe.Failure!);
    }

    private async Task<Probe> ProbeAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var begunAt = work.Time.GetTimestamp();
        try
        {
            await CommonMoment.ReadRevisionsAsync(work.Source.Client, keyspace, work.Source.Timeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (BackupException exception)
        {
            return new(keyspace.Name, HasAnswered: false, exception);
        }

        var tooSlow = work.Time.GetElapsedTime(begunAt) > Cut.MaxPause / 2
            ? BackupProblem.Of(keyspace.Name, RejectionReason.Unavailable, "it answers too slowly for a consistent snapshot")
            : null;
        return new(keyspace.Name, HasAnswered: true, tooSlow);
    }

    private sealed record Probe(string Keyspace, bool HasAnswered, BackupException? Failure);
}
