using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>What this cluster's manifest says about a grain type.</summary>
internal enum GrainKind
{
    NotDeployed,
    Cluster,
    Global,
}

/// <summary>Knows which grain types are global. Silos publish that in the cluster's manifest, so clients see it too.</summary>
internal sealed class GlobalTypes(IClusterManifestProvider manifests)
{
    private const string Property = "multidc.global";

    // Silos of 0.6.0 mark a global class with this instead if its assembly's name begins with "Orleans.".
    private const string PrefixedProperty = "multidc.global.2";

    // Orleans takes every class that implements a grain interface for a grain class, including the client's wrappers.
    private static readonly string?[] OwnAssemblies =
    [
        "MultiDc.Server", "MultiDc.Client", "MultiDc.OrleansProviders", "MultiDc.OrleansStreams", "MultiDc.SignalR", "MultiDc.TestingHost",
    ];

    private volatile Cache? cache;

    public static bool IsGlobal(GrainProperties properties) =>
        properties.Properties.ContainsKey(Property) || properties.Properties.ContainsKey(PrefixedProperty);

    /// <summary>False for the classes of Orleans and MultiDc.</summary>
    public static bool IsOfApplication(Type grainClass)
    {
        var isOfOrleans = HasOrleansPrefix(grainClass) && grainClass.Assembly.IsDefined(typeof(FrameworkPartAttribute), inherit: false);
        return !isOfOrleans && !OwnAssemblies.Contains(grainClass.Assembly.GetName().Name);
    }

    /// <summary>True for the classes that <c>UseMultiDcGlobalGrains</c> makes global.</summary>
    public static bool NeedsOneActivation(Type grainClass, MultiDcGlobalGrainOptions options)
    {
        if (Has<ClusterGrainAttribute>() || options.ClusterGrains.Contains(grainClass))
        {
            return false;
        }

        return Has<GlobalGrainAttribute>()
            || (options.AllApplicationGrains && IsOfApplication(grainClass) && !Has<StatelessWorkerAttribute>());

        bool Has<T>() => grainClass.IsDefined(typeof(T), inherit: true);
    }

    /// <summary>The type without its generic arguments, as operators name it.</summary>
    public static string NameOf(GrainType type) =>
        $"{(GenericGrainType.TryParse(type, out var generic) ? generic.GetUnconstructedGrainType().GrainType : type)}";

    public bool Contains(GrainType type) => KindOf(type) == GrainKind.Global;

    public GrainKind KindOf(GrainType type)
    {
        var (manifest, known) = (manifests.Current, cache);
        if (known is null || (known.Manifest != manifest && HasGrains(manifest)))
        {
            cache = known = new(manifest, new());
        }

        return known.Types.GetOrAdd(type, static (type, all) => all.Self.Find(type, all.Manifest), (Self: this, known.Manifest));
    }

    // A client that reloads its manifest while the last silo stops gets an empty one. It must go on relaying when the silos are back.
    private static bool HasGrains(ClusterManifest cluster) => cluster.AllGrainManifests.Any(static silo => !silo.Grains.IsEmpty);

    private static bool HasOrleansPrefix(Type type) => type.Assembly.GetName().Name!.StartsWith("Orleans.", StringComparison.Ordinal);

    private GrainKind Find(GrainType type, ClusterManifest cluster)
    {
        // A client must relay these calls even if its manifest is older than the deployment of streams.
        if (type == StreamGrains.Type)
        {
            return GrainKind.Global;
        }

        var name = GrainType.Create(NameOf(type));
        if (manifests.LocalGrainManifest.Grains.TryGetValue(name, out var own) && IsGlobal(own))
        {
            return GrainKind.Global;
        }

        var deployed = cluster.AllGrainManifests.Select(silo => silo.Grains.GetValueOrDefault(name)).OfType<GrainProperties>().ToList();
        if (deployed.Count == 0)
        {
            return own is null ? GrainKind.NotDeployed : GrainKind.Cluster;
        }

        return deployed.Exists(IsGlobal) ? GrainKind.Global : GrainKind.Cluster;
    }

    /// <summary>Marks this silo's global classes.</summary>
    internal sealed class Publisher(IOptions<MultiDcGlobalGrainOptions> options) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainType == StreamGrains.Type && options.Value.StreamProviders.Count > 0)
            {
                properties[Property] = "1";
                return;
            }

            if (!options.Value.IsOnlyForStreams && NeedsOneActivation(grainClass, options.Value))
            {
                properties[Property] = "1";
            }
        }
    }

    private sealed record Cache(ClusterManifest Manifest, ConcurrentDictionary<GrainType, GrainKind> Types);
}
