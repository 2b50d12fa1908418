using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Routing.Bulk;

namespace MultiDc.Routing.Links;

/// <summary>
/// Keeps the references to the grains of one cluster. To create one, Orleans resolves the grain's interface each time, which takes longer
/// than the call. There are only as many as datacenters and replicas.
/// <para>
/// An Orleans client resolves interfaces with the manifests of the cluster's active silos, which it reloads once a minute. If it does so
/// while the last silo stops, it knows no grains at all. If the cluster then starts with a new membership table, the client stays that way,
/// because it ignores manifests with lower versions.
/// </para>
/// </summary>
internal sealed class GrainReferences(IGrainFactory grains, BulkCalls? bulk = null)
{
    private readonly ConcurrentDictionary<(Type Interface, string Key), IGrainWithStringKey> made = new();
    private volatile Dictionary<Type, GrainType> remembered = [];

    private static IEnumerable<Type> Interfaces => typeof(IPingGrain).Assembly.GetTypes()
        .Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IGrainWithStringKey)));

    /// <summary>Gets a reference. Null while Orleans knows no active silo with MultiDc.</summary>
    /// <exception cref="ArgumentException">Orleans knows no silo with this grain yet.</exception>
    public TGrain? Find<TGrain>(string key)
        where TGrain : class, IGrainWithStringKey
    {
        if (made.TryGetValue((typeof(TGrain), key), out var known))
        {
            return (TGrain)known;
        }

        return Create<TGrain>(key) is { } grain
            ? (TGrain)made.GetOrAdd((typeof(TGrain), key), OwnContextGrain.Of(grain, key, bulk))
            : null;
    }

    /// <summary>Like <see cref="Find"/>, for callers that treat a cluster without silos like any failed call.</summary>
    public TGrain Get<TGrain>(string key)
        where TGrain : class, IGrainWithStringKey =>
        Find<TGrain>(key) ?? throw new OrleansException(LinkTrouble.NoActiveSilo.Text);

    /// <summary>False if the cluster lacked one of MultiDc's grains when Orleans asked it.</summary>
    public bool KnowsAll() => Interfaces.All(one => Resolve(one) is not null);

    /// <summary>Keeps the grain types that Orleans knows now, so that references can still be created when it has forgotten them.</summary>
    public void RememberTypes()
    {
        var types = new Dictionary<Type, GrainType>(remembered);
        foreach (var grainInterface in Interfaces)
        {
            if (Resolve(grainInterface) is { } grain)
            {
                types[grainInterface] = grain.GetGrainId().Type;
            }
        }

        remembered = types;
    }

    private TGrain? Create<TGrain>(string key)
        where TGrain : class, IGrainWithStringKey
    {
        try
        {
            return grains.GetGrain<TGrain>(key);
        }
        catch (ArgumentException)
        {
            // Every release has the ping. If Orleans knows it, a second attempt throws again, unless a manifest has arrived just now.
            if (Resolve(typeof(IPingGrain)) is not null)
            {
                return grains.GetGrain<TGrain>(key);
            }

            return remembered.TryGetValue(typeof(TGrain), out var type) ? grains.GetGrain<TGrain>(GrainId.Create(type, key)) : null;
        }
    }

    // Null if no silo in Orleans' manifest implements the interface.
    private IGrain? Resolve(Type grainInterface)
    {
        try
        {
            return grains.GetGrain(grainInterface, nameof(Resolve));
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
