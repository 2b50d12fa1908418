using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>
/// The streams of other providers stay within a cluster, while a global grain may run in any. This refuses their global consumers,
/// and their global publishers while several clusters run. It asks for other services late, because they need the call filters.
/// </summary>
internal sealed class LocalStreams(IServiceProvider services)
{
    private const string PublisherRemedy = "Use AddMultiDcStreams(), grain observers or calls to global grains, which cross clusters. "
        + "If only one cluster needs the events, publish them from a [ClusterGrain] or a stateless worker.";

    private readonly ConcurrentDictionary<(GrainType Publisher, string Medium), bool> reported = new();

    private GlobalTypes Types => field ??= services.GetRequiredService<GlobalTypes>();

    // A client has none registered, and only logs its warnings.
    private SiloWarnings Warnings => field ??= ActivatorUtilities.GetServiceOrCreateInstance<SiloWarnings>(services);

    public static bool HasImplicitSubscription(GrainProperties properties) => properties.Properties.Any(static one =>
        one.Key.StartsWith(WellKnownGrainTypeProperties.BindingPrefix, StringComparison.Ordinal)
        && one.Key.EndsWith($".{WellKnownGrainTypeProperties.BindingTypeKey}", StringComparison.Ordinal)
        && one.Value == WellKnownGrainTypeProperties.StreamBindingTypeValue);

    public void Check(IOutgoingGrainCallContext call)
    {
        if (OrleansStreaming.IsBroadcast(call))
        {
            // A writer that was created before the silo started is not observed.
            CheckBroadcast(call.SourceId, call.TargetId.Type);
        }
        else if (OrleansStreaming.ConsumerOf(call) is { } consumer && Types.Contains(consumer.Type))
        {
            throw RefusalOf(consumer);
        }
        else if (OrleansStreaming.IsDelivery(call) && IsGlobalImplicitConsumer(call.TargetId.Type))
        {
            // Only the provider's pulling agent sees the exception.
            Warnings.Add($"The grain class {ClassOf(call.TargetId.Type)} is global, so it does not get the events of other stream "
                + $"providers. {GlobalGrainRules.StreamRemedy}");
            throw RefusalOf(call.TargetId);
        }
    }

    private static NotSupportedException RefusalOf(GrainId consumer) =>
        new($"The global grain {consumer} cannot consume a stream. {GlobalGrainRules.StreamRemedy}");

    private bool IsGlobalImplicitConsumer(GrainType type) =>
        IsGlobal(type) && PropertiesOf(type) is { } known && HasImplicitSubscription(known);

    private GrainProperties? PropertiesOf(GrainType type) =>
        services.GetRequiredService<GrainPropertiesResolver>().TryGetGrainProperties(type, out var properties) ? properties : null;

    // The relay reaches a global subscriber, and any one activation of a stateless worker is enough.
    private void CheckBroadcast(GrainId? publisher, GrainType subscriber)
    {
        var placement = PropertiesOf(subscriber)?.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy);
        if (!IsGlobal(subscriber) && placement != "StatelessWorkerPlacement")
        {
            CheckPublisher(publisher, $"a broadcast channel whose subscriber {ClassOf(subscriber)} is not global");
        }
    }

    private void CheckPublisher(GrainId? publisher, string medium)
    {
        if ((CallingGrain.Id ?? publisher) is not { } grain || !IsGlobal(grain.Type))
        {
            return;
        }

        if (reported.TryAdd((grain.Type, medium), true))
        {
            Warnings.Add($"The grain class {ClassOf(grain.Type)} is global, and publishes to {medium}. That fails while several clusters "
                + $"are running, because the events would reach only one of them. {PublisherRemedy}");
        }

        if (services.GetRequiredService<LocalSilo>().View.Clusters.Count > 1)
        {
            throw new NotSupportedException($"The global grain {grain} cannot publish to {medium}, because several clusters are running, "
                + $"and the event would reach only this one. {PublisherRemedy}");
        }
    }

    // A client never learns the settings, and a silo may lack them until its first lease.
    private bool IsGlobal(GrainType type) =>
        Types.Contains(type) && services.GetService<LocalSilo>()?.State is { HasHadLease: true } state && !state.View.Settings.IsOff(type);

    private string ClassOf(GrainType type)
    {
        if (services.GetService<GrainClassMap>() is { } classes && classes.TryGetGrainClass(type, out var found))
        {
            return $"{(found.IsGenericType ? found.GetGenericTypeDefinition() : found)}";
        }

        return $"'{GlobalTypes.NameOf(type)}'";
    }

    /// <summary>Observes the named stream providers and broadcast channels of a silo.</summary>
    internal sealed class Lifecycle(IServiceProvider services, string[] providers, string[] channels)
        : ILifecycleParticipant<ISiloLifecycle>
    {
        private readonly LocalStreams streams = new(services);

        private GrainId? CurrentGrain => services.GetRequiredService<IGrainContextAccessor>().GrainContext?.GrainId;

        public void Participate(ISiloLifecycle lifecycle)
        {
            lifecycle.Subscribe(nameof(LocalStreams), ServiceLifecycleStage.RuntimeInitialize, ObserveChannelsAsync);

            // Providers are initialized with the application's services, unless their options name a later stage.
            lifecycle.Subscribe(nameof(LocalStreams), ServiceLifecycleStage.ApplicationServices + 1, ObserveProvidersAsync);
            lifecycle.Subscribe(nameof(LocalStreams), ServiceLifecycleStage.Last, ObserveProvidersAsync);
        }

        private Task ObserveChannelsAsync(CancellationToken cancellationToken)
        {
            foreach (var name in channels)
            {
                OrleansStreaming.ObserveBroadcasts(services, name, subscriber => streams.CheckBroadcast(CurrentGrain, subscriber.Type));
            }

            return Task.CompletedTask;
        }

        private Task ObserveProvidersAsync(CancellationToken cancellationToken)
        {
            foreach (var name in providers)
            {
                var medium = $"the stream provider '{name}'";
                OrleansStreaming.ObservePublishing(services, name, () => streams.CheckPublisher(CurrentGrain, medium));
            }

            return Task.CompletedTask;
        }
    }
}
