using System.Collections.Concurrent;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>
/// Keeps the references to the grains of one cluster. To create one, Orleans resolves the grain's interface each time, which takes longer
/// than the call. There are only as many as datacenters and replicas.
/// </summary>
internal sealed class GrainReferences(IGrainFactory grains)
{
    private readonly ConcurrentDictionary<(Type Interface, string Key), IGrainWithStringKey> made = new();

    public TGrain Get<TGrain>(string key)
        where TGrain : class, IGrainWithStringKey =>
        made.TryGetValue((typeof(TGrain), key), out var grain)
            ? (TGrain)grain
            : (TGrain)made.GetOrAdd((typeof(TGrain), key), OwnContextGrain.Of(grains.GetGrain<TGrain>(key)));

    /// <summary>False if the cluster lacked one of MultiDc's grains when Orleans asked it, as silos of an earlier release do.</summary>
    public bool KnowsAll() => typeof(IPingGrain).Assembly.GetTypes()
        .Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IGrainWithStringKey))).All(Knows);

    public bool Knows(Type grainInterface)
    {
        try
        {
            _ = grains.GetGrain(grainInterface, nameof(Knows));
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
