using MultiDc.Backup.Exclusion;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>A keyspace before a restore writes to it.</summary>
internal sealed record ExistingKeyspace(KeyspaceDescriptor Keyspace, bool HasKeys)
{
    /// <summary>Null if it has keys that are not from an earlier run of this restore.</summary>
    public RestoreCheckpoint? Checkpoint { get; init; }
}

/// <summary>Writes a keyspace of a backup to a running system.</summary>
internal sealed class BackupRestore(BackupWork work, RestoreOptions options, RestoreCheckpoints checkpoints)
{
    private static readonly TimeSpan RingPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestRingLag = TimeSpan.FromSeconds(5);

    private readonly IMultiDcClient client = work.Client;
    private readonly TimeSpan timeout = work.Timeout;

    /// <summary>The system of the backup, if the user would have to name it to overwrite keys.</summary>
    public string? UnnamedSystem { get; init; }

    /// <summary>Finds a keyspace that exists already. Null if there is none.</summary>
    /// <exception cref="BackupException">It has keys and may not, or does not answer.</exception>
    public async Task<ExistingKeyspace?> FindAsync(string name, CancellationToken cancellationToken) =>
        await ListAsync(name, cancellationToken).ConfigureAwait(false) is { } keyspace
            ? await ExamineAsync(keyspace, keyspace.IsRestoring, cancellationToken).ConfigureAwait(false)
            : null;

    /// <summary>Waits for a keyspace that was just created. Only the ring knows its identity, and a datacenter may lag.</summary>
    /// <inheritdoc cref="FindAsync" path="/exception"/>
    public async Task<ExistingKeyspace> FindNewAsync(string name, KeyspaceDescriptor? former, CancellationToken cancellationToken) =>
        await ExamineAsync(await WaitForNewAsync(name, former, cancellationToken).ConfigureAwait(false), false, cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Waits until the datacenter lists a keyspace with other shards than the former ones.</summary>
    /// <exception cref="BackupException">It does not do so in time.</exception>
    public async Task<KeyspaceDescriptor> WaitForNewAsync(string name, KeyspaceDescriptor? former, CancellationToken cancellationToken)
    {
        for (var waited = TimeSpan.Zero; waited <= timeout; waited += RingPause)
        {
            if (await ListAsync(name, cancellationToken).ConfigureAwait(false) is { } keyspace && keyspace.Group != former?.Group)
            {
                return keyspace;
            }

            await Task.Delay(RingPause, cancellationToken).ConfigureAwait(false);
        }

        throw BackupProblem.Of(name, RejectionReason.Unavailable, "it was created, but the datacenter does not list it yet");
    }

    /// <summary>Null if there is no such keyspace.</summary>
    public async Task<KeyspaceDescriptor?> ListAsync(string name, CancellationToken cancellationToken) =>
        (await client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces"))
        .FirstOrDefault(keyspace => keyspace.Name == name);

    /// <summary>Decides whether a restore may write to a keyspace, and where it goes on.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="wasClosed">True if an earlier restore has left it closed, so that no client has changed it since.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <inheritdoc cref="FindAsync" path="/exception"/>
    public async Task<ExistingKeyspace> ExamineAsync(KeyspaceDescriptor keyspace, bool wasClosed, CancellationToken cancellationToken)
    {
        var name = keyspace.Name;
        var hasKeys = await LiveKeys.AnyAsync(work, keyspace, cancellationToken).ConfigureAwait(false);

        // A finished restore has opened its keyspace, and an unfinished one has not. Overwriting promises exactly the keys of the backup,
        // so it leaves no part out.
        var checkpoint = checkpoints.Read(keyspace);
        checkpoint = hasKeys && checkpoint?.IsDone == wasClosed ? null : checkpoint;
        checkpoint = !hasKeys || (options.Overwrite && checkpoint is not null) ? new(checkpoint is { IsCreated: true }) : checkpoint;
        return checkpoint is not null || options.Overwrite ? new(keyspace, hasKeys) { Checkpoint = checkpoint }
            : throw new BackupException(
                BackupError.Rejected,
                $"keyspace {Shown.Quoted(name)} has keys, so nothing was written to it. Restore under another name with "
                    + $"{work.Words.NewName}, or give {work.Words.Overwrite}: then the keyspace gets exactly the keys of the backup, and "
                    + $"loses all others. {DescribeOrigin()}To resume an interrupted restore, also name its backup, and only its "
                    + "unfinished keyspaces");

        string DescribeOrigin() => UnnamedSystem is null ? ""
            : $"The backup is of another system, so that also needs {work.Words.FromSystem} {Shown.Argument(UnnamedSystem)}. ";
    }

    /// <summary>
    /// Creates a keyspace with the settings in the backup, except limits of sizes. Keys can be older than these, so
    /// <see cref="LimitAsync"/> sets them when the keys are written. Its revisions begin above those of the backup.
    /// </summary>
    /// <exception cref="BackupException">It cannot be created.</exception>
    public async Task<ExistingKeyspace> CreateAsync(
        KeyspaceBackup backup, string name, string? closedFor, CancellationToken cancellationToken)
    {
        var unlimited = backup.Settings with
        {
            Name = name, MaxValueBytes = null, MaxShardBytes = null, Restore = closedFor,
            FirstIndex = options.AllowLowerRevisions ? 0 : backup.LastRevision.Value,
        };
        var wanted = await FitAsync(unlimited, cancellationToken).ConfigureAwait(false);
        var created = await client.CreateKeyspaceAsync(wanted, cancellationToken).ConfigureAwait(false);
        if (created is Rejected { Reason: RejectionReason.PreconditionFailed }
            && await LearnsOfReplacementAsync(wanted, cancellationToken).ConfigureAwait(false))
        {
            wanted = await FitAsync(wanted, cancellationToken).ConfigureAwait(false);
            created = await client.CreateKeyspaceAsync(wanted, cancellationToken).ConfigureAwait(false);
        }

        if (created is not Applied)
        {
            throw new BackupException(
                BackupProblem.ErrorOf(created),
                $"keyspace {Shown.Quoted(name)} cannot be created with its settings from the backup: {Outcomes.Describe(created)}. You can "
                    + "create it yourself with 'multidc keyspace create', and then restore into it");
        }

        var found = await FindNewAsync(name, null, cancellationToken).ConfigureAwait(false);
        if (LateDatacenters.Describe(found.Keyspace, client.Links) is { } late)
        {
            work.Progress.Notice($"{name}: {late}");
        }

        return found;
    }

    /// <summary>Sets the limits of sizes of a keyspace that <see cref="CreateAsync"/> has created.</summary>
    /// <exception cref="BackupException">They cannot be set.</exception>
    public async Task LimitAsync(KeyspaceBackup backup, string name, CancellationToken cancellationToken)
    {
        if (!backup.HasLimits)
        {
            return;
        }

        var limits = new KeyspaceChange { MaxValueBytes = backup.Settings.MaxValueBytes, MaxShardBytes = backup.Settings.MaxShardBytes };
        var altered = await client.AlterKeyspaceAsync(name, limits, cancellationToken).ConfigureAwait(false);
        if (altered is not Applied)
        {
            throw BackupProblem.Of(name, altered);
        }
    }

    /// <summary>Writes the keys. If the keyspace has keys, only those that differ. Overwriting deletes all others.</summary>
    /// <remarks>The keyspace must be closed. What belongs to running processes is left alone.</remarks>
    /// <exception cref="BackupDamagedException">A part is damaged. All parts before it are restored.</exception>
    /// <exception cref="BackupException">A write failed.</exception>
    public async Task<RestoredKeyspace> RunAsync(
        KeyspaceBackup backup, ExistingKeyspace into, ClosedKeyspaces closed, CancellationToken cancellationToken)
    {
        var keyspace = into.Keyspace;
        RestorePass.Show(keyspace.Name, closed.Id);
        if (into is { HasKeys: true, Checkpoint: { } from } && !options.Overwrite)
        {
            var isThere = await IsStillThereAsync(backup, keyspace, from, cancellationToken).ConfigureAwait(false);
            into = isThere ? into : into with { Checkpoint = new(from.IsCreated) };
            work.Progress.Notice(
                $"{keyspace.Name}: going on {(isThere ? $"after {Counted.Of(from.Keys, "key")}" : "with a comparison of all keys")}");
        }

        checkpoints.Save(keyspace, into.Checkpoint);
        var counts = new Counts(closed) { Same = into.Checkpoint?.Keys ?? 0, Expired = into.Checkpoint?.Expired ?? 0 };
        if (into.HasKeys && options.Overwrite && keyspace.MaxShardBytes is not null)
        {
            // A full shard accepts only deletions.
            await PassAsync(backup, into with { Checkpoint = null }, onlyDeletes: true, counts, cancellationToken).ConfigureAwait(false);
        }

        await PassAsync(backup, into, onlyDeletes: false, counts, cancellationToken).ConfigureAwait(false);

        // Only a write notices a drop, and the last parts may have needed none.
        return (await ListAsync(keyspace.Name, cancellationToken).ConfigureAwait(false))?.Origin == keyspace.Origin
            ? new(backup.Settings.Name, keyspace.Name, counts.Written, counts.Same, counts.Deleted, counts.Expired)
            : throw BackupProblem.Of(keyspace.Name, RejectionReason.UnknownKeyspace, "it was dropped meanwhile");
    }

    // Keys may have expired since. Silos count them without sending them.
    private async Task<bool> IsStillThereAsync(
        KeyspaceBackup backup, KeyspaceDescriptor keyspace, RestoreCheckpoint from, CancellationToken cancellationToken)
    {
        return from.Parts > 0 && !keyspace.HasRegisters
            && await new Retries(work.Progress).RunAsync(CountAsync, cancellationToken).ConfigureAwait(false) == from.Keys;

        async Task<long> CountAsync()
        {
            try
            {
                var keys = BackupPart.Between(null, backup.Parts[from.Parts - 1].Last);
                return await client.CountAsync(keyspace.Name, keys, timeout, cancellationToken).ConfigureAwait(false);
            }
            catch (MultiDcUnavailableException exception)
            {
                throw BackupProblem.Of(keyspace.Name, exception.Reason, exception.Message);
            }
        }
    }

    private async Task PassAsync(
        KeyspaceBackup backup, ExistingKeyspace into, bool onlyDeletes, Counts counts, CancellationToken cancellationToken)
    {
        var (keyspace, hasKeys) = into;
        var ofProcesses = new ProcessKeys(keyspace, backup.Settings);
        var bound = client.WritingOnlyTo(keyspace);
        var locks = new HeldLocks(client, timeout);
        await using var writes = new BulkWriter(bound, keyspace.Name, keyspace, timeout, null, cancellationToken)
        {
            OnDelay = work.Progress.Notice,
        };

        // A checkpoint holds as soon as the rows before it are written.
        var (addedRows, pending) = (0L, new Queue<(long Rows, RestoreCheckpoint Checkpoint)>());
        var first = into.Checkpoint?.Parts ?? 0;
        var after = first > 0 ? backup.Parts[first - 1].Last : null;
        for (var i = first; i < backup.Parts.Count; i++)
        {
            var part = backup.Parts[i];
            var entries = work.Folder.Read(part, after);
            var isLast = i == backup.Parts.Count - 1;
            await using var existing = Existing(keyspace, after, isLast ? null : part.Last, cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
            var hasExisting = await existing.MoveNextAsync().ConfigureAwait(false);
            foreach (var entry in entries.Where(entry => !ofProcesses.Contains(entry)).Select(ofProcesses.Release))
            {
                if (entry.Lease != 0 && HeldLocks.IsPlace(entry.Key.Span))
                {
                    await (onlyDeletes ? Task.CompletedTask : locks.FenceAsync(keyspace.Name, entry.Key, cancellationToken))
                        .ConfigureAwait(false);
                    continue;
                }

                while (hasExisting && existing.Current.Key.Span.SequenceCompareTo(entry.Key.Span) < 0)
                {
                    await DeleteAsync(existing.Current).ConfigureAwait(false);
                    hasExisting = await existing.MoveNextAsync().ConfigureAwait(false);
                }

                var present = hasExisting && existing.Current.Key.Span.SequenceEqual(entry.Key.Span) ? existing.Current : null;
                hasExisting = present is null ? hasExisting : await existing.MoveNextAsync().ConfigureAwait(false);
                await RestoreAsync(entry, present).ConfigureAwait(false);
            }

            for (; hasExisting; hasExisting = await existing.MoveNextAsync().ConfigureAwait(false))
            {
                await DeleteAsync(existing.Current).ConfigureAwait(false);
            }

            after = part.Last;
            if (into.Checkpoint is { } begun)
            {
                pending.Enqueue((addedRows, begun with { Parts = i + 1, Keys = counts.Written + counts.Same, Expired = counts.Expired }));
                SaveCheckpoint();
            }
        }

        if (backup.Parts.Count == 0 && hasKeys)
        {
            await foreach (var entry in Existing(keyspace, null, null, cancellationToken).ConfigureAwait(false))
            {
                await DeleteAsync(entry).ConfigureAwait(false);
            }
        }

        await EndAsync().ConfigureAwait(false);

        void SaveCheckpoint()
        {
            while (pending.TryPeek(out var next) && next.Rows <= writes.WrittenWithoutGap)
            {
                checkpoints.Save(keyspace, pending.Dequeue().Checkpoint);
            }
        }

        async Task EndAsync()
        {
            try
            {
                await RestoreWrites.CompleteAsync(writes, keyspace.Name, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                SaveCheckpoint();
            }
        }

        void Report() => work.Progress.Report(BackupStep.Writing, keyspace.Name, counts.Written, counts.Bytes, counts.Same);

        async ValueTask AddAsync(WriteOperation operation, KeyValueEntry? present)
        {
            addedRows++;
            counts.Closed.NoteChanged(keyspace.Name);
            if (!await writes.AddAsync(new(operation, Present: present?.ModifyRevision ?? default)).ConfigureAwait(false))
            {
                await EndAsync().ConfigureAwait(false);
            }
        }

        async ValueTask DeleteAsync(KeyValueEntry present)
        {
            // Without overwriting, a mark of an index can only come from a state that this restore has written.
            if (ofProcesses.IsHeld(present) || (!options.Overwrite && OrleansKey.IsIndexMark(present.Key.Span, present.Value.Span)))
            {
                return;
            }

            counts.Deleted++;
            Report();
            await AddAsync(new DeleteOperation(present.Key.ToArray()), present).ConfigureAwait(false);
            if (OrleansKey.TicksOf(present) is { } ticks)
            {
                await AddAsync(new DeleteOperation(ticks), null).ConfigureAwait(false);
            }
        }

        async ValueTask RestoreAsync(BackupEntry entry, KeyValueEntry? present)
        {
            if (present is not null && ofProcesses.IsHeld(present))
            {
                return;
            }

            var left = RestoreWrites.TimeLeft(backup, entry, work.Time.GetUtcNow());

            // If the interrupted run has written a key with a time to live, it has its end already.
            var isSame = present is not null && present.Value.Span.SequenceEqual(entry.Value!.Value.Span)
                && (left is null ? present.Lease.IsNone : !present.Lease.IsNone && !options.Overwrite);
            if (left < TimeToLive.MinLength && !isSame)
            {
                counts.Expired += onlyDeletes ? 0 : 1;
                if (present is not null)
                {
                    await DeleteAsync(present).ConfigureAwait(false);
                }

                return;
            }

            if (onlyDeletes)
            {
                return;
            }

            if (isSame)
            {
                counts.Same++;
                Report();
                return;
            }

            counts.Written++;
            counts.Bytes += EntryCodec.LengthOf(entry);
            Report();
            await work.Rate.SpendAsync(EntryCodec.LengthOf(entry), cancellationToken).ConfigureAwait(false);
            await AddAsync(RestoreWrites.PutOf(entry, left), present).ConfigureAwait(false);
        }
    }

    private IAsyncEnumerable<KeyValueEntry> Existing(
        KeyspaceDescriptor keyspace, byte[]? after, byte[]? upTo, CancellationToken cancellationToken) =>
        keyspace.HasRegisters ? new RegisterScan(work, keyspace).RunAsync(after, upTo, cancellationToken)
        : PatientScan.RunAsync(work, keyspace.Name, after, upTo, cancellationToken);

    // A creation is checked against the current ring, but a datacenter returns its own copy, which can lag.
    private async Task<bool> LearnsOfReplacementAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var startedAt = work.Time.GetTimestamp();
        while (work.Time.GetElapsedTime(startedAt) < LongestRingLag)
        {
            if (await client.GetRingAsync(cancellationToken).ConfigureAwait(false) is not { } ring)
            {
                return false;
            }

            if (!ReferenceEquals(ring.MoveToSuccessors(keyspace), keyspace))
            {
                return true;
            }

            await Task.Delay(RingPause, work.Time, cancellationToken).ConfigureAwait(false);
        }

        return false;
    }

    // Another system can have other datacenters. Then the keyspace uses all of them, as a new one does.
    private async Task<KeyspaceDescriptor> FitAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var ring = await client.GetRingAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned the list of datacenters");
        if (ring.MoveToSuccessors(keyspace) is var moved && !ReferenceEquals(moved, keyspace))
        {
            work.Progress.Notice(
                $"{keyspace.Name}: {string.Join(", ", keyspace.Datacenters.Except(moved.Datacenters))} has been replaced, "
                + $"so the keyspace gets its replicas in {string.Join(", ", moved.Datacenters)}");
            keyspace = moved;
        }

        var known = ring.Members.Select(static member => member.Datacenter).ToHashSet();
        if (known.IsSupersetOf(keyspace.Datacenters))
        {
            return keyspace;
        }

        work.Progress.Notice(
            $"{keyspace.Name}: this system has no {string.Join(", ", keyspace.Datacenters.Except(known))}. "
            + "So the keyspace gets one replica in each datacenter, no preferred leaders, and no loss that it must survive");
        return keyspace with
        {
            Datacenters = default, Witnesses = default, Replicas = default, PreferredLeaders = default, Survives = null,
        };
    }

    private sealed class Counts(ClosedKeyspaces closed)
    {
        public ClosedKeyspaces Closed => closed;

        public long Written { get; set; }

        public long Bytes { get; set; }

        public long Same { get; set; }

        public long Deleted { get; set; }

        public long Expired { get; set; }
    }
}
