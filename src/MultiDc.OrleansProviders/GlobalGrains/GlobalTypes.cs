using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Knows which grain types are global. Silos publish that in the cluster's manifest, so clients see it too.</summary>
internal sealed class GlobalTypes(IClusterManifestProvider manifests)
{
    private const string Property = "multidc.global";

    private volatile Cache? cache;

    public static bool IsGlobal(GrainProperties properties) => properties.Properties.ContainsKey(Property);

    /// <summary>The type without its generic arguments, as operators name it.</summary>
    public static string NameOf(GrainType type) =>
        $"{(GenericGrainType.TryParse(type, out var generic) ? generic.GetUnconstructedGrainType().GrainType : type)}";

    public bool Contains(GrainType type)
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

    private bool Find(GrainType type, ClusterManifest cluster) => cluster.AllGrainManifests.Append(manifests.LocalGrainManifest)
        .Any(silo => silo.Grains.TryGetValue(GrainType.Create(NameOf(type)), out var properties) && IsGlobal(properties));

    /// <summary>Marks this silo's global classes.</summary>
    internal sealed class Publisher(IOptions<MultiDcGlobalGrainOptions> options) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            var assembly = grainClass.Assembly.GetName().Name!;
            var isOfApplication = !assembly.StartsWith("Orleans.", StringComparison.Ordinal)
                && assembly is not ("MultiDc.Server" or "MultiDc.OrleansProviders") && !Has<StatelessWorkerAttribute>();
            if ((Has<GlobalGrainAttribute>() || (options.Value.AllApplicationGrains && isOfApplication))
                && !Has<ClusterGrainAttribute>() && !options.Value.ClusterGrains.Contains(grainClass))
            {
                properties[Property] = "1";
            }

            bool Has<T>() => grainClass.IsDefined(typeof(T), inherit: true);
        }
    }

    private sealed record Cache(ClusterManifest Manifest, ConcurrentDictionary<GrainType, bool> Types);
}
