using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansStreams.Tests.Hosting;

public interface IRelayedObserver : IGrainObserver
{
    Task<GrainId?> FindCallerAsync();
}

/// <summary>An observer whose calls arrive as if another cluster had relayed them.</summary>
internal sealed class RelayedObserver : IRelayedObserver, IIncomingGrainCallFilter
{
    private GrainId? caller;

    public Task<GrainId?> FindCallerAsync() => Task.FromResult(caller);

    public Task Invoke(IIncomingGrainCallContext context)
    {
        caller = context.SourceId;
        return context.Invoke();
    }

    internal sealed class Relay(IServiceProvider services) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) =>
            context.MethodName == nameof(FindCallerAsync) ? RelayAsync(context) : context.Invoke();

        private async Task RelayAsync(IOutgoingGrainCallContext context)
        {
            var call = new RelayedCall { Target = context.TargetId, Interface = context.InterfaceType, Request = context.Request };
            var attempt = await services.GetRequiredService<ClusterDelivery>()
                .DeliverAsync(call.Begin(TimeSpan.FromMinutes(1), CancellationToken.None), isPlain: true);
            context.Response = attempt.Response;
        }
    }
}
