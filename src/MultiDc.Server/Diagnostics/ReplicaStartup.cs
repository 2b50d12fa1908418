using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Diagnostics;

/// <summary>Finds out whether all replicas in the silo's store run again after a start.</summary>
internal sealed class ReplicaStartup(
    IReplicaStore store, ReplicaRecords records, LocalReplicas locals, DatacenterSiloChooser chooser, RingView policies,
    ILocalSiloDetails silo, TimeProvider time)
{
    private static readonly TimeSpan LongestStart = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan StorePatience = TimeSpan.FromSeconds(1);

    // A replica that has run once is not looked for again. When all have, nothing is: new keyspaces, elections and moves are no reason to
    // take the silo out of service.
    private readonly HashSet<string> settled = [];
    private readonly long createdAt = time.GetTimestamp();
    private bool hasStarted;
    private Task<int>? counting;

    /// <summary>Says how many do not run yet. Null if all do. One call at a time.</summary>
    // The store can hang as long as its disk does. Then the question ends all the same, and the next one asks for the same count.
    public async Task<string?> DescribeMissingAsync(CancellationToken cancellationToken)
    {
        if (hasStarted || time.GetElapsedTime(createdAt) > LongestStart)
        {
            hasStarted = true;
            return null;
        }

        counting ??= Task.Run(CountMissingAsync, CancellationToken.None);
        try
        {
            var missing = await counting.WaitAsync(StorePatience, time, cancellationToken);
            hasStarted = missing == 0;
            return hasStarted ? null : $"{missing} {(missing == 1 ? "replica does" : "replicas do")} not run yet";
        }
        catch (TimeoutException)
        {
            return "the silo's store does not answer yet";
        }
        finally
        {
            counting = counting.IsCompleted ? null : counting;
        }
    }

    private async Task<int> CountMissingAsync()
    {
        var missing = 0;
        foreach (var name in await store.ListReplicasAsync())
        {
            if (settled.Contains(name.Value))
            {
                continue;
            }

            if (!ReplicaAddress.TryParse(name.Value, out var replica) || locals.Contains(replica) || await IsGoneAsync(replica))
            {
                settled.Add(name.Value);
            }
            else
            {
                missing++;
            }
        }

        return missing;
    }

    // Silos that share a store have the replicas of all.
    private async Task<bool> IsGoneAsync(ReplicaAddress replica) =>
        policies.HasDropped(replica.Shard.Keyspace) || await records.IsDroppedAsync(replica) || await records.IsErasedAsync(replica)
        || await records.GetReplacedByAsync(replica) is not null || await chooser.IsElsewhereAsync(replica.ToString(), silo.SiloAddress);
}
