using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Keeps revisions and fencing tokens from going back in a restore. A keyspace that is older than the one in the backup has smaller
/// revisions. The log of a shard cannot skip, so a new keyspace takes its place.
/// </summary>
internal sealed class RestoredRevisions(BackupWork work)
{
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

    /// <summary>Resets the keyspace if its revisions are too small.</summary>
    /// <returns>True if it was reset. Then it is empty.</returns>
    /// <exception cref="BackupException">It cannot be reset, or does not answer.</exception>
    public async Task<bool> RaiseAsync(KeyspaceBackup backup, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        if (keyspace.FirstIndex > backup.LastRevision.Value || (keyspace.HasRegisters
            ? await AreRegistersAheadAsync(backup, keyspace, cancellationToken).ConfigureAwait(false)
            : AreEnough(
                backup, keyspace,
                await new Retries(work.Progress)
                    .RunAsync(
                        () => CommonMoment.ReadRevisionsAsync(work.Client, keyspace, work.Timeout, cancellationToken), cancellationToken)
                    .ConfigureAwait(false))))
        {
            return false;
        }

        var ring = await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its ring");

        // If it is unknown, ask for the reset: the silo checks again, and its refusal ends the restore.
        if (ReleaseGate.FirstIndex.Ask(ring).Earlier is { } earlier)
        {
            work.Progress.Notice(
                $"{keyspace.Name}: its revisions and fencing tokens will be smaller than those in the backup, because silo {earlier.Silo} "
                + $"of datacenter {earlier.Datacenter} runs an earlier release. Restart all applications that use it");
            return false;
        }

        var reset = await new GrainRequest<IKeyspaceResetGrain, WriteResult>(
                work.Client.Links?.Local ?? default, grain => grain.ResetKeyspaceAsync(keyspace.Name, backup.LastRevision),
                static result => result is Applied ? null : result, static failure => failure)
            .SendAsync(work.Client.Links, work.Timeout, cancellationToken).ConfigureAwait(false);
        if (reset is not Applied)
        {
            throw new BackupException(
                BackupProblem.ErrorOf(reset),
                $"keyspace {Shown.Quoted(keyspace.Name)} has smaller revisions than the backup, so fencing tokens would decrease. It "
                    + $"cannot be replaced by a new one: {Outcomes.Describe(reset)}. If no application stores its revisions or tokens, "
                    + "give " + work.Words.AllowLowerRevisions);
        }

        work.Progress.Notice(
            $"{keyspace.Name}: its revisions were smaller than the backup's. So it was dropped, and created again with its settings");
        return true;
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
