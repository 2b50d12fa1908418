using Orleans.Configuration;
using Orleans.Core.Internal;
using Orleans.Streams.Core;
using Orleans.Streams.Filtering;

namespace MultiDc.OrleansStreams.Tests.Scenarios;

/// <summary>Adds Orleans' memory streams, so that each scenario also checks that its expectations are what Orleans does.</summary>
public sealed class ScenarioWorld : World
{
    public const string Ours = "events";
    public const string Memory = "memory";

    public IGrainFactory Grains => this["client"].GetRequiredService<IGrainFactory>();

    public IStreamSubscriptionManager Manager => this["client"].GetRequiredService<IStreamSubscriptionManagerAdmin>()
        .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);

    public static string[] Items(string prefix, int count = 5) => [.. Enumerable.Range(0, count).Select(number => $"{prefix}{number}")];

    public override void ConfigureSilo(ISiloBuilder silo)
    {
        base.ConfigureSilo(silo);

        // A stopping pulling agent waits for its calls to clients that are gone.
        silo.Configure<SiloMessagingOptions>(static options => options.ClientDropTimeout = TimeSpan.FromSeconds(1));
        silo.AddMemoryGrainStorage("PubSubStore").AddMemoryStreams(Memory, static streams =>
        {
            streams.ConfigurePartitioning(1);
            streams.ConfigurePullingAgent(static agent =>
                agent.Configure(static options => options.GetQueueMsgsTimerPeriod = TimeSpan.FromMilliseconds(20)));
        });
        silo.AddStreamFilter<PrefixFilter>(Ours).AddStreamFilter<PrefixFilter>(Memory);
        silo.Services.AddKeyedSingleton<IStreamIdMapper, FirstPartMapper>(nameof(FirstPartMapper));
    }

    public override void ConfigureClient(IClientBuilder client)
    {
        base.ConfigureClient(client);
        client.AddMemoryStreams(Memory, static streams => streams.ConfigurePartitioning(1));
        client.Services.AddKeyedSingleton<IStreamIdMapper, FirstPartMapper>(nameof(FirstPartMapper));
    }

    /// <summary>A stream as the client sees it.</summary>
    public IAsyncStream<T> Stream<T>(string provider, StreamId id) =>
        this["client"].GetRequiredKeyedService<IStreamProvider>(provider).GetStream<T>(id);

    public IAsyncStream<string> NewStream(string provider, string? space = "scenario") =>
        Stream<string>(provider, StreamId.Create(space, Guid.NewGuid()));

    public IPartyGrain NewGrain() => Grains.GetGrain<IPlainPartyGrain>(NewKey());

    /// <summary>A new "grain" or "reentrant" grain, or else code that runs outside grains in the host with this name.</summary>
    public IParty NewParty(string kind) => kind switch
    {
        "grain" => NewGrain(),
        "reentrant" => Grains.GetGrain<IReentrantPartyGrain>(NewKey()),
        _ => new HostParty(this[kind]),
    };

    /// <summary>
    /// A late subscription to a memory stream starts a little before or after it was made. This publishes probes until all inboxes get
    /// them, and accepts what they have by then. Our provider must start exactly, so it gets no such allowance.
    /// </summary>
    public async Task SettleAsync(IAsyncStream<string> stream, params Inbox[] inboxes)
    {
        if (stream.ProviderName != Memory)
        {
            return;
        }

        await UntilAsync(async () =>
        {
            await stream.OnNextAsync("probe");
            return inboxes.All(inbox => Journal[inbox.Key].Length > 0);
        });
        var last = NewKey();
        await stream.OnNextAsync(last);
        foreach (var inbox in inboxes)
        {
            await UntilAsync(() => Journal[inbox.Key].Contains(last));
            inbox.Expected.AddRange(Journal[inbox.Key][inbox.Expected.Count..]);
        }
    }

    /// <summary>Publishes some items, and checks that exactly these are added to each inbox.</summary>
    public async Task ExchangeAsync(IParty producer, IAsyncStream<string> stream, params Inbox[] inboxes)
    {
        var items = Items(NewKey());
        await producer.PublishAsync(stream, items);
        foreach (var inbox in inboxes)
        {
            inbox.Expected.AddRange(items);
            await ExpectAsync(inbox.Key, [.. inbox.Expected]);
        }
    }

    /// <summary>Later calls reach a new activation.</summary>
    public async Task DeactivateAsync(GrainId grain) => await Grains.GetGrain<IGrainManagementExtension>(grain).DeactivateOnIdle();

    private sealed class PrefixFilter(Journal journal) : IStreamFilter
    {
        public bool ShouldDeliver(StreamId streamId, object item, string? filterData)
        {
            if ($"{item}".EndsWith("unsure", StringComparison.Ordinal) && journal[$"{streamId.GetKeyAsString()}/repaired"] is [])
            {
                throw new InvalidOperationException("The filter is broken.");
            }

            return $"{item}".StartsWith(filterData ?? "", StringComparison.Ordinal);
        }
    }
}

/// <summary>A subscription, and the key under which the journal has its items.</summary>
public sealed record Inbox(string Key, StreamSubscriptionHandle<string> Handle)
{
    public List<string> Expected { get; } = [];

    public static async Task<Inbox> SubscribeAsync(
        IParty consumer, IAsyncStream<string> stream, StreamSequenceToken? token = null, string? filter = null)
    {
        var key = World.NewKey();
        return new(key, await consumer.SubscribeAsync(stream, key, token, filter));
    }
}

[CollectionDefinition(nameof(ScenarioWorld))]
public sealed class SharingScenarioWorld : ICollectionFixture<ScenarioWorld>;
