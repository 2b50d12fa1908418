using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Finds out whether one silo of this datacenter may be stopped now. Kubernetes knows only the pods of its own datacenter, and learns about
/// the others from this. All silos of a datacenter must give the same answer: Kubernetes evicts a pod that is the only one to say no.
/// </summary>
internal sealed class StopSafety(SiloReadiness readiness, SystemWatch watch, IDatacenterLinks links, TimeProvider time)
{
    private const int NamedShards = 3;

    // A replica is behind if it lacks what was committed one look earlier.
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookPatience = TimeSpan.FromSeconds(3);

    private readonly Lock starting = new();
    private Task<string?>? looking;

    /// <summary>What to wait for. Null if nothing. Everybody may ask, so all who ask at the same time share the work.</summary>
    public async Task<string?> FindObstacleAsync(CancellationToken cancellationToken)
    {
        if (await readiness.FindObstacleAsync(ignoresDrain: true, cancellationToken) is { } own)
        {
            return own;
        }

        Task<string?> shared;
        lock (starting)
        {
            shared = looking = looking is { IsCompleted: false } ? looking : Task.Run(LookAsync, CancellationToken.None);
        }

        return await shared.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// The same, and every link of the system must survive a restart. That is not for readiness probes, because one bad certificate would
    /// make all pods unready.
    /// </summary>
    public async Task<string?> FindObstacleOrLinkAtRiskAsync(CancellationToken cancellationToken)
    {
        if (await FindObstacleAsync(cancellationToken) is { } obstacle)
        {
            return obstacle;
        }

        // The look above has just renewed the picture.
        return watch.Current?.Picture.LinksAtRisk.ToArray() is [_, ..] reasons ? string.Join("; ", reasons) : null;
    }

    /// <summary>
    /// Each shard with a replica in the datacenter must go on without it. Some shards never do, such as one with a single replica. For them
    /// it is enough that all their replicas run, because waiting would not help.
    /// </summary>
    internal static string? FindObstacle(SystemPicture picture, DatacenterId datacenter)
    {
        if (picture.Ring.Version == default)
        {
            return "the silo does not know the keyspaces yet";
        }

        string[] endangered =
        [
            .. picture.Shards.Where(shard => IsIn(shard, datacenter) && !shard.GoesOnWithout(datacenter) && !IsWhole(shard))
                .Select(static shard => shard.Name),
        ];
        if (endangered.Length > 0)
        {
            return $"replicas of {Name(endangered)} are down, unreachable or behind, so all silos of {datacenter} are needed";
        }

        string[] fetching =
        [
            .. picture.Shards.Where(shard => shard.Replicas.Any(static one => one.Is(GroupPart.FetchesHistory)) && IsIn(shard, datacenter))
                .Select(static shard => shard.Name),
        ];
        return fetching.Length == 0 ? null : $"replicas of {Name(fetching)} are fetching their watch history";
    }

    private static string Name(string[] shards) =>
        string.Join(", ", shards.Take(NamedShards)) + (shards.Length > NamedShards ? " and others" : "");

    private static bool IsIn(ShardPicture shard, DatacenterId datacenter) => shard.Keyspace is not { } keyspace
        || keyspace.Datacenters.Contains(datacenter) || shard.Replicas.Any(replica => replica.Datacenter == datacenter);

    private static bool IsWhole(ShardPicture shard) =>
        (shard.HasRegisters ? shard.Acceptors.Count() == shard.Keyspace!.Datacenters.Length
            : shard.Leader is { Report: { FormerVoters: 0 } group }
                && group.Voters <= shard.Replicas.Count(replica => replica.Is(GroupPart.Voter) && replica.Is(GroupPart.HasLeader)
                    && !shard.IsBehind(replica)))
        && !shard.Replicas.Any(one => shard.Replicas.Any(other => shard.Cuts.Contains((one.Datacenter, other.Datacenter))));

    private async Task<string?> LookAsync()
    {
        try
        {
            await watch.LookAgainAsync().WaitAsync(LookPatience, time);
            await Task.Delay(BetweenLooks, time);
            return FindObstacle(await watch.LookAgainAsync().WaitAsync(LookPatience, time), links.Local);
        }
        catch (TimeoutException)
        {
            return "the silo cannot find out how the system is";
        }
    }
}
