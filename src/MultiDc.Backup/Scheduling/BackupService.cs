using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Client;
using MultiDc.Client.Locks;

namespace MultiDc.Backup.Scheduling;

/// <summary>Writes the backups while this silo holds their lock. The lock only saves work: two writers do no harm.</summary>
internal sealed partial class BackupService : BackgroundService, IBackupReporter
{
    private const string LockName = HeldLocks.OfBackups;

    private const int PeriodsUntilStuck = 30;

    // A successor must go on before silos forget the changes.
    private static readonly TimeSpan LockLife = TimeSpan.FromSeconds(5);

    private readonly IServiceProvider services;
    private readonly IBackupSilo silo;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private readonly (BackupPlan Plan, BackupMonitor Monitor)? duty;

    public BackupService(IServiceProvider services, IEnumerable<IBackupStoreProvider> providers, ILogger<BackupService> logger)
    {
        (this.services, this.logger, time) = (services, logger, services.GetService<TimeProvider>() ?? TimeProvider.System);
        silo = services.GetService<IBackupSilo>() ?? throw new InvalidOperationException("AddMultiDcBackups needs a silo with UseMultiDc.");
        if (silo.Settings is { } settings)
        {
            var plan = BackupPlan.Read(settings, providers);
            duty = (plan, new(plan, time, logger));
            duty.Value.Monitor.Publish(services.GetRequiredService<IMeterFactory>().Create("MultiDc"));
        }
    }

    public BackupStatus? Status => duty?.Monitor.Status;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (duty is not var (plan, monitor))
        {
            return;
        }

        if (plan.Warning is { } warning)
        {
            LogSettingWarning(logger, warning);
        }

        var lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, lifetime.ApplicationStopping);
        using var started = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token, lifetime.ApplicationStarted);
        await Task.Delay(Timeout.Infinite, started.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var place = new LockPlace(services.GetRequiredService<IMultiDcClient>(), plan.LockKeyspace, silo.Declares(plan.LockKeyspace));
        while (!stopping.IsCancellationRequested)
        {
            var pause = plan.PointEvery / 2;
            var keyspace = plan.LockKeyspace;
            try
            {
                keyspace = await place.FindAsync(stopping.Token).ConfigureAwait(false);
                await ServeAsync(plan, monitor, place, keyspace, stopping.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
            catch (BackupException exception)
            {
                monitor.OnProblem(plan, exception.Message);
                pause = exception.Error == BackupError.Unavailable ? 2 * plan.PointEvery : 6 * plan.PointEvery;
            }
            catch (Exception exception) when (exception is MultiDcException or MultiDcUnavailableException)
            {
                monitor.OnProblem(this, $"their lock in keyspace {keyspace} (MultiDc:Backup:LockKeyspace): {exception.Message}");
            }
            catch (Exception exception)
            {
                // Nothing that happens to backups may end the silo.
                LogFailed(logger, exception);
            }

            await Task.Delay(pause, time, stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ServeAsync(BackupPlan plan, BackupMonitor monitor, LockPlace place, string keyspace, CancellationToken stopping)
    {
        var locks = services.GetRequiredService<IMultiDcLocks>().With(new() { Keyspace = keyspace, TimeToLive = LockLife });
        await locks.GetHolderAsync(LockName, stopping).ConfigureAwait(false);
        monitor.OnProblem(this, null);

        // A silo without the bucket leaves the work to others.
        using var bucket = new Bucket(plan.Address, plan.Open, plan.Codec, time);
        await bucket.RequireFormatAsync(mayBegin: true, stopping).ConfigureAwait(false);
        monitor.OnProblem(plan, null);
        await using var held = await locks.AcquireAsync(LockName, stopping).ConfigureAwait(false);

        // The lock may have moved while this silo waited for it.
        if (await place.FindAsync(stopping).ConfigureAwait(false) != keyspace)
        {
            return;
        }

        await bucket.ListAsync("", stopping).ConfigureAwait(false);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        using var spool = new Spool(() => silo.SpoolFolder, () => silo.SpareBytes);
        var source = new SystemWork(
            services.GetRequiredService<IMultiDcClient>(), new BackupOptions().RequestTimeout, new(plan.MaxBytesPerSecond, time),
            new(null, text => LogNotice(logger, text), time), time, new());
        using var work = new ChainWork(source, bucket, spool, silo.ClusterId)
        {
            PointEvery = plan.PointEvery, LeadKeyspace = keyspace, Observer = monitor,
            ReadBackRate = new(plan.ReadBackBytesPerSecond, time),
        };
        LogWrites(logger, plan.Address);
        try
        {
            monitor.Work = work;
            var writer = new BackupWriter(work, plan, services.GetRequiredService<IBackupIdentityStore>());
            Task[] both = [writer.RunAsync(ending.Token), HoldAsync(locks, held, work, HasMoved, ending.Token)];
            await Task.WhenAny(both).ConfigureAwait(false);
            await ending.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(both).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            LogEnds(logger);
        }
        finally
        {
            monitor.Work = null;
        }

        bool HasMoved() => work.View.Keyspaces.Count > 0 && place.Choose(work.View.Keyspaces) != keyspace;
    }

    // Returns when another silo has the lock or the lock has moved, and nothing waits here for the bucket.
    private async Task HoldAsync(
        IMultiDcLocks locks, IHeldLock first, ChainWork work, Func<bool> hasMoved, CancellationToken cancellationToken)
    {
        for (var next = first; next is not null;)
        {
            await using (var held = next)
            {
                // If only this silo cannot write any more, another one must go on.
                for (var (stuck, removed) = (0, 0L); held.IsHeld && stuck < PeriodsUntilStuck && !hasMoved(); removed = work.Spool.Removed)
                {
                    await Task.Delay(work.PointEvery, time, cancellationToken).ConfigureAwait(false);
                    stuck = work.Spool.Bytes > 0 && work.Spool.Removed == removed ? stuck + 1 : 0;
                }
            }

            while (work.Spool.Bytes > 0)
            {
                await Task.Delay(work.PointEvery / 10, time, cancellationToken).ConfigureAwait(false);
            }

            if (hasMoved())
            {
                return;
            }

            next = await locks.TryAcquireAsync(LockName, TimeSpan.Zero, cancellationToken).ConfigureAwait(false);
        }
    }

    [LoggerMessage(7260, LogLevel.Information, "This silo writes the backups, to {Address}")]
    private static partial void LogWrites(ILogger logger, BackupAddress address);

    [LoggerMessage(7261, LogLevel.Information, "This silo no longer writes backups")]
    private static partial void LogEnds(ILogger logger);

    [LoggerMessage(7262, LogLevel.Information, "Backups: {Notice}")]
    private static partial void LogNotice(ILogger logger, string notice);

    [LoggerMessage(7279, LogLevel.Warning, "Backups: {Warning}")]
    private static partial void LogSettingWarning(ILogger logger, string warning);

    [LoggerMessage(7263, LogLevel.Error, "The writer of backups has failed. A silo will continue from the data in the bucket")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
