using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Scheduling;

/// <summary>Makes and publishes the writer's claims, as <see cref="WriterClaim"/> describes, and notices those of other systems.</summary>
internal sealed class ClaimKeeper(ChainWork work, IBackupIdentityStore identity)
{
    private const int PointsPerClaim = 6;
    private const int MaxAttempts = 10;
    private const int ClaimsPerPage = 1000;
    private const int MaxDeletions = 100;

    private HashSet<WriterClaim>? listedBefore;
    private bool hasReportedRefusal;

    /// <summary>The time until the next renewal. It grows if the bucket refuses to delete old claims, to keep their list short.</summary>
    public TimeSpan Pause => work.PointEvery * PointsPerClaim * (1 + ((listedBefore?.Count ?? 0) / ClaimsPerPage));

    /// <summary>Makes a new claim, and returns the id that it is for.</summary>
    /// <exception cref="BackupException">The ring or the bucket is unavailable.</exception>
    public async Task<string> RenewAsync(CancellationToken cancellationToken)
    {
        // Copies of a system share all earlier claims. So only a claim that this call has made can show that there is no rival.
        WriterClaim? made = null;
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var published = await SystemIdentity.ListClaimsAsync(work.Bucket, cancellationToken).ConfigureAwait(false);
            var record = await ReadRecordAsync(cancellationToken).ConfigureAwait(false);
            var recorded = await ClaimOfAsync(record, cancellationToken).ConfigureAwait(false);
            var own = recorded.Resolve(published);
            if (own.Number > 0 && !published.Contains(own))
            {
                if (own.Number > 1 && !published.Any(claim => claim.System == own.System))
                {
                    work.Observer?.OnUnknownAddress();
                }

                await PublishAsync(own, cancellationToken).ConfigureAwait(false);
            }
            else if (own == made)
            {
                // A new writer must continue the chains at once, before the silos forget changes.
                if (listedBefore is not null)
                {
                    NoteOtherSystems(own, published.Except(listedBefore));
                    await DeleteEarlierAsync(own, published, cancellationToken).ConfigureAwait(false);
                }

                listedBefore = [.. published];
                return own.System;
            }
            else
            {
                made = own.Next(work.Bucket.NewUnique());
                if (await identity.TryReplaceAsync(record, made.Record).WaitAsync(cancellationToken).ConfigureAwait(false))
                {
                    NoteNewId(recorded.System, own.System);
                    await PublishAsync(made, cancellationToken).ConfigureAwait(false);
                }
            }
        }

        throw new BackupException(BackupError.Unavailable, "the system's backup identity cannot be renewed in the ring");
    }

    private async Task<string?> ReadRecordAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await identity.ReadAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (IOException exception)
        {
            throw new BackupException(BackupError.Unavailable, $"the system's backup identity cannot be read: {exception.Message}");
        }
    }

    private async Task<WriterClaim> ClaimOfAsync(string? record, CancellationToken cancellationToken)
    {
        if (record is not null)
        {
            return WriterClaim.ParseRecord(record);
        }

        var keyspaces = work.View.Keyspaces;
        if (keyspaces.Count == 0)
        {
            throw new BackupException(BackupError.Rejected, "there are no keyspaces");
        }

        return WriterClaim.Unclaimed(
            await SystemIdentity.FindFirstIdAsync(work.Bucket, work.ClusterId, keyspaces, cancellationToken).ConfigureAwait(false));
    }

    private Task PublishAsync(WriterClaim claim, CancellationToken cancellationToken)
    {
        var origins = work.View.Keyspaces.Select(keyspace => ChainName.OriginOf(work.ClusterId, keyspace));
        return work.Bucket.PutAsync(claim.ObjectName, KeyspaceRoster.Encode(origins), cancellationToken);
    }

    private void NoteNewId(string former, string system)
    {
        if (former != system)
        {
            work.Observer?.OnNewSystemId(former, system);
        }
    }

    // The last claim of a former system stays in the bucket, so only a new claim shows that a system is running.
    private void NoteOtherSystems(WriterClaim own, IEnumerable<WriterClaim> newClaims)
    {
        foreach (var claim in newClaims.Where(claim => claim.System != own.System))
        {
            work.Observer?.OnOtherSystem(claim.System);
        }
    }

    private async Task DeleteEarlierAsync(WriterClaim own, WriterClaim[] published, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var claim in published.Where(claim => claim.System == own.System && claim.Number < own.Number).Take(MaxDeletions))
            {
                await work.Bucket.DeleteAsync(claim.ObjectName, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (BackupException exception)
        {
            // A bucket that locks its objects refuses this for weeks, which does no harm.
            if (!hasReportedRefusal)
            {
                hasReportedRefusal = true;
                work.Source.Progress.Notice($"earlier claims are kept until they can be deleted: {exception.Message}");
            }
        }
    }
}
