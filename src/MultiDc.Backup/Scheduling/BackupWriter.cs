using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Scheduling;

/// <summary>Does the work of the silo that holds the backup lock: it claims the system's id, and runs the schedule under that id.</summary>
internal sealed class BackupWriter(ChainWork work, BackupPlan plan, IBackupIdentityStore identity)
{
    private readonly ClaimKeeper claims = new(work, identity);

    /// <summary>Runs until it is cancelled.</summary>
    /// <exception cref="BackupException">The id cannot be claimed. Another silo may have more success.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await work.LookAsync(cancellationToken).ConfigureAwait(false);
        await work.Bucket.RequireFormatAsync(mayBegin: true, cancellationToken).ConfigureAwait(false);
        var system = await claims.RenewAsync(cancellationToken).ConfigureAwait(false);
        while (true)
        {
            work.SystemId = system;
            using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var schedule = new BackupSchedule(work, plan).RunAsync(stopping.Token);
            var renewing = RenewUntilIdChangesAsync(stopping.Token);
            var first = await Task.WhenAny(schedule, renewing).ConfigureAwait(false);
            await stopping.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(schedule, renewing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await first.ConfigureAwait(false);
            system = await renewing.ConfigureAwait(false);
        }
    }

    private async Task<string> RenewUntilIdChangesAsync(CancellationToken cancellationToken)
    {
        var system = work.SystemId;
        try
        {
            while (system == work.SystemId)
            {
                await Task.Delay(claims.Pause, work.Time, cancellationToken).ConfigureAwait(false);
                await work.TryAsync(this, async () => system = await claims.RenewAsync(cancellationToken).ConfigureAwait(false))
                    .ConfigureAwait(false);
            }

            return system;
        }
        finally
        {
            work.Observer?.OnProblem(this, null);
        }
    }
}
