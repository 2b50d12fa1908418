using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>
/// The streams of other providers stay within a cluster, while a global grain may run in any. This refuses their global consumers, and
/// warns of global publishers whose subscribers can miss events. It asks for other services late, because they need the call filters.
/// </summary>
internal sealed class LocalStreams(IServiceProvider services)
{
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
        if (OrleansStreaming.IsBroadcast(call) && !Types.Contains(call.TargetId.Type))
        {
            WarnOfGlobalPublisher(call.SourceId, "a broadcast channel");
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

    private bool IsGlobalImplicitConsumer(GrainType type) => Types.Contains(type) && IsKnownToBeOn(type)
        && services.GetRequiredService<GrainPropertiesResolver>().TryGetGrainProperties(type, out var properties)
        && HasImplicitSubscription(properties);

    private void WarnOfGlobalPublisher(GrainId? publisher, string medium)
    {
        if ((CallingGrain.Id ?? publisher) is { Type: var type } && Types.Contains(type) && !reported.ContainsKey((type, medium)))
        {
            Warnings.Add($"The grain class {ClassOf(type)} publishes to {medium}. While the class is global, subscribers outside the "
                + "cluster where a grain runs can miss its events. Use AddMultiDcStreams(), grain observers or calls to global grains, "
                + "which cross clusters, or run one stretched cluster.");
            reported[(type, medium)] = true;
        }
    }

    // A client never learns the settings, and a silo may lack them until its first lease.
    private bool IsKnownToBeOn(GrainType type) =>
        services.GetService<LocalSilo>()?.State is { HasHadLease: true } state && !state.View.Settings.IsOff(type);

    private string ClassOf(GrainType type)
    {
        if (services.GetService<GrainClassMap>() is { } classes && classes.TryGetGrainClass(type, out var found))
        {
            return $"{(found.IsGenericType ? found.GetGenericTypeDefinition() : found)}";
        }

        return $"'{GlobalTypes.NameOf(type)}'";
    }

    /// <summary>Observes the named stream providers of a silo.</summary>
    internal sealed class Lifecycle(IServiceProvider services, string[] providers) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            // Providers are initialized with the application's services, unless their options name a later stage.
            lifecycle.Subscribe(nameof(LocalStreams), ServiceLifecycleStage.ApplicationServices + 1, ObserveAsync);
            lifecycle.Subscribe(nameof(LocalStreams), ServiceLifecycleStage.Last, ObserveAsync);
        }

        private Task ObserveAsync(CancellationToken cancellationToken)
        {
            var streams = new LocalStreams(services);
            foreach (var name in providers)
            {
                var current = services.GetRequiredService<IGrainContextAccessor>();
                var medium = $"the stream provider '{name}'";
                OrleansStreaming.ObservePublishing(
                    services, name, () => streams.WarnOfGlobalPublisher(current.GrainContext?.GrainId, medium));
            }

            return Task.CompletedTask;
        }
    }
}
