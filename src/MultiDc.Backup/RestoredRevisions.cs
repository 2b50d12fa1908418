using MultiDc.Backup.Exclusion;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Keeps revisions and fencing tokens from going back in a restore. A keyspace that is older than the one in the backup has smaller
/// revisions. The log of a shard cannot skip, so new shards or a new keyspace take its place.
/// </summary>
internal sealed class RestoredRevisions(BackupWork work)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>True if each key gets a greater revision than it can have had in the backup.</summary>
    /// <param name="backup">The keyspace in the backup.</param>
    /// <param name="keyspace">The keyspace that gets its keys.</param>
    /// <param name="present">The revisions of that keyspace's shards.</param>
    public static bool AreEnough(KeyspaceBackup backup, KeyspaceDescriptor keyspace, WatchToken present)
    {
        var old = backup.Settings;
        var hasSameShards = keyspace.DescribeOther(
            keyspace with { ShardCount = old.ShardCount, Partitioning = old.Partitioning, SplitPoints = old.SplitPoints }) is null;
        var keys = CommonMoment.KeyOfEachShard(keyspace);
        return present.Shards.Where(shard => keys[shard] is not null).All(shard => present.RevisionOf(shard)!.Value.Value
            >= (hasSameShards ? backup.Revisions.RevisionOf(shard) ?? backup.LastRevision : backup.LastRevision).Value);
    }

    /// <summary>True if the revisions of the keyspace are too small.</summary>
    /// <exception cref="BackupException">It does not answer.</exception>
    public async Task<bool> MustRaiseAsync(KeyspaceBackup backup, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        if (keyspace.FirstIndex > backup.LastRevision.Value)
        {
            return false;
        }

        RestorePass.Show(keyspace.Name, RestorePass.Look);
        if (keyspace.HasRegisters)
        {
            return !await AreRegistersAheadAsync(backup, keyspace, cancellationToken).ConfigureAwait(false);
        }

        var present = await new Retries(work.Progress)
            .RunAsync(() => CommonMoment.ReadRevisionsAsync(work.Client, keyspace, work.Timeout, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        return !AreEnough(backup, keyspace, present);
    }

    /// <summary>Moves the keyspace to new shards, as a split does. Unlike a reset, this keeps its keys and leases.</summary>
    /// <returns>False if the silos refuse, or if the keyspace has registers.</returns>
    /// <exception cref="BackupException">The keyspace does not answer, or somebody has cancelled the move.</exception>
    public async Task<bool> TryReplaceShardsAsync(KeyspaceBackup backup, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var name = keyspace.Name;
        var order = new SplitOrder { Above = backup.LastRevision, FromOne = true };
        var retries = new Retries(work.Progress) { Pause = RetryPause };
        if (keyspace.HasRegisters || !await retries.RunAsync(BeginAsync, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        work.Progress.Notice($"{name}: its revisions are smaller than the backup's, so it gets new shards with the same settings");
        var ended = await work.Client.WaitForSplitAsync(name, null, cancellationToken).ConfigureAwait(false);
        if (ended.Keyspace?.FirstIndex > backup.LastRevision.Value)
        {
            return true;
        }

        throw BackupProblem.Of(name, ended.Failure ?? new Rejected(RejectionReason.PreconditionFailed, "the new shards were cancelled"));

        async Task<bool> BeginAsync()
        {
            var begun = await work.Client.SplitKeyspaceAsync(name, order, cancellationToken).ConfigureAwait(false);
            if (begun.Failure is { } failure && BackupProblem.ErrorOf(failure) != BackupError.Rejected)
            {
                // The order is safe to repeat, even if its outcome is unknown.
                throw BackupProblem.Of(name, RejectionReason.Unavailable, Outcomes.Describe(failure));
            }

            return begun.Failure is null;
        }
    }

    /// <summary>Drops the keyspace, and creates an empty one in its place.</summary>
    /// <exception cref="BackupException">It cannot be reset.</exception>
    public async Task ResetAsync(
        KeyspaceBackup backup, KeyspaceDescriptor keyspace, ClosedKeyspaces closed, CancellationToken cancellationToken)
    {
        var reset = await new GrainRequest<IKeyspaceResetGrain, WriteResult>(
                work.Client.Links?.Local ?? default, grain => grain.ResetKeyspaceAsync(keyspace.Name, backup.LastRevision),
                static result => result is Applied ? null : result, static failure => failure)
            .SendAsync(work.Client.Links, work.Timeout, cancellationToken).ConfigureAwait(false);
        if (reset is not Rejected)
        {
            closed.NoteChanged(keyspace.Name);
        }

        if (reset is not Applied)
        {
            throw new BackupException(
                BackupProblem.ErrorOf(reset),
                $"keyspace {Shown.Quoted(keyspace.Name)} has smaller revisions than the backup, so fencing tokens would decrease. It "
                    + $"cannot be replaced by a new one: {Outcomes.Describe(reset)}. If no application stores its revisions or tokens, "
                    + "give " + work.Words.AllowLowerRevisions);
        }

        work.Progress.Notice(
            $"{keyspace.Name}: its revisions were smaller than the backup's. So it was dropped, and created again with its settings. "
            + "Its former keys are only in the dropped keyspace; see 'multidc keyspace dropped'");
    }

    // Each register has revisions of its own, which a deletion keeps.
    private async Task<bool> AreRegistersAheadAsync(KeyspaceBackup backup, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var scan = new RegisterScan(work, keyspace);
        byte[]? after = null;
        foreach (var part in backup.Parts)
        {
            var entries = work.Folder.Read(part, after).Where(entry => entry.Revision > keyspace.FirstIndex).ToArray();
            if (await scan.ReadAsync(entries.Select(static entry => entry.Key), cancellationToken)
                .Where((present, i) => present.Revision.Value < entries[i].Revision).AnyAsync(cancellationToken).ConfigureAwait(false))
            {
                return false;
            }

            after = part.Last;
        }

        return true;
    }
}
