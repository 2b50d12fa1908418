using MultiDc.OrleansProviders;
using Orleans.BroadcastChannel;
using Orleans.Concurrency;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>Notes each item with its cluster.</summary>
public abstract class ImplicitListener : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync((item, _) => NoteAsync(item));

    protected Task NoteAsync(string item) => ServiceProvider.GetRequiredService<Journal>()
        .AddAsync(this.GetPrimaryKeyString(), $"{item} in {ServiceProvider.GetRequiredService<ILocalSiloDetails>().ClusterId}");
}

[GrainType("clusters.worker"), StatelessWorker, ImplicitStreamSubscription(Space)]
public sealed class ImplicitWorker : ImplicitListener
{
    public const string Space = "clusters.worker";
}

[GrainType("clusters.implicit"), ImplicitStreamSubscription(Space)]
public sealed class ImplicitClusterGrain : ImplicitListener
{
    public const string Space = "clusters.implicit";
}

[GlobalGrain, ImplicitChannelSubscription(Space)]
public sealed class GlobalRadio : ImplicitListener, IOnBroadcastChannelSubscribed
{
    public const string Space = "clusters.radio";

    public Task OnSubscribed(IBroadcastChannelSubscription streamSubscription) => streamSubscription.Attach<string>(NoteAsync);
}
