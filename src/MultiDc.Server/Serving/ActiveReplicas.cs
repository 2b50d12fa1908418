using System.Collections.Concurrent;

namespace MultiDc.Server.Serving;

/// <summary>The replicas' grains on this silo, by their keys. Any thread may use it.</summary>
internal sealed class ActiveReplicas
{
    private readonly ConcurrentDictionary<string, ReplicaGrain> here = new(StringComparer.Ordinal);

    public void Add(string key, ReplicaGrain grain) => here[key] = grain;

    public void Remove(string key, ReplicaGrain grain) => here.TryRemove(KeyValuePair.Create(key, grain));

    /// <summary>The grain, if its replica runs. Otherwise null: only Orleans knows who answers then.</summary>
    public ReplicaGrain? Find(string key) => here.TryGetValue(key, out var grain) && grain.IsServing ? grain : null;
}
