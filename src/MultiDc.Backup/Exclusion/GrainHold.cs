using MultiDc.Client;

namespace MultiDc.Backup.Exclusion;

/// <summary>Keeps some grains of one application inactive until it is disposed. If this process dies, the hold expires.</summary>
/// <param name="work">The system.</param>
/// <param name="leases">Where the application's silos have their leases.</param>
/// <param name="target">The keyspace that is restored.</param>
/// <param name="grains">The grains.</param>
internal sealed class GrainHold(SystemWork work, ApplicationKeyspace leases, string target, HeldGrains grains) : IAsyncDisposable
{
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RenewalPeriod = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan NoticeDelay = TimeSpan.FromSeconds(15);

    // A silo cuts hanging grains off, and a frozen silo loses its lease. So this is enough for a million grains that all write.
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(10);

    private readonly CancellationTokenSource stopping = new();
    private Task? renewing;
    private volatile string? id;

    /// <summary>Returns when no silo has one of the grains, or will activate it. If the hold has lapsed, it begins again.</summary>
    /// <exception cref="BackupException">A silo cannot hold the grains.</exception>
    /// <exception cref="MultiDcException">A request has failed.</exception>
    public async Task EnsureAsync(CancellationToken cancellationToken)
    {
        var startedAt = work.Time.GetTimestamp();
        var hasNoticed = false;
        var mustFence = false;
        while (true)
        {
            if (id is null || !await leases.PutHoldAsync(id, grains, Life, isRenewal: true, cancellationToken).ConfigureAwait(false))
            {
                id = $"{Guid.NewGuid():N}";
                await leases.PutDiscardedAsync(id, grains, 2 * LongestWait, cancellationToken).ConfigureAwait(false);
                await leases.PutHoldAsync(id, grains, Life, isRenewal: false, cancellationToken).ConfigureAwait(false);
                renewing ??= RenewAsync();
            }

            // A silo whose lease is not among these reads the hold before it activates anything.
            var renewedAt = work.Time.GetTimestamp();
            ApplicationSilo? late;
            do
            {
                var silos = await leases.ReadSilosAsync(cancellationToken).ConfigureAwait(false);
                GrainHolds.Refuse(leases, silos.Select(silo => silo.FindObstacle(target, grains)));
                mustFence |= silos.Length > 0;
                late = Array.Find(silos, silo => !silo.HasConfirmed(id));
                await Task.Delay(late is null ? TimeSpan.Zero : LookPause, work.Time, cancellationToken).ConfigureAwait(false);
            }
            while (late is not null && work.Time.GetElapsedTime(renewedAt) < RenewalPeriod);

            var waited = work.Time.GetElapsedTime(startedAt);
            if (late is null)
            {
                break;
            }

            if (waited > LongestWait)
            {
                throw new BackupException(
                    BackupError.Unavailable, $"{late} has not deactivated the grains of {Shown.Quoted(leases.Application)}. See its log");
            }

            if (waited > NoticeDelay && !hasNoticed)
            {
                hasNoticed = true;
                work.Progress.Notice($"{target}: waiting for {late} to deactivate its grains");
            }
        }

        await (mustFence ? leases.DeleteClaimsAsync(grains, cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await (renewing ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stopping.Dispose();
        try
        {
            await (id is null ? Task.CompletedTask : leases.DeleteHoldAsync(id, grains)).ConfigureAwait(false);
        }
        catch (MultiDcException failure)
        {
            work.Progress.Notice(
                $"{target}: the grains of {Shown.Quoted(leases.Application)} may be held for {Life.TotalSeconds} more seconds: "
                + failure.Message);
        }
    }

    private async Task RenewAsync()
    {
        while (true)
        {
            await Task.Delay(RenewalPeriod, work.Time, stopping.Token).ConfigureAwait(false);

            // If the hold lapses after failures, EnsureAsync finds that out.
            await ((Task)leases.PutHoldAsync(id!, grains, Life, isRenewal: true, stopping.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
