using Orleans.Runtime.Placement;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Clusters;

public interface IMovingWriter : IOutboxWriter
{
    /// <summary>Returns true if the grain is already there.</summary>
    Task<bool> MoveToAsync(SiloAddress silo);
}

public interface IClumsyForwarder : IGrainWithStringKey;

public sealed class MovingWriter : OutboxWriter, IMovingWriter
{
    public Task<bool> MoveToAsync(SiloAddress silo)
    {
        var isThere = silo.Equals(GrainContext.Address.SiloAddress);
        if (!isThere)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
            MigrateOnIdle();
        }

        return Task.FromResult(isThere);
    }
}

/// <summary>Its first attempt fails between publishing and writing, and it also writes when it is deactivated.</summary>
[ImplicitStreamSubscription("clumsy")]
public sealed class ClumsyForwarder(Journal journal) : Grain<ForwarderState>, IClumsyForwarder, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync(OnNextAsync);

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) => WriteAsync();

    private Task WriteAsync() => WriteStateAsync();

    private async Task OnNextAsync(string item, StreamSequenceToken? token)
    {
        var key = this.GetPrimaryKeyString();
        this.GetStreamProvider("events").GetStream<string>("plain", key).PublishWithNextWrite(item);
        await journal.AddAsync(key, item);
        if (journal[key].Length == 1)
        {
            throw new InvalidOperationException("The first attempt fails.");
        }

        await WriteAsync();
    }
}
