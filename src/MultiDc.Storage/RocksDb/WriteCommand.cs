namespace MultiDc.Storage;

/// <summary>Writes one <see cref="ReplicaWrite"/>, if the opening is still the latest and the entries join the log.</summary>
internal sealed class WriteCommand(
    ReplicaOpening opening, HardState? hardState, RocksDbStagedSnapshot? install, EncodedEntries entries) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => hardState is not null || install is not null || entries.Count > 0;

    public override int SizeBytes => entries.SizeBytes + 64;

    public override void Stage(CommitBatch batch)
    {
        using (entries)
        {
            opening.RequireLatest();
            var slot = opening.Slot;
            var (start, last) = install is null ? (opening.LogStart, opening.LogLast) : (install.Index, install.Index);
            install?.RequireInstallable();
            entries.RequireJoins(slot.Name, start, last);
            if (install is not null)
            {
                StageInstall(batch, install);
            }

            if (entries.Count > 0)
            {
                batch.PutEntries(slot.Number, entries);
                if (entries.LastIndex < last)
                {
                    batch.DeleteEntries(slot.Number, entries.LastIndex + 1, last);
                }

                last = entries.LastIndex;
                opening.LogBytes += entries.SizeBytes + (entries.Count * StoreKeys.LogKeyBytes);
            }

            if (hardState is { } value)
            {
                batch.PutHardState(slot.Number, value);
            }

            (opening.LogStart, opening.LogLast) = (start, last);
        }
    }

    public override void Fail(Exception exception)
    {
        entries.Dispose();
        base.Fail(exception);
    }

    protected override bool Result()
    {
        install?.Adopt();
        return true;
    }

    /// <summary>
    /// Changes the log, its start and the live generation in one batch, so that a crash leaves either everything or nothing.
    /// </summary>
    private void StageInstall(CommitBatch batch, RocksDbStagedSnapshot snapshot)
    {
        var slot = opening.Slot;
        slot.Generation = snapshot.Generation;
        batch.PutReplica(slot.Number, new ReplicaRecord(opening.Epoch.Value, snapshot.Generation));
        batch.PutLogStart(slot.Number, snapshot.Metadata);
        batch.ClearLog(opening, snapshot.Metadata.LastIncluded);
    }
}
