using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>The times and revisions of a <see cref="ChainPoint"/>.</summary>
internal sealed record FoundPoint(DateTimeOffset From, DateTimeOffset To, ExactCut Cut, bool IsOneMoment = false);

/// <summary>Chooses the revisions of a chain's next point, and waits until the log has them.</summary>
/// <param name="work">The system.</param>
/// <param name="log">The chain.</param>
/// <param name="afterCut">The parts of transactions after an earlier point. Null if they are not known.</param>
internal sealed class PointFinder(ChainWork work, ChainLog log, List<SeenPart>? afterCut)
{
    public const int MaxSeenParts = 300_000;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(50);

    // Between searches that may pause writes. After a failure, the wait begins shorter and doubles.
    private static readonly TimeSpan PauseEvery = TimeSpan.FromMinutes(5);

    private readonly Lock gate = new();
    private List<SeenPart>? seen = afterCut;
    private (long At, TimeSpan Wait) paused;
    private BackupException? failure;
    private bool hasAnnouncedPauses;

    /// <summary>Must come before the log gets the revision.</summary>
    public void Note(SeenPart part)
    {
        lock (gate)
        {
            seen = seen?.Count < MaxSeenParts ? seen : null;
            seen?.Add(part);
        }
    }

    /// <summary>Null if writes would have to pause again too soon.</summary>
    /// <exception cref="BackupException">A shard did not answer, or the watch is behind.</exception>
    public async Task<FoundPoint?> FindAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var (source, from, before) = (work.Source, work.Time.GetUtcNow(), log.Position);
        if (NeedsOneMoment(keyspace) && failure is null)
        {
            return await FindInPauseAsync(keyspace, cancellationToken).ConfigureAwait(false);
        }

        if (keyspace.HasTransactions && seen is null)
        {
            return work.Time.GetElapsedTime(paused.At) >= paused.Wait
                ? await FindInPauseAsync(keyspace, cancellationToken).ConfigureAwait(false)
                : failure is null ? null : throw new BackupException(failure.Error, failure.Message);
        }

        Change(parts => parts ?? (keyspace.HasTransactions ? null : []));
        var least = ExactCut.Later(before, await ReadRevisionsAsync().ConfigureAwait(false));
        var to = work.Time.GetUtcNow();
        await ReachAsync(least, cancellationToken).ConfigureAwait(false);
        for (var begunAt = work.Time.GetTimestamp(); work.Time.GetElapsedTime(begunAt) < Patience && CopySeen() is { } known;)
        {
            if (ExactCut.Find(least, known) is { } cut)
            {
                // A part is noted a moment before its changes.
                var all = known.Aggregate(least, static (token, one) =>
                    one.At.Revision > token.RevisionOf(one.At.Shard)?.Value ? token.With(one.At.Shard, new(one.At.Revision)) : token);
                await ReachAsync(all, cancellationToken).ConfigureAwait(false);
                Change(parts => parts?.FindAll(one => !cut.Contains(one.At)));

                // The keyspace's first stream may have come with these very revisions.
                return NeedsOneMoment(keyspace)
                    ? await FindInPauseAsync(keyspace, cancellationToken).ConfigureAwait(false)
                    : new(from, to, cut);
            }

            await Task.Delay(LookPause * 4, work.Time, cancellationToken).ConfigureAwait(false);
            if (work.Time.GetElapsedTime(begunAt) > UsualWait)
            {
                // A decision is older than its other parts. So the watch has passed it at revisions that were read after them.
                await ReachAsync(await ReadRevisionsAsync().ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
                Change(parts => parts is null ? null : ExactCut.WithoutOrphans(parts, known));
            }
        }

        Change(static _ => null);
        throw BackupProblem.Of(keyspace.Name, RejectionReason.Unavailable, "a committed transaction has not ended in all its shards");

        Task<WatchToken> ReadRevisionsAsync() =>
            CommonMoment.ReadRevisionsAsync(source.Client, keyspace, source.Timeout, cancellationToken);
    }

    // Whole transactions are not enough for streams. If the shards were read one after the other, a point could have a stream's cursor,
    // but lack the consumer's write that came just before it.
    private bool NeedsOneMoment(KeyspaceDescriptor keyspace) => keyspace is { HasTransactions: true, ShardCount: > 1 } && log.HasStreams;

    private void AnnouncePause(KeyspaceDescriptor keyspace)
    {
        if (!NeedsOneMoment(keyspace))
        {
            work.Source.Progress.Notice($"{keyspace.Name}: writes may have been paused to take a consistent snapshot");
        }
        else if (!hasAnnouncedPauses)
        {
            hasAnnouncedPauses = true;
            work.Source.Progress.Notice($"{keyspace.Name}: it has streams, so each restore point may pause writes briefly");
        }
    }

    // No part that writes is open at such a cut. One that only reads may end after it, and is then an orphan without changes.
    private async Task<FoundPoint> FindInPauseAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        ExactCut? cut = null;
        var retryWait = failure is null ? 3 * work.PointEvery : 2 * paused.Wait;
        failure = null;
        Change(static _ => []);
        try
        {
            var moment = await CommonMoment.FindAsync(work.Source.Client, [keyspace], work.Source.Timeout, work.Time, cancellationToken)
                .ConfigureAwait(false);
            AnnouncePause(keyspace);
            await ReachAsync(moment.Revisions[keyspace.Name], cancellationToken).ConfigureAwait(false);
            cut = new(moment.Revisions[keyspace.Name], []);
            return new(moment.From, moment.To, cut, IsOneMoment: true);
        }
        catch (BackupException exception)
        {
            failure = exception;
            throw;
        }
        finally
        {
            paused = (work.Time.GetTimestamp(), cut is null && retryWait < PauseEvery ? retryWait : PauseEvery);
            Change(parts => cut is null ? null : parts?.FindAll(one => !cut.Contains(one.At)));
        }
    }

    private async Task ReachAsync(WatchToken goal, CancellationToken cancellationToken)
    {
        for (var begunAt = work.Time.GetTimestamp(); !ExactCut.Reaches(log.Position, goal);)
        {
            await (work.Time.GetElapsedTime(begunAt) < Patience ? Task.Delay(LookPause, work.Time, cancellationToken)
                : throw BackupProblem.Of(Names.KeyspaceOf(goal.Keyspace), RejectionReason.Unavailable, "its changes do not arrive"))
                .ConfigureAwait(false);
        }
    }

    private SeenPart[]? CopySeen()
    {
        lock (gate)
        {
            return seen?.ToArray();
        }
    }

    private void Change(Func<List<SeenPart>?, List<SeenPart>?> change)
    {
        lock (gate)
        {
            seen = change(seen);
        }
    }
}
