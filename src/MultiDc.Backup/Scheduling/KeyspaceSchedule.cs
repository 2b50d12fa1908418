using MultiDc.Backup.Chains;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>Keeps the chains of one keyspace going. The bucket says what is due. A chain runs until the next one has a point.</summary>
internal sealed class KeyspaceSchedule(ChainWork work, BackupPlan plan, KeyspaceDescriptor keyspace)
{
    private readonly ChainKind kind = plan.KindOf(keyspace);
    private readonly ChainAuditor auditor = new(work, plan, keyspace);

    // Oldest first. Only the loop changes it.
    private volatile (ChainWriter Writer, Task Run)[] running = [];
    private ChainName? last;

    // The chain with the newest restore point, unless it is known to be damaged.
    private volatile ChainName? restorable;
    private DateTimeOffset dueAt;
    private int failures;
    private bool wasAlone;

    // Such chains end at their only point, so all keyspaces must begin them together.
    private bool RunsInRounds => kind == ChainKind.Scheduled && !keyspace.HasRegisters;

    // Other keyspaces neither wait for one that fails again and again, nor are they read again for each attempt.
    private bool IsFailing => failures > 1;

    /// <summary>True if retention must leave the chain alone, because it is being written or checked.</summary>
    public bool Uses(ChainName chain) => chain == restorable || chain == auditor.Chain || running.Any(one => one.Writer.Name == chain);

    /// <summary>Returns when the keyspace is gone, and all that was read of it is stored.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var stop = stopping.Token;
        try
        {
            await work.Instants.RepeatAsync(keyspace, () => ResumeAsync(stop), stop).ConfigureAwait(false);
            while (work.FindNow(keyspace) is not null || running.Length > 0)
            {
                await AuditAsync(stop).ConfigureAwait(false);
                Advance(stop);
                await Task.Delay(plan.PointEvery / 10, work.Time, stop).ConfigureAwait(false);
                var ended = Array.FindAll(running, static one => one.Run.IsCompleted);
                NoteNewestPoint();
                foreach (var (writer, run) in ended)
                {
                    await EndAsync(writer, run, stop).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(running.Select(static one => one.Run)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await auditor.StopAsync().ConfigureAwait(false);
            work.Observer?.OnProblem(this, null);
        }
    }

    private void Advance(CancellationToken cancellationToken)
    {
        if (running is [.. var older, { Writer: { StoredUpTo: not null, IsAbandoned: false } } newest] && newest.Writer.Name == last)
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

        if (RunsInRounds && running is [] && work.Instants.Awaits(keyspace))
        {
            if (IsFailing)
            {
                work.Instants.Excuse(keyspace);
            }
            else
            {
                dueAt = work.Time.GetUtcNow();
            }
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

            // A chain with another key is not damaged, and a new chain is about to replace it.
            if (restorable is null && chain.Points is [.., var newest]
                && !await work.Bucket.HasOtherKeyAsync(name.Log + newest, cancellationToken).ConfigureAwait(false))
            {
                restorable = name;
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
        if (await work.Bucket.HasOtherKeyAsync(chain.Name.Log + chain.Segments[0], cancellationToken).ConfigureAwait(false))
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
        if (RunsInRounds && !IsFailing && !work.Instants.Awaits(keyspace))
        {
            work.Instants.AwaitAll();
        }

        // In the order of the bucket's list, also if two writers have begun chains with the same time.
        running = [.. running.Append((Writer: writer, Task.Run(() => writer.RunAsync(cancellationToken), CancellationToken.None)))
            .OrderBy(static one => $"{one.Writer.Name}", StringComparer.Ordinal)];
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
                RepeatIfAlone(writer);
                return;
            }

            if (writer.IsAbandoned)
            {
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
            if (writer.Name == last && !writer.IsAbandoned)
            {
                BeginAgainAfter(failures);
                work.Observer?.OnProblem(
                    this, ++failures > 2 ? $"chains of keyspace {keyspace.Name} end early: {exception.Message}" : null);
            }
        }
    }

    // Its point fits no point of the other keyspaces. If that happens twice, the next scheduled backup must do.
    private void RepeatIfAlone(ChainWriter writer)
    {
        if (RunsInRounds && writer.WasAlone && !wasAlone && writer.Name == last && work.Instants.Keyspaces.Length > 1)
        {
            dueAt = work.Time.GetUtcNow();
        }

        wasAlone = writer.WasAlone;
    }

    private void NoteSuccess()
    {
        failures = 0;
        work.Observer?.OnProblem(this, null);
    }

    // If chains fail again and again, scans must not become the load of the silos and the bucket.
    private void BeginAgainAfter(int earlierFailures) =>
        dueAt = work.Time.GetUtcNow() + (plan.PointEvery * ((1 << Math.Min(earlierFailures, 6)) - 1));

    private void NoteNewestPoint()
    {
        var newest = running.Select(static one => one.Writer)
            .LastOrDefault(static one => one is { StoredUpTo: not null, IsAbandoned: false });
        if (newest is not null && !(restorable?.BegunAt > newest.Name.BegunAt))
        {
            restorable = newest.Name;
        }
    }

    private async Task AuditAsync(CancellationToken cancellationToken)
    {
        var written = running.Where(static one => !one.Writer.IsAbandoned).Select(static one => one.Writer.Stored).ToList();
        var newest = restorable is { } name ? written.Find(one => one.Name == name) ?? new(name) : null;
        var others = written.Where(one => one != newest);
        if (await auditor.AdvanceAsync(newest, others, cancellationToken).ConfigureAwait(false) is not { } damaged)
        {
            return;
        }

        // No later point of that chain could be restored.
        Array.Find(running, one => one.Writer.Name == damaged.Name).Writer?.Abandon();
        if (restorable == damaged.Name)
        {
            restorable = null;
        }

        if (last == damaged.Name)
        {
            BeginAgainAfter(auditor.Failures - 1);
        }

        // Whoever has deleted the objects may have emptied the whole address.
        await work.RepeatAsync(() => work.Bucket.RequireFormatAsync(mayBegin: true, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
    }
}
