using System.Collections.Concurrent;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Serving;

/// <summary>The replicas' grains on this silo, by their keys. Any thread may use it.</summary>
internal sealed class ActiveReplicas
{
    private readonly ConcurrentDictionary<string, ReplicaGrain> here = new(StringComparer.Ordinal);
    private long version;

    public void Add(string key, ReplicaGrain grain)
    {
        here[key] = grain;
        Interlocked.Increment(ref version);
    }

    public void Remove(string key, ReplicaGrain grain)
    {
        here.TryRemove(KeyValuePair.Create(key, grain));
        Interlocked.Increment(ref version);
    }

    /// <summary>Their keys. Null if they still have this version.</summary>
    public SiloReplicas? ListSince(long known) => Volatile.Read(ref version) is var now && now == known ? null : new(now, [.. here.Keys]);

    /// <inheritdoc cref="Ring.LocalStep"/>
    public Task<WriteResult>? TryStep(string key, Grains.WriteRequest request) =>
        request.Operation is StateMachine.TransactionStep ? Find(key)?.TryStep(request) : null;

    /// <summary>The grain, if its replica runs. Otherwise null: only Orleans knows who answers then.</summary>
    public ReplicaGrain? Find(string key) => here.TryGetValue(key, out var grain) && grain.IsServing ? grain : null;
}
