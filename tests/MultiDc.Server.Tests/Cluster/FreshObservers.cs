using MultiDc.Client;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Runs every operation that promises a fresh state, from the leader's datacenter dc2 and from dc3.</summary>
internal sealed class FreshObservers(MultiDcTestCluster cluster, string name)
{
    private static readonly string[] Datacenters = ["dc2", "dc3"];

    /// <summary>Names the operations that still see a key or its lease after their revocation.</summary>
    public async Task<string[]> FindStaleAsync(string key, LeaseId lease, Revision revoked)
    {
        var checks = (
            from datacenter in Datacenters
            from check in ListChecks(cluster.ClientIn(datacenter), key, lease, revoked)
            select (Name: $"{check.Key} from {datacenter}", IsFresh: check.Value())).ToArray();
        var results = await Task.WhenAll(checks.Select(static check => check.IsFresh));
        return [.. checks.Where((_, index) => !results[index]).Select(static check => check.Name)];
    }

    private Dictionary<string, Func<Task<bool>>> ListChecks(IMultiDcClient client, string key, LeaseId lease, Revision revoked)
    {
        var keyspace = client.Keyspace(name).WithTimeout(MultiDcTestCluster.Patience);
        return new()
        {
            ["get"] = async () => await keyspace.GetEntryAsync(key) is null,
            ["follower get"] = async () => await keyspace.WithReadLevel(ReadLevel.LinearizableFollower).GetEntryAsync(key) is null,
            ["get at least"] = async () => await keyspace.WithReadLevel(ReadLevel.AtLeast(key, revoked)).GetEntryAsync(key) is null,
            ["get many"] = async () => await keyspace.GetManyAsync([key, "absent"]) is [null, null],
            ["scan"] = async () => !await keyspace.ScanAsync(key).AnyAsync(),
            ["count"] = async () => await keyspace.CountAsync(key) == 0,
            ["transaction"] = () => keyspace.TransactAsync(async transaction => await transaction.GetStringAsync(key) is null),
            ["lease"] = async () =>
                await client.GetLeaseAsync(name, key, lease, MultiDcTestCluster.Patience) is { Lease: null, Rejection: null },
            ["watch"] = async () => (await keyspace.WatchKeyAsync(key, WatchStart.Now).FirstAsync()).Revision.Value >= revoked.Value,
        };
    }
}
