using MultiDc.OrleansProviders.GlobalGrains;
using Orleans.BroadcastChannel;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Adds the cluster east to the world. Its call filter uses a stream in the name of the called grain.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class LocalStreamTests(World world) : WorldTests(world), IAsyncLifetime
{
    private readonly CountingAdapter adapter = new();

    private string[] Warnings => Service<SiloWarnings>("east").Reported ?? [];

    async Task IAsyncLifetime.DisposeAsync()
    {
        await World.StopAsync("east");
        await World.Keyspace.DeleteAsync("app/global/{app}/settings");
        await World.Orders.OpenAsync("eu", default);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_global_publisher_is_refused_and_causes_one_warning_with_any_stream_provider(bool usesThreadPool)
    {
        await StartAsync(
            "Shop.Grains", services => usesThreadPool ? Task.Run(() => NewsOf(services).OnNextAsync(1)) : NewsOf(services).OnNextAsync(1));
        var services = World.ServicesOf("east");
        await NewsOf(services).OnNextAsync(1);
        await World["east"].Grains.GetGrain<INearGrain>(Key).ClusterAsync();
        Assert.DoesNotContain(Warnings, static one => one.Contains("publishes"));

        await Assert.ThrowsAsync<NotSupportedException>(() => VisitAsync(services));
        await Assert.ThrowsAsync<NotSupportedException>(() => VisitAsync(services));
        Assert.Equal(2, adapter.Events);
        Assert.Matches(
            $"Shop.Grains.{Key}Grain is global, and publishes to the stream provider 'queue'.*observers",
            Assert.Single(Warnings, static one => one.Contains("publishes")));

        var provider = (IControllable)services.GetRequiredKeyedService<IStreamProvider>("queue");
        Assert.Equal("echo", await provider.ExecuteCommand((int)PersistentStreamProviderCommand.AdapterCommandStartRange, "echo"));
    }

    [Fact]
    public async Task A_global_publisher_to_a_broadcast_channel_is_refused()
    {
        await StartAsync(
            "Shop.Grains",
            static services => services.GetRequiredKeyedService<IBroadcastChannelProvider>("radio")
                .GetChannelWriter<int>(ChannelId.Create("radio", "news")).Publish(1),
            static silo => silo.AddBroadcastChannel("radio")
                .Services.PostConfigure<GrainTypeOptions>(static options => options.Classes.Add(typeof(RadioGrain))));
        await Assert.ThrowsAsync<NotSupportedException>(() => VisitAsync(World.ServicesOf("east")));
        Assert.Contains(Warnings, one => one.Contains($"{Key}Grain is global, and publishes to a broadcast channel"));
    }

    private static IAsyncStream<int> NewsOf(IServiceProvider services) =>
        services.GetRequiredKeyedService<IStreamProvider>("queue").GetStream<int>("news");

    private Task<int> VisitAsync(IServiceProvider services) =>
        services.GetRequiredService<IGrainFactory>().GetGrain<IVisitGrain>(GrainId.Create(Key, "east/1")).CountAsync();

    private async Task StartAsync(string project, Func<IServiceProvider, Task> inGrain, Action<ISiloBuilder>? configure = null)
    {
        await World.StartAsync("east", configure: silo =>
        {
            silo.Deploy(ShopGrains.Define(project, Key)).AddMultiDcGrainStorage("PubSubStore")
                .AddPersistentStreams("queue", (_, _) => adapter, static _ => { })
                .AddIncomingGrainCallFilter(async call =>
                {
                    if (call.Grain is IVisitGrain or INearGrain)
                    {
                        await inGrain(call.TargetContext.ActivationServices);
                    }

                    await call.Invoke();
                });
            configure?.Invoke(silo);
        });
        await World.SettleAsync();
    }

    /// <summary>Like the adapters of real queues, and unlike memory streams, it calls no grain.</summary>
    private sealed class CountingAdapter : IQueueAdapterFactory, IQueueAdapter, IControllable
    {
        public int Events { get; private set; }

        public string Name => "queue";

        public bool IsRewindable => false;

        public StreamProviderDirection Direction => StreamProviderDirection.WriteOnly;

        public Task QueueMessageBatchAsync<T>(
            StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext)
        {
            Events += events.Count();
            return Task.CompletedTask;
        }

        public Task<object?> ExecuteCommand(int command, object? arg) => Task.FromResult(arg);

        public Task<IQueueAdapter> CreateAdapter() => Task.FromResult<IQueueAdapter>(this);

        public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => throw new NotSupportedException();

        public IQueueAdapterCache GetQueueAdapterCache() => throw new NotSupportedException();

        public IStreamQueueMapper GetStreamQueueMapper() => throw new NotSupportedException();

        public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => throw new NotSupportedException();
    }
}

[ClusterGrain, ImplicitChannelSubscription("radio")]
public sealed class RadioGrain : Grain, IGrainWithStringKey, IOnBroadcastChannelSubscribed
{
    public Task OnSubscribed(IBroadcastChannelSubscription streamSubscription) => Task.CompletedTask;
}
