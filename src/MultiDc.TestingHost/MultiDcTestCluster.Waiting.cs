using System.Text;
using MultiDc.Grains;
using MultiDc.Server.Serving;
using MultiDc.TestingHost.Cluster;

namespace MultiDc.TestingHost;

/// <summary>Waits for states of the system.</summary>
public sealed partial class MultiDcTestCluster
{
    /// <summary>How long a test waits for what must come; only a failure takes this long.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Waits until every replica runs, follows a leader and has fetched its watch history. All silos must be up, and no datacenter cut off.
    /// </summary>
    /// <returns>The replicas.</returns>
    /// <exception cref="TimeoutException">That did not happen within two minutes. The message ends with the log.</exception>
    public Task<IReadOnlyList<ReplicaStatus>> WaitUntilAllRunAsync() => WaitForReplicasAsync(
        "all replicas run and have a leader",
        static all => all.All(static r => r is { State: "running", Leader: not null } && !StatusRequests.IsFetchingHistory(r)));

    /// <summary>Finds the datacenter that leads the shard of a key. Its loss is the one that callers notice.</summary>
    /// <exception cref="ArgumentException">The keyspace does not exist, or has registers.</exception>
    /// <exception cref="TimeoutException">The shard got no leader within two minutes. The message ends with the log.</exception>
    public async Task<string> FindLeaderAsync(string keyspace, string key)
    {
        var ring = await WaitAsync("there is a ring", () => Observer.GetRingAsync(), static ring => ring is not null, static _ => "none");
        return !ring!.TryGetKeyspace(keyspace, out var found)
                ? throw new ArgumentException($"there is no keyspace '{keyspace}'", nameof(keyspace))
            : found.HasRegisters ? throw new ArgumentException($"keyspace '{keyspace}' has registers, so nobody leads", nameof(keyspace))
            : (await LeaderOfAsync(found.ShardOf(Encoding.UTF8.GetBytes(key)))).Leader!.Value.Value;
    }

    /// <summary>Waits until most replicas of a shard follow one leader, and returns that one's status.</summary>
    internal async Task<ReplicaStatus> LeaderOfAsync(ShardId shard)
    {
        var all = await WaitForReplicasAsync($"shard {shard} has a leader", all => Leader(all) is not null);
        return Leader(all)!;

        ReplicaStatus? Leader(IReadOnlyList<ReplicaStatus> all)
        {
            ReplicaStatus[] group = [.. all.Where(s => s.Replica.StartsWith($"{shard}@", StringComparison.Ordinal))];
            return group.FirstOrDefault(leader => leader is { State: "running", Role: "Leader" }
                && 2 * group.Count(s => s.Term == leader.Term && s.LeaderPlace == leader.LeaderPlace) > group.Length);
        }
    }

    /// <summary>Looks at all replicas until they are as wanted.</summary>
    internal Task<IReadOnlyList<ReplicaStatus>> WaitForReplicasAsync(string what, Func<IReadOnlyList<ReplicaStatus>, bool> good) =>
        WaitAsync(
            what, () => Observer.GetStatusAsync(), all => IsComplete(all) && good(all),
            static all => string.Join("\n", all.Select(Describe)));

    /// <summary>Waits with the cluster's log in the failure's message.</summary>
    internal async Task<T> WaitAsync<T>(string what, Func<Task<T>> look, Func<T, bool> good, Func<T, string> describe)
    {
        try
        {
            return await Poll.UntilAsync(what, look, good, describe, Patience);
        }
        catch (TimeoutException exception)
        {
            throw new TimeoutException($"{exception.Message}\n{Log.DescribeEnd()}");
        }
    }

    /// <summary>A replica's status in one line.</summary>
    internal static string Describe(ReplicaStatus status) =>
        $"{status.Replica} on {status.Silo}: {status.State} {status.Role} term {status.Term} leader {status.Leader} epoch {status.Epoch} "
        + $"applied {status.AppliedIndex}/{status.LastIndex} {status.Detail}";

    /// <summary>A client that does not reach the ring at the moment knows the replicas of the ring's own shard only.</summary>
    internal bool IsComplete(IReadOnlyList<ReplicaStatus> all) => all.Count >= (Options.ShardCount + 1) * Options.Datacenters.Count;

    // The client that sees the most.
    private Client.IMultiDcClient Observer => Clients.MinBy(client => Network.CountCuts(client.Key)).Value;
}
