using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using Orleans.Configuration;
using Orleans.Streams;
using Orleans.Streams.Core;
using Orleans.Streams.Filtering;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>A named stream provider in a silo or client. It asks for MultiDc's services late, because they may need the silo.</summary>
internal sealed class DurableStreamProvider : IStreamProvider, IStreamSubscriptionManagerRetriever, IDisposable
{
    private readonly IServiceProvider services;
    private readonly IGrainContextAccessor contexts;
    private readonly CancellationTokenSource disposed = new();
    private readonly Lock gate = new();
    private ClientConsumer? client;

    public DurableStreamProvider(IServiceProvider services, string name, MessagingOptions messaging)
    {
        this.services = services;
        contexts = services.GetRequiredService<IGrainContextAccessor>();
        var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("MultiDc.OrleansStreams");
        Context = new(name, services.OptionsOf<MultiDcStreamOptions>(name), services.GetRequiredService<StreamMetrics>(), logger);
        Context.Metrics.Observe(Context);
        Cluster = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;
        Codec = new(services);
        Filter = services.GetKeyedService<IStreamFilter>(name);
        Caller = new(new GrainTransport(this), messaging.ResponseTimeout, Context.Time);
        Publisher = new(Caller, Context);
    }

    public string Name => Context.Name;

    public bool IsRewindable => true;

    public ProviderContext Context { get; }

    public string Cluster { get; }

    public EventCodec Codec { get; }

    public IStreamFilter? Filter { get; }

    public StreamCaller Caller { get; }

    public Publisher Publisher { get; }

    public bool IsDisposed => disposed.IsCancellationRequested;

    public IGrainFactory Grains => field ??= services.GetRequiredService<IGrainFactory>();

    /// <summary>Null in a client, which has none of the next five services either.</summary>
    public LocalSilo? Silo => field ??= services.GetService<LocalSilo>();

    public StreamKeyspace Keyspace => field ??= services.GetRequiredService<StreamKeyspace>();

    public GrainStates States => field ??= services.GetRequiredService<GrainStates>();

    public ConsumerDirectory Consumers => field ??= services.GetRequiredService<ConsumerDirectory>();

    public ImplicitSubscriptions Implicit => field ??= new(services, Context.Logger);

    public StreamWaker Waker =>
        field ??= new(Keyspace, Caller, Context, () => StreamWaker.SituationOf(Silo!.View, Silo.EndedHolds, Silo.Lease?.Record.Id, Name));

    /// <summary>The grain on whose scheduler the caller runs, if any.</summary>
    public IGrainContext? CurrentGrain => Silo is not null && contexts.GrainContext is { } own && !own.GrainId.IsClient() ? own : null;

    public Consumer CurrentConsumer
    {
        get
        {
            if (CurrentGrain is { } grain)
            {
                return GrainConsumer.Of(grain);
            }

            lock (gate)
            {
                return client ??= new(this, disposed.Token);
            }
        }
    }

    public IAsyncStream<T> GetStream<T>(StreamId streamId) => new DurableStream<T>(this, streamId);

    public IStreamSubscriptionManager GetStreamSubscriptionManager() => services.GetRequiredService<IStreamSubscriptionManagerAdmin>()
        .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);

    public async Task<StreamReply> CallOrThrowAsync(StreamName stream, StreamRequest request)
    {
        var reply = await Caller.CallAsync(stream, request);
        return reply.IsDone ? reply : throw reply.ToException(stream);
    }

    public async Task<Subscriber[]> ListAsync(StreamName stream, string? consumer) =>
        (await CallOrThrowAsync(stream, new StreamRequest.ListSubscribers(consumer))).Subscribers ?? [];

    public Task StopClientAsync() => client?.UnsubscribeAllAsync(this) ?? Task.CompletedTask;

    public void Dispose() => disposed.Cancel();
}
