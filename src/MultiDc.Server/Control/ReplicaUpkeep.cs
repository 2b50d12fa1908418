using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Brings the datacenter's replicas to what the ring says, for an activation of the <see cref="RingGrain"/>: wakes them, changes their
/// groups, moves them between silos, and ends those of dropped keyspaces.
/// </summary>
internal sealed partial class ReplicaUpkeep(
    RingShard shard, Balancer balancer, ReplicaSetChanger replicaSets, DroppedReplicaEndings endings, IDatacenterLinks links,
    ISiloTopology topology, IGrainFactory grains, SiloAuthenticator authenticator, TimeProvider time, ILogger<ReplicaUpkeep> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly ReplicaWaker waker = new(
        replica => authenticator.Sign(grains.GetGrain<IReplicaGrain>(replica.ToString())).GetStatusAsync().WaitAsync(Patience, time),
        () => topology.SilosOf(links.Local),
        logger);

    /// <summary>Activates the replicas that do not run.</summary>
    public Task WakeAsync()
    {
        if (shard.Latest is not { } ring)
        {
            return Task.CompletedTask;
        }

        // They have ended. If their keyspace is restored, they must be called again.
        foreach (var replica in ring.DroppedKeyspaces.SelectMany(dropped => ReplicasHere(dropped.Keyspace)))
        {
            waker.Forget(replica);
        }

        // A datacenter may get a replica back that it gave up, and that has ended since it was seen.
        waker.ForgetSome([.. ring.AllGroups.Where(static keyspace => keyspace.IsChangingReplicas).SelectMany(ReplicasHere)]);
        return waker.WakeAsync(ring.AllGroups.SelectMany(ReplicasHere));
    }

    /// <inheritdoc cref="ReplicaWaker.Forget"/>
    public void WakeAgain(ReplicaAddress replica) => waker.Forget(replica);

    /// <summary>Takes the next steps of changes of groups, and of moves.</summary>
    public async Task BalanceAsync()
    {
        if (shard.Latest is not { } ring || shard.IsRemembered)
        {
            return;
        }

        try
        {
            foreach (var finished in await replicaSets.RunAsync(ring))
            {
                await shard.ChangeAsync(now => now.WithChanged(finished));
            }

            await balancer.RunAsync(ring);
        }
        catch (Exception exception)
        {
            // The ring does not answer, or a silo has just ended. The next call tries again.
            LogNotBalanced(logger, links.Local, exception.Message);
        }
    }

    /// <inheritdoc cref="IHomeRegisterGrain.EndReplicasAsync"/>
    public Task<int[]> EndAsync(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        shard.Adopt(ring);
        return endings.EndHereAsync(ReplicasHere(keyspace), waker.Forget);
    }

    private IEnumerable<ReplicaAddress> ReplicasHere(KeyspaceDescriptor keyspace) =>
        from one in keyspace.Groups
        from number in Enumerable.Range(0, one.ShardCount)
        from ordinal in Enumerable.Range(1, one.ReplicasIn(links.Local))
        select new ReplicaAddress(one.ShardAt(number), links.Local, ordinal);

    [LoggerMessage(1183, LogLevel.Debug, "Datacenter {Datacenter} could not look after the places of its replicas: {Reason}")]
    private static partial void LogNotBalanced(ILogger logger, DatacenterId datacenter, string reason);
}
