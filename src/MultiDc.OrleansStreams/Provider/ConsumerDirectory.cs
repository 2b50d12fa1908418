using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansStreams.Core;
using Orleans.Metadata;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Knows the application's consumer classes in all clusters, including implicit consumers that no silo is running.</summary>
internal sealed class ConsumerDirectory(GrainBindingsResolver manifest, ApplicationWatch watch, ILocalSiloDetails silo)
{
    private volatile Known known = new(null, null, []);

    /// <summary>The classes that may have implicit subscriptions. The array stays the same object until they change.</summary>
    public GrainBindings[] Classes => Refresh().Classes;

    /// <summary>The running clusters that have a class. This cluster comes first, and drained or unreachable ones last.</summary>
    public IReadOnlyList<string> ClustersOf(GrainType type) => Refresh().Clusters.GetOrAdd(type, FindClusters);

    /// <summary>True if no silo has the subscriber's class. A silo of another cluster counts once it has reported its classes.</summary>
    public bool IsStopped(Subscriber subscriber)
    {
        // Only the other cluster's own manifest can tell.
        if (subscriber.IsClient || (subscriber.Cluster is { } cluster && cluster != silo.ClusterId))
        {
            return false;
        }

        var type = subscriber.ToGrainId().Type;
        return ClustersOf(type).All(one => one == silo.ClusterId)
            && !manifest.GetAllBindings().Bindings.ContainsKey(GrainType.Create(GlobalTypes.NameOf(type)));
    }

    private static GrainBindings BindingsOf(ImplicitConsumer consumer) =>
        new(GrainType.Create(consumer.Type), [.. consumer.Bindings.Select(static one => one.ToImmutableDictionary())]);

    private string[] FindClusters(GrainType type)
    {
        var view = watch.View;
        return
        [
            .. view.ConsumerHostsOf(type).GroupBy(static one => one.Cluster)
                .OrderBy(cluster => cluster.Key != silo.ClusterId)
                .ThenBy(cluster => !view.IsOpen(cluster.Key) || cluster.All(view.IsWithdrawn))
                .ThenBy(static cluster => cluster.Key, StringComparer.Ordinal)
                .Select(static cluster => cluster.Key),
        ];
    }

    private Known Refresh()
    {
        var former = known;
        var view = watch.View;
        var deployed = manifest.GetAllBindings().Bindings;
        if (former.View == view && former.Deployed == deployed)
        {
            return former;
        }

        // A key has the hash of its record.
        var areSame = former.Deployed == deployed && former.View?.Consumers.Keys.SequenceEqual(view.Consumers.Keys) == true;
        var classes = areSame ? former.Classes : [.. deployed.Values, .. view.Consumers.Values.Select(BindingsOf)];
        return known = new(view, deployed, classes);
    }

    private sealed record Known(ApplicationView? View, object? Deployed, GrainBindings[] Classes)
    {
        public ConcurrentDictionary<GrainType, string[]> Clusters { get; } = new();
    }
}
