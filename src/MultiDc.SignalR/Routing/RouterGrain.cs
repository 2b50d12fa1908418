using System.Diagnostics.Metrics;
using MultiDc.OrleansProviders;
using MultiDc.SignalR.Core;
using Orleans.Concurrency;
using Orleans.Placement;

namespace MultiDc.SignalR.Routing;

/// <summary>The one grain in each cluster to which all senders push, and from which the cluster's servers read them.</summary>
[CrossCluster, Alias("MultiDc.SignalR.IRouterGrain"), GrainInterfaceType("multidc.signalr.router")]
internal interface IRouterGrain : IGrainWithIntegerKey
{
    /// <inheritdoc cref="RouterLog.TryAppend"/>
    [Alias("Push"), ResponseTimeout(Limits.CallTimeout)]
    Task<bool> PushAsync(Batch batch);

    /// <summary>Waits for a message, but at most for one heartbeat period.</summary>
    [Alias("Read"), ResponseTimeout(Limits.CallTimeout)]
    Task<Page> ReadAsync(Cursor cursor);
}

/// <summary>It needs no registration, so that it also runs in silos that only reference this package.</summary>
[ClusterGrain, GrainType("multidc.signalr.router"), Reentrant, Immovable]
internal sealed class RouterGrain(IMeterFactory meters) : Grain, IRouterGrain
{
    private readonly RouterLog log = new(Guid.NewGuid());
    private readonly BackplaneMetrics metrics = new(meters);
    private TaskCompletionSource? news;

    public Task<bool> PushAsync(Batch batch)
    {
        var (bytes, end) = (log.Bytes, log.End);
        var isAccepted = log.TryAppend(batch, Uptime.Now);
        metrics.AddToRouter(log.Bytes - bytes);
        if (log.HasNews(end))
        {
            news?.SetResult();
            news = null;
        }

        return Task.FromResult(isAccepted);
    }

    public async Task<Page> ReadAsync(Cursor cursor)
    {
        if (!log.HasNews(cursor))
        {
            news ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            await news.Task.WaitAsync(Limits.HeartbeatPeriod)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        return log.Read(cursor, Uptime.Now);
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        metrics.AddToRouter(-log.Bytes);
        return Task.CompletedTask;
    }
}
