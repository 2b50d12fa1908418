using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Concurrency;
using Orleans.Placement;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Hosts a <see cref="StreamLoop"/>. As a global grain, it has at most one activation over all clusters.</summary>
[GrainType(StreamGrains.TypeName), Reentrant, Immovable]
internal sealed class StreamGrain : Grain, IStreamGrain
{
    private static readonly TimeSpan MisplacedLifetime = TimeSpan.FromMilliseconds(200);

    private DurableStreamProvider? provider;
    private StreamLoop? loop;
    private Task running = Task.CompletedTask;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var name = new StreamName(this.GetPrimaryKeyString());
        provider = ServiceProvider.GetKeyedService<DurableStreamProvider>(name.Provider);
        if (provider is not null && GrainContext.GetComponent<Ownership>() is { } ownership)
        {
            // The loop decides when the stream is idle.
            DelayDeactivation(TimeSpan.MaxValue);
            loop = new(name, new(provider.Keyspace, name, ownership.Revision), new StreamHost(name, ownership, provider), provider.Context);
            running = RunAsync(loop);
        }
        else
        {
            // A relayed call does not reach this activation's method, but would keep it alive.
            this.RegisterGrainTimer(LeaveAsync, MisplacedLifetime, Timeout.InfiniteTimeSpan);
        }

        return Task.CompletedTask;
    }

    public Task<StreamReply> HandleAsync(StreamRequest request)
    {
        if (loop is not null)
        {
            return loop.HandleAsync(request);
        }

        var detail = $"silo {GrainContext.Address.SiloAddress} lacks its provider. Call AddMultiDcStreams() with this name in all silos";
        return Task.FromResult(new StreamReply(ReplyStatus.Unavailable, detail));
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        loop?.Stop();
        await running.WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        // When a silo stops or loses its lease, another one scans for its streams.
        if (loop is { NeedsSuccessor: true } && provider is { Silo.State: { IsStopping: false, Self: not null } })
        {
            provider.Waker.WakeSuccessor(loop.Name, GrainContext.Deactivated);
        }
    }

    // The loop outlives the call that has activated the grain, and must not pass on its context.
    private static async Task RunAsync(StreamLoop loop)
    {
        RequestContext.Clear();
        Activity.Current = null;
        await loop.RunAsync();
    }

    // During a rolling deployment, the next activation may be in a silo that has the provider.
    private Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}
