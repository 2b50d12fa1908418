using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.OrleansProviders.GlobalGrains.Records;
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

    /// <summary>True if no running silo of any cluster has the class of an implicit subscriber.</summary>
    public bool IsStopped(GrainType type) =>
        ClustersOf(type) is [] && watch.View.HasAllReports && !manifest.GetAllBindings().Bindings.ContainsKey(type);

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
