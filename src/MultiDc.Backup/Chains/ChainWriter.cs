using System.Text.Json;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>
/// Writes one chain. No page of the scan is older than the watch's start, or newer than a point, and the changes between have no hole. So
/// each point is true, also if another silo writes the same chain.
/// </summary>
/// <param name="work">What all chains share.</param>
/// <param name="keyspace">The keyspace.</param>
/// <param name="name">The chain.</param>
/// <param name="head">Where another writer has stopped. Null: the chain is new.</param>
internal sealed class ChainWriter(ChainWork work, KeyspaceDescriptor keyspace, ChainName name, ChainHead? head)
{
    public static readonly TimeSpan IdlePointEvery = TimeSpan.FromMinutes(10);

    // For the last segment of a writer that is stopped.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource finishing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly KeyspaceReader reader = new(work.Source, keyspace);
    private readonly ChainLeases leases = new(work.Source, keyspace, head?.Last.Leases);
    private readonly DateTimeOffset startedAt = work.Time.GetUtcNow();
    private ChainLog? opened;
    private ChainPoint? written;

    // A later point with the same content.
    private ChainPoint? idle;
    private int turns;
    private long dueAfterTicks;
    private volatile bool isAbandoned;

    public ChainName Name => name;

    /// <summary>The last point that this writer has stored.</summary>
    public DateTimeOffset? StoredUpTo { get; private set; }

    public bool IsFinished { get; private set; }

    /// <summary>True if the other keyspaces did not wait for the instant of its last point.</summary>
    public bool WasAlone { get; private set; }

    public bool IsAbandoned => isAbandoned;

    /// <summary>What the bucket has confirmed so far.</summary>
    public StoredChain Stored => new(name, opened?.StoredSegments ?? head?.Number + 1 ?? 0, opened?.Scan.Parts ?? 0);

    /// <summary>Begins a chain. It sorts after the last one, whatever the clocks say.</summary>
    public static ChainWriter Begin(ChainWork work, KeyspaceDescriptor keyspace, ChainKind kind, ChainName? last)
    {
        var at = ChainName.RoundUp(work.Time.GetUtcNow() is var now && last?.BegunAt > now ? last.BegunAt : now);
        return new(
            work, keyspace,
            new(keyspace.Name, at, work.SystemId, ChainName.OriginOf(work.ClusterId, keyspace), kind, work.Bucket.NewUnique()),
            null);
    }

    /// <summary>Null if the chain cannot go on. Nobody tells what has changed in registers, so theirs never can.</summary>
    public static async Task<ChainWriter?> ResumeAsync(
        ChainWork work, KeyspaceDescriptor keyspace, ListedChain chain, CancellationToken cancellationToken)
    {
        try
        {
            var head = keyspace.HasRegisters ? null
                : await ChainHead.ReadAsync(work.Bucket, chain, cancellationToken).ConfigureAwait(false);
            return head?.Last.To.Keyspace == keyspace.Group ? new(work, keyspace, chain.Name, head) : null;
        }
        catch (BackupDamagedException exception)
        {
            work.Source.Progress.Notice($"{keyspace.Name}: its chain cannot continue: {exception.Message}");
            return null;
        }
    }

    /// <summary>Stores a point after this time, even if nothing changes. It shows that the chain has no gap before a later one.</summary>
    public void StorePointAfter(DateTimeOffset time) => Volatile.Write(ref dueAfterTicks, time.UtcTicks);

    /// <summary>Ends the chain without another point. One that cannot be restored must not be the newest.</summary>
    public void Abandon() => isAbandoned = true;

    /// <summary>Ends the chain after one more point.</summary>
    public void Finish() => finishing.TrySetResult();

    /// <summary>Returns when the chain is finished.</summary>
    /// <exception cref="ChainEndedException">No writer can go on.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            // A chain that goes on must watch at once. A new one would only gather changes while it waits.
            await (head is null ? TakeTurnAsync(cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
            var start = head?.Last.To ?? (keyspace.HasRegisters ? WatchToken.OfAllShards(keyspace.Group, [default])
                : (await Watch(null, cancellationToken).FirstAsync(cancellationToken).ConfigureAwait(false)).Token);
            using var log = new ChainLog(work, name, head, start, leases);
            opened = log;
            await WriteAsync(log, cancellationToken).ConfigureAwait(false);
        }
        catch (WatchCompactedException exception)
        {
            throw new ChainEndedException($"silos no longer know what has changed in shard {exception.Shard}");
        }
        catch (MultiDcUnavailableException exception)
        {
            throw exception.Reason is RejectionReason.UnknownKeyspace or RejectionReason.InvalidArgument
                ? new ChainEndedException(exception.Message) : BackupProblem.Of(keyspace.Name, exception.Reason, exception.Message);
        }
        finally
        {
            EndTurn();
            work.Observer?.OnProblem(this, null);
            work.Observer?.OnProblem(leases, null);
        }
    }

    private async Task WriteAsync(ChainLog log, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, work.Time);
        using var registration = cancellationToken.Register(() => late.CancelAfter(Grace));
        await (head is null ? log.CutAsync(null, cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
        var uploading = log.UploadAsync(NoteStored, late.Token);
        var watching = keyspace.HasRegisters ? Task.Delay(Timeout.Infinite, stopping.Token) : WatchAsync(log, stopping.Token);
        var scanning = log.Scan.IsDone ? Task.CompletedTask : ScanAsync(log, stopping.Token);
        var pointing = MakePointsAsync(log, scanning, stopping.Token);
        var first = await Task.WhenAny(uploading, watching, pointing).ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(watching, scanning, pointing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            // A successor then needs fewer changes, and a gap begins later.
            if (first != uploading && (idle is not null || (log.HasNews && !first.IsCompletedSuccessfully)))
            {
                await log.CutAsync(idle, late.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            log.Close();
            await uploading.ConfigureAwait(false);
        }

        await first.ConfigureAwait(false);
    }

    // A silo waits for a running watch without a limit, because a new chain could not watch either.
    private IAsyncEnumerable<WatchBatch> Watch(WatchToken? after, CancellationToken cancellationToken) =>
        reader.WatchAsync(after, work.Observer is null || after is null ? work.Source.Timeout * 4 : null, cancellationToken);

    private static ChainEndedException Gone() => new("the keyspace was dropped, or has other shards");

    private async Task WatchAsync(ChainLog log, CancellationToken cancellationToken)
    {
        await foreach (var batch in Watch(log.Position, cancellationToken).ConfigureAwait(false))
        {
            await log.AddAsync(batch, cancellationToken).ConfigureAwait(false);
        }
    }

    // A keyspace that does not answer must not keep the turn.
    private Task ScanAsync(ChainLog log, CancellationToken cancellationToken) => work.Instants.RepeatAsync(
        keyspace,
        async () =>
        {
            await (turns > 0 ? Task.CompletedTask : TakeTurnAsync(cancellationToken)).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            try
            {
                var output = new ChainScanOutput(work, name, log);
                await reader.ScanAsync(log.Scan.LastKey, log.Position, output, cancellationToken).ConfigureAwait(false);
                log.Add(null);
            }
            finally
            {
                EndTurn();
            }
        },
        cancellationToken);

    private async Task TakeTurnAsync(CancellationToken cancellationToken)
    {
        await work.Scans.WaitAsync(cancellationToken).ConfigureAwait(false);
        turns = 1;
    }

    private void EndTurn() => _ = Interlocked.Exchange(ref turns, 0) > 0 ? work.Scans.Release() : 0;

    private async Task MakePointsAsync(ChainLog log, Task scanning, CancellationToken cancellationToken)
    {
        while (!scanning.IsCompleted)
        {
            await KeepUpAsync(log, scanning, work.PointEvery, cancellationToken).ConfigureAwait(false);
        }

        await scanning.ConfigureAwait(false);
        while (true)
        {
            var isLast = name.Kind != ChainKind.Continuous || finishing.Task.IsCompleted;
            var instant = keyspace.HasRegisters ? null : await WaitForInstantAsync(log, cancellationToken).ConfigureAwait(false);
            var now = work.FindNow(keyspace) ?? throw Gone();
            ChainPoint? point = null;
            await work.TryAsync(this, async () => point = await MakePointAsync(now, log, instant, cancellationToken).ConfigureAwait(false))
                .ConfigureAwait(false);
            await AddAsync(log, point, isLast, cancellationToken).ConfigureAwait(false);
            if (isLast && point is not null)
            {
                IsFinished = true;
                return;
            }

            if (instant is null)
            {
                await Task.Delay(work.PointEvery, work.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    // While there is no point, leases are still read before they end, and a successor finds recent changes.
    private async Task KeepUpAsync(ChainLog log, Task awaited, TimeSpan period, CancellationToken cancellationToken)
    {
        await Task.WhenAny(awaited, Task.Delay(period, work.Time, cancellationToken)).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        if (!awaited.IsCompleted)
        {
            _ = work.FindNow(keyspace) ?? throw Gone();
            await work.TryAsync(leases, () => leases.AskAsync(cancellationToken)).ConfigureAwait(false);
            await AddAsync(log, point: null, isLast: false, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<SystemInstant> WaitForInstantAsync(ChainLog log, CancellationToken cancellationToken)
    {
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        WasAlone = !work.Instants.Awaits(keyspace);
        var next = work.Instants.NextAsync(keyspace, leaving.Token);
        try
        {
            while (!next.IsCompleted)
            {
                await KeepUpAsync(log, next, 2 * work.PointEvery, cancellationToken).ConfigureAwait(false);
            }

            return await next.ConfigureAwait(false);
        }
        finally
        {
            await leaving.CancelAsync().ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<ChainPoint> MakePointAsync(
        KeyspaceDescriptor now, ChainLog log, SystemInstant? instant, CancellationToken cancellationToken)
    {
        var revisions = WatchToken.OfAllShards(keyspace.Group, [reader.LastRevision]);
        if (instant is not null)
        {
            revisions = RevisionsAt(instant);
            await log.ReachAsync(revisions, cancellationToken).ConfigureAwait(false);
        }

        var clocks = await leases.AskAsync(cancellationToken).ConfigureAwait(false);
        work.Observer?.OnProblem(leases, null);
        if (written is null)
        {
            // Requests go by name. So a new keyspace may have answered, which no watch would tell in time.
            var present = await CreateRun.ChooseAsync(work.Source, null, cancellationToken).ConfigureAwait(false);
            _ = present.FirstOrDefault(one => one.Group == keyspace.Group) ?? throw Gone();
        }

        // A point must not carry the version of a ring in which its keyspace is gone.
        var view = work.View;
        if (!view.Keyspaces.Any(one => one.Group == keyspace.Group))
        {
            throw Gone();
        }

        var at = instant?.Moment?.At;
        return new(
            at ?? startedAt, ChainName.RoundUp(at ?? work.Time.GetUtcNow()), new(revisions, []), work.ClusterId, BackupManifest.ToJson(now),
            clocks, [.. view.Keyspaces.Select(static one => one.Name)], view.Roles, view.Ring.Value)
        {
            Identity = view.Identity,
            IsOneMoment = instant is not null,
            Contents = instant?.Contents,
        };
    }

    private WatchToken RevisionsAt(SystemInstant instant)
    {
        if (instant.Failures.GetValueOrDefault(keyspace.Name) is { } failure)
        {
            throw new BackupException(failure.Error, failure.Message);
        }

        return instant.Moment?.Revisions.GetValueOrDefault(keyspace.Name) is { } revisions && revisions.Keyspace == keyspace.Group
            ? revisions
            : throw Gone();
    }

    private async Task AddAsync(ChainLog log, ChainPoint? point, bool isLast, CancellationToken cancellationToken)
    {
        if (isAbandoned)
        {
            throw new ChainEndedException("it is damaged");
        }

        if (point is not null && written is not null && !isLast && point.To - written.To < leases.LimitIdle(IdlePointEvery)
            && point.To >= written.To && written.To.UtcTicks >= Volatile.Read(ref dueAfterTicks) && IsSame(written, point))
        {
            idle = point;
            if (log.IsAllStored)
            {
                NoteStored(point.From);
            }
        }
        else if (point is not null || log.HasNews)
        {
            // The last quiet moment is stored too. Otherwise a restore to just before a change would name a time of minutes ago.
            if (point is not null && idle?.To - written?.To > 3 * work.PointEvery)
            {
                await log.CutAsync(idle, cancellationToken).ConfigureAwait(false);
            }

            (point, idle) = (point ?? idle, null);
            await log.CutAsync(point, cancellationToken).ConfigureAwait(false);
            written = point ?? written;
        }
    }

    private bool IsSame(ChainPoint before, ChainPoint now) =>
        before.Contents?[keyspace.Name] == now.Contents?[keyspace.Name]
        && JsonElement.DeepEquals(before.Settings, now.Settings)
        && (keyspace.Name != work.LeadKeyspace
            || (before.Keyspaces.SequenceEqual(now.Keyspaces) && (before.Roles ?? []).SequenceEqual(now.Roles ?? [])));

    private void NoteStored(DateTimeOffset upTo)
    {
        StoredUpTo = upTo;
        work.Observer?.OnStored(keyspace, upTo);
    }
}
