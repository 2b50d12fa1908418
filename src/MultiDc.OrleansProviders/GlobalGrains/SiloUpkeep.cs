using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Holds one lease after the other while the silo runs. The silo's start does not wait for MultiDc.</summary>
internal sealed partial class SiloUpkeep(
    IServiceProvider services, LocalSilo silo, ApplicationWatch watch, GlobalActivations activations, IRelayListener listener,
    IGlobalGrainRules rules, LinkMonitor monitor, ReadCache cache, GlobalGrainMetrics metrics, ILogger<SiloUpkeep> logger) : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan AcquirePatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TimeToStop = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource stopping = new();
    private Task running = Task.CompletedTask;

    public Task StartAsync()
    {
        AnnounceClasses();
        listener.Start();
        running = Task.Run(() => Task.WhenAll(watch.RunAsync(stopping.Token), RunAsync(stopping.Token)));
        return Task.CompletedTask;
    }

    /// <summary>Runs while the silo is still active. So the guard refuses the calls that wait, and they find the next owner.</summary>
    public async Task HandOverAsync(CancellationToken cancellationToken)
    {
        silo.Change(static state => state with { IsStopping = true });
        var returned = cache.CloseAsync();
        Task ended = activations.DeactivateAsync(
            static one => one.Claim is not null, "This process is terminating.", DeactivationReasonCode.ShuttingDown, cancellationToken);
        await Task.WhenAll(ended, returned).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Other silos close their links when the lease is gone. Until then, their calls get refusals instead of silence.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(running, listener.StopAsync()).WaitAsync(StopPatience, silo.Time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => stopping.Cancel();

    private void AnnounceClasses()
    {
        if (rules.DescribeClasses().Global is [_, ..] global)
        {
            LogClasses(logger, global);
        }
        else if (services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value.StreamProviders.Count == 0)
        {
            // An application that only uses streams also calls UseMultiDcGlobalGrains, to configure the lease and the relay.
            LogNoClasses(logger);
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await HoldAsync(stop);
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                if (silo.State.LeaseFailure is null)
                {
                    LogNoLease(logger, exception.Message);
                }

                silo.Change(state => state with { LeaseFailure = exception });
                await Task.Delay(RetryPause, silo.Time, stop);
            }
        }
    }

    private async Task HoldAsync(CancellationToken stop)
    {
        var place = services.GetRequiredService<OwnershipOptions>();
        var connection = new ProviderConnection(services, place);
        var record = listener.Describe($"{silo.NewId():N}");
        LockOptions options = new()
        {
            Keyspace = place.Keyspace,
            TimeToLive = services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value.LeaseTime,
            Holder = ApplicationView.HolderOf(record),
        };
        await using var held =
            await connection.Locks.With(options).TryAcquireAsync(connection.Keys.SiloLock(record.Id), AcquirePatience, stop)
            ?? throw new TimeoutException("MultiDc has not granted a lease in time");

        var lease = new SiloLease(record, held);
        var firstView = await ReadFirstViewAsync(stop);
        silo.Change(state => state.AwaitSwitchOf(rules.DescribeClasses().Global, firstView));
        silo.BeginLease(lease, firstView);
        LogLease(logger, record.Cluster, record.Relay);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
        var evicting = services.GetRequiredService<SiloEviction>().RunAsync(lease, ended.Token);
        try
        {
            await ServeAsync(lease, ended.Token);
        }
        finally
        {
            await ended.CancelAsync();
            Drop(isLoss: !stop.IsCancellationRequested);

            // The lease is released next, and the successors do not know this silo's readers.
            await activations.RevokeReadsAsync(static _ => true);
            await evicting;
        }

        // The silo gives up a valid lease. Its grains get as long to stop as they do before a default lease expires.
        if (lease.IsHeld)
        {
            await Task.Delay(TimeToStop, silo.Time, stop);
        }
    }

    // A cluster without global grains may have started while this silo had no lease. One that starts from now on sees the lease.
    private async Task<ApplicationView> ReadFirstViewAsync(CancellationToken stop)
    {
        var view = watch.RefreshAsync(stop);
        await Task.WhenAll(view, services.GetService<ClusterAdmission>()?.CheckLeaseAsync(stop) ?? Task.CompletedTask);
        return await view;
    }

    private async Task ServeAsync(SiloLease lease, CancellationToken ended)
    {
        var duties = ActivatorUtilities.CreateInstance<LeaseDuties>(services, lease);
        if (!services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value.AvoidUnreachableSilos)
        {
            await duties.RunAsync(ended);
            return;
        }

        // Both loops end before the next lease begins, because they change the silo's state.
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ended);
        monitor.Start(lease.Record);
        Task[] loops = [duties.RunAsync(either.Token), monitor.RunAsync(lease, () => duties.ReportLinksAsync(either.Token), either.Token)];
        await Task.WhenAny(loops);
        await either.CancelAsync();
        await Task.WhenAll(loops);
    }

    private void Drop(bool isLoss)
    {
        silo.EndLease();
        var all = activations.FindAll(static _ => true);
        foreach (var one in all)
        {
            activations.Remove(one);
            one.Deactivate("The silo's lease in MultiDc has ended.");
        }

        if (isLoss)
        {
            metrics.LostLeases.Add(1);
            LogLost(logger, all.Length);
        }
    }

    [LoggerMessage(6352, LogLevel.Information, "This silo of cluster {Cluster} has a lease for global grains. Its relay is at {Relay}")]
    private static partial void LogLease(ILogger logger, string cluster, string relay);

    [LoggerMessage(6353, LogLevel.Warning, "This silo has lost its lease in MultiDc, and drops its {Count} global grains")]
    private static partial void LogLost(ILogger logger, int count);

    [LoggerMessage(6354, LogLevel.Warning, "This silo gets no lease, so it can neither run nor call global grains: {Reason}")]
    private static partial void LogNoLease(ILogger logger, string reason);

    [LoggerMessage(6361, LogLevel.Information, "The global grain types of this silo are: {Types}")]
    private static partial void LogClasses(ILogger logger, string[] types);

    [LoggerMessage(6362, LogLevel.Warning, "This silo has no global grain class. Check [ClusterGrain] and AllApplicationGrains")]
    private static partial void LogNoClasses(ILogger logger);
}
