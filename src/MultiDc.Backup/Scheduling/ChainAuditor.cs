using MultiDc.Backup.Chains;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>A chain that has lost objects, or whose objects were changed.</summary>
internal sealed record DamagedChain(ChainName Name, string Detail);

/// <summary>
/// Decides when the chains of one keyspace are checked. Their objects are counted often, because that is cheap. The newest restore point is
/// read back in the background: once for each new chain or writer, and then every <see cref="BackupPlan.VerifyEvery"/>.
/// </summary>
internal sealed class ChainAuditor(ChainWork work, BackupPlan plan, KeyspaceDescriptor keyspace)
{
    private long countedAt = work.Time.GetTimestamp();
    private long? verifiedAt;
    private Task<ChosenPoint>? verifying;
    private volatile StoredChain? wanted;
    private volatile ChainName? verified;
    private ChainName? lastDamaged;

    /// <summary>The chain that is being verified, or else the one that was verified last.</summary>
    public ChainName? Chain => verified;

    /// <summary>The number of chains that were found damaged since the last successful verification.</summary>
    public int Failures { get; private set; }

    /// <summary>Starts the checks that are due, and returns damage that one has found. Only the keyspace's loop calls it.</summary>
    /// <param name="newest">The chain with the newest restore point. Null if there is none.</param>
    /// <param name="others">Other chains that are being written.</param>
    /// <param name="cancellationToken">Also cancels the verification in the background.</param>
    public async Task<DamagedChain?> AdvanceAsync(StoredChain? newest, IEnumerable<StoredChain> others, CancellationToken cancellationToken)
    {
        wanted = newest ?? wanted;
        var damaged = await EndVerificationAsync().ConfigureAwait(false);
        if (damaged is null && work.Time.GetElapsedTime(countedAt) >= plan.UpkeepEvery)
        {
            damaged = await CountAsync(newest is null ? others : others.Prepend(newest), cancellationToken).ConfigureAwait(false);
            countedAt = work.Time.GetTimestamp();
        }

        if (damaged is not null)
        {
            return Report(damaged);
        }

        var isDue = verifiedAt is not { } last || work.Time.GetElapsedTime(last) >= plan.VerifyEvery;
        if (verifying is null && newest is not null && (isDue || newest.Name != verified))
        {
            verified = newest.Name;
            verifiedAt = work.Time.GetTimestamp();
            verifying = VerifyAsync(newest, cancellationToken);
        }

        return null;
    }

    /// <summary>Waits for the verification in the background, which must be cancelled.</summary>
    public async Task StopAsync()
    {
        if (verifying is Task running)
        {
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<ChosenPoint> VerifyAsync(StoredChain due, CancellationToken cancellationToken)
    {
        ChosenPoint? point = null;
        var isRetry = false;
        string? lastRefusal = null;
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await work.RepeatAsync(AttemptAsync, cancellationToken).ConfigureAwait(false);
        return point!;

        async Task AttemptAsync()
        {
            try
            {
                point = await work.ReadBackAsync(ChooseAsync, readsOtherPoints: true, cancellationToken).ConfigureAwait(false);
            }
            catch (BackupException refusal) when (refusal.Error == BackupError.FolderUnusable)
            {
                // If the same object is refused twice while the address can be read, it is archived, or its disk has failed.
                await work.Bucket.RequireFormatAsync(mayBegin: false, cancellationToken).ConfigureAwait(false);
                if (refusal.Message == lastRefusal)
                {
                    throw new BackupDamagedException(refusal.Message);
                }

                lastRefusal = refusal.Message;
                throw;
            }
        }

        // The chain is read even if it was replaced while it waited for its turn, because damage may have been the reason.
        // A retry takes the newest chain, so that one which cannot be read does not hold back its successor.
        async Task<ChosenPoint> ChooseAsync()
        {
            var newest = wanted!;
            var stored = isRetry || newest.Name == due.Name ? newest : due;
            isRetry = true;
            verified = stored.Name;
            return ChainAudit.NewestPointOf(await ChainAudit.CountAsync(work, stored, cancellationToken).ConfigureAwait(false));
        }
    }

    private async Task<DamagedChain?> EndVerificationAsync()
    {
        if (verifying is not { IsCompleted: true } ended)
        {
            return null;
        }

        verifying = null;
        try
        {
            var (chain, point) = await ended.ConfigureAwait(false);

            // Counting may have found damage while the chain was being read.
            if (chain.Name != lastDamaged)
            {
                Failures = 0;
                work.Observer?.OnVerified(keyspace, point.At, chain.Points.Max(static one => one.At));
            }

            return null;
        }
        catch (BackupDamagedException exception)
        {
            return verified == lastDamaged ? null : new(verified!, exception.Message);
        }
    }

    // If the bucket is unavailable, uploads and verifications report that, and the next count follows as usual.
    private async Task<DamagedChain?> CountAsync(IEnumerable<StoredChain> chains, CancellationToken cancellationToken)
    {
        foreach (var stored in chains.Where(one => one.Name != lastDamaged))
        {
            try
            {
                await ChainAudit.CountAsync(work, stored, cancellationToken).ConfigureAwait(false);
            }
            catch (BackupDamagedException exception)
            {
                return new(stored.Name, exception.Message);
            }
            catch (BackupException exception)
            {
                work.Source.Progress.Notice($"{stored.Name} could not be checked for missing objects: {exception.Message}");
            }
        }

        return null;
    }

    private DamagedChain Report(DamagedChain damaged)
    {
        Failures++;
        lastDamaged = damaged.Name;

        // The keyspace counts as unverified now, even if the damage is in an older chain.
        verifiedAt = null;
        work.Observer?.OnDamage(keyspace, damaged.Detail);
        return damaged;
    }
}
