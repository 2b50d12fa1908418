using MultiDc.OrleansProviders;
using Orleans.BroadcastChannel;
using Orleans.Concurrency;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>A global grain publishes to Orleans' memory streams and to broadcast channels, which stay within its cluster.</summary>
[Trait("Tier", "cluster")]
public sealed class GlobalPublisherTests : IAsyncLifetime
{
    private readonly World world = new();

    public Task InitializeAsync() => StartAsync("eu");

    public Task DisposeAsync() => world.DisposeAsync();

    [Fact]
    public async Task A_publication_fails_while_it_would_miss_the_subscribers_of_another_cluster()
    {
        var announcer = world.Grain<IAnnouncer>("eu", World.NewKey("eu"));
        await world.Stream<string>("eu", "plain", "news", "memory").SubscribeAsync((item, _) => world.Journal.AddAsync("news", item));
        await announcer.PublishAsync("alone");
        await announcer.BroadcastAsync(ClusterRadio.Space, "alone");

        await StartAsync("us");
        await Assert.ThrowsAsync<NotSupportedException>(() => announcer.PublishAsync("refused"));
        var refusal = await Assert.ThrowsAsync<NotSupportedException>(() => announcer.BroadcastAsync(ClusterRadio.Space, "refused"));
        Assert.Matches("ClusterRadio is not global.*AddMultiDcStreams", refusal.Message);
        await announcer.BroadcastAsync(GlobalRadio.Space, "relayed");
        await announcer.BroadcastAsync(WorkerRadio.Space, "to any worker");
        await world.UntilAsync(() => world.Journal[GlobalRadio.Space] is not []);

        // A class that is turned off has its own activation in each cluster.
        await world.Orders.TurnOffAsync([], default);
        await announcer.PublishAsync("off");
        await announcer.BroadcastAsync(ClusterRadio.Space, "off");

        await world.ExpectAsync("news", "alone", "off");
        await world.ExpectAsync(ClusterRadio.Space, "alone in eu", "off in eu");
        Assert.StartsWith("relayed in ", Assert.Single(world.Journal[GlobalRadio.Space]), StringComparison.Ordinal);
        await world.ExpectAsync(WorkerRadio.Space, "to any worker in eu");
    }

    private async Task StartAsync(string cluster)
    {
        await world.StartSiloAsync(cluster, silo => world.ConfigureSilo(
            silo.AddMemoryGrainStorage("PubSubStore").AddMemoryStreams("memory", static streams => streams.ConfigurePartitioning(1))));
        await world.SettleAsync();
    }
}

public interface IAnnouncer : IGrainWithStringKey
{
    Task PublishAsync(string item);

    Task BroadcastAsync(string space, string item);
}

[GlobalGrain]
public sealed class Announcer : Grain, IAnnouncer
{
    public Task PublishAsync(string item) => this.GetStreamProvider("memory").GetStream<string>("plain", "news").OnNextAsync(item);

    public Task BroadcastAsync(string space, string item) => ServiceProvider.GetRequiredKeyedService<IBroadcastChannelProvider>("channel")
        .GetChannelWriter<string>(ChannelId.Create(space, space)).Publish(item);
}

[ClusterGrain, ImplicitChannelSubscription(Space)]
public sealed class ClusterRadio : ImplicitListener, IOnBroadcastChannelSubscribed
{
    public const string Space = "clusters.localradio";

    public Task OnSubscribed(IBroadcastChannelSubscription streamSubscription) => streamSubscription.Attach<string>(NoteAsync);
}

[StatelessWorker, ImplicitChannelSubscription(Space)]
public sealed class WorkerRadio : ImplicitListener, IOnBroadcastChannelSubscribed
{
    public const string Space = "clusters.workerradio";

    public Task OnSubscribed(IBroadcastChannelSubscription streamSubscription) => streamSubscription.Attach<string>(NoteAsync);
}
