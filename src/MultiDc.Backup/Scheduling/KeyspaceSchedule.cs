using MultiDc.Backup.Chains;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>Keeps the chains of one keyspace going. The bucket says what is due. A chain runs until the next one has a point.</summary>
internal sealed class KeyspaceSchedule(ChainWork work, BackupPlan plan, KeyspaceDescriptor keyspace)
{
    private readonly ChainKind kind = plan.KindOf(keyspace);

    // Oldest first. Only the loop changes it.
    private volatile (ChainWriter Writer, Task Run)[] running = [];
    private ChainName? last;
    private DateTimeOffset dueAt;
    private int failures;

    public bool Writes(ChainName chain) => running.Any(one => one.Writer.Name == chain);

    /// <summary>Returns when the keyspace is gone, and all that was read of it is stored.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var stop = stopping.Token;
        try
        {
            await work.RepeatAsync(() => ResumeAsync(stop), stop).ConfigureAwait(false);
            for (var checkedAt = work.Time.GetTimestamp(); work.FindNow(keyspace) is not null || running.Length > 0;)
            {
                Advance(stop);
                await Task.Delay(plan.PointEvery / 10, work.Time, stop).ConfigureAwait(false);
                foreach (var ended in Array.FindAll(running, static one => one.Run.IsCompleted))
                {
                    await EndAsync(ended.Writer, ended.Run, stop).ConfigureAwait(false);
                }

                if (work.Time.GetElapsedTime(checkedAt) >= plan.UpkeepEvery)
                {
                    await work.RepeatAsync(() => CheckAsync(stop), stop).ConfigureAwait(false);
                    checkedAt = work.Time.GetTimestamp();
                }
            }
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(running.Select(static one => one.Run)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            work.Observer?.OnProblem(this, null);
        }
    }

    private void Advance(CancellationToken cancellationToken)
    {
        if (running is [.. var older, { Writer.StoredUpTo: not null } newest] && newest.Writer.Name == last && dueAt != default)
        {
            Array.ForEach(older, static one => one.Writer.Finish());
            NoteSuccess();
        }

        // A chain that began while the clock was ahead must not postpone the next one.
        var latestDue = plan.DueAfter(work.Time.GetUtcNow() + PointOrder.Tolerance);
        if (dueAt > latestDue)
        {
            dueAt = plan.DueAfter(work.Time.GetUtcNow());
        }

        if (running is [] or [{ Writer.StoredUpTo: not null }] && work.Time.GetUtcNow() >= dueAt && work.FindNow(keyspace) is not null)
        {
            var writer = ChainWriter.Begin(work, keyspace, kind, last);
            (last, dueAt) = (writer.Name, plan.DueAfter(writer.Name.BegunAt));
            Array.ForEach(running, one => one.Writer.StorePointAfter(writer.Name.BegunAt));
            Start(writer, "begins", cancellationToken);
        }
    }

    // Goes on with the newest chain, and with the one that has the newest point.
    private async Task ResumeAsync(CancellationToken cancellationToken)
    {
        var (chains, writers) = (await work.ListOwnAsync(keyspace, kind, cancellationToken).ConfigureAwait(false), new List<ChainWriter>());
        (last, dueAt) = (chains.LastOrDefault(), default);
        foreach (var name in Enumerable.Reverse(chains))
        {
            var chain = await work.Bucket.ListLogAsync(name, cancellationToken).ConfigureAwait(false);
            var isFinished = kind != ChainKind.Continuous && chain is { Points: [_, ..], IsWhole: true };
            var writer = isFinished || (name != last && chain.Points is []) ? null
                : await ChainWriter.ResumeAsync(work, keyspace, chain, cancellationToken).ConfigureAwait(false);
            writers.AddRange(writer is null ? [] : [writer]);
            if (name == last && (isFinished || writer is not null))
            {
                dueAt = await FindDueTimeAsync(chain, cancellationToken).ConfigureAwait(false);
            }

            if (chain is { Points: [.., var point], IsWhole: true })
            {
                work.Observer?.OnStored(keyspace, point.At);
                break;
            }
        }

        writers.ForEach(writer => Start(writer, "goes on", cancellationToken));
    }

    private async Task<DateTimeOffset> FindDueTimeAsync(ListedChain chain, CancellationToken cancellationToken)
    {
        var now = work.Time.GetUtcNow();
        if (!await work.Bucket.HasCurrentKeyAsync(chain.Name.Log + chain.Segments[0], cancellationToken).ConfigureAwait(false))
        {
            work.Source.Progress.Notice($"{keyspace.Name}: a new chain is due, because the encryption key has changed");
            return now;
        }

        // The age of a chain that is dated in the future is unknown.
        return chain.Name.BegunAt - now > PointOrder.Tolerance ? now : plan.DueAfter(chain.Name.BegunAt);
    }

    private void Start(ChainWriter writer, string verb, CancellationToken cancellationToken)
    {
        work.Source.Progress.Notice($"{writer.Name} {verb}");
        running = [.. running.Append((Writer: writer, Task.Run(() => writer.RunAsync(cancellationToken), CancellationToken.None)))
            .OrderBy(static one => one.Writer.Name.BegunAt)];
    }

    private async Task EndAsync(ChainWriter writer, Task run, CancellationToken cancellationToken)
    {
        running = Array.FindAll(running, one => one.Writer != writer);
        try
        {
            await run.ConfigureAwait(false);
            if (writer.IsFinished)
            {
                NoteSuccess();
                return;
            }

            await work.RepeatAsync(
                async () =>
                {
                    var chain = await work.Bucket.ListLogAsync(writer.Name, cancellationToken).ConfigureAwait(false);
                    var next = await ChainWriter.ResumeAsync(work, keyspace, chain, cancellationToken).ConfigureAwait(false);
                    Start(next ?? throw new ChainEndedException("it cannot be continued"), "goes on", cancellationToken);
                },
                cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is ChainEndedException or BackupException)
        {
            work.Source.Progress.Notice($"{writer.Name} has ended: {exception.Message}");
            if (writer.Name == last)
            {
                // If silos forget changes again and again, scans must not become their load.
                dueAt = work.Time.GetUtcNow() + (plan.PointEvery * ((1 << Math.Min(failures, 6)) - 1));
                work.Observer?.OnProblem(
                    this, ++failures > 2 ? $"chains of keyspace {keyspace.Name} end early: {exception.Message}" : null);
            }
        }
    }

    private void NoteSuccess()
    {
        failures = 0;
        work.Observer?.OnProblem(this, null);
    }

    // Somebody, or a lifecycle rule, may have deleted objects. No later point of that chain could be restored.
    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        var (name, stored, parts) = running switch
        {
            [{ Writer: var writer }] => (writer.Name, writer.StoredSegments, writer.StoredParts),
            [] when kind != ChainKind.Continuous && failures == 0 => (last, 1, 0),
            _ => default((ChainName?, int, int)),
        };
        if (name is not null && stored > 0
            && await work.Bucket.ListLogAsync(name, cancellationToken).ConfigureAwait(false) is var chain
            && (chain.Segments.Select(static one => one.Number).Distinct().Count(number => number < stored) < stored
                || (await work.Bucket.ListAsync(name.Parts, cancellationToken).ConfigureAwait(false)).Count < parts))
        {
            work.Observer?.OnProblem(this, $"{name} has lost objects, so its restore points cannot be restored");
            Array.ForEach(running, static one => one.Writer.Abandon());
            await work.Bucket.RequireFormatAsync(mayBegin: true, cancellationToken).ConfigureAwait(false);
            dueAt = default;
        }
    }
}
