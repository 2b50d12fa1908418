using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Replicas.Replacements;

namespace MultiDc.Server.Control;

/// <summary>
/// Operators' orders to give keyspaces other replicas. An order for several keyspaces is one change of the ring: either all of them begin
/// to change, or nothing is written. <see cref="ReplicaSetChanger"/> then carries it out.
/// </summary>
internal sealed class ReplicaOrders(
    IDatacenterLinks links, ReplicaSetChanger replicaSets, DatacenterOrders datacenters, KeyspaceRebuilds rebuilds, SplitOrders splits,
    TimeProvider time)
{
    // Callers wait for an answer for 10 seconds. An order must not be carried out after that.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(7);
    private static readonly TimeSpan NewcomerPatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan NewcomerPause = TimeSpan.FromMilliseconds(200);

    /// <summary>Gives keyspaces of registers other acceptors.</summary>
    public KeyspaceRebuilds Rebuilds => rebuilds;

    public SplitOrders Splits => splits;

    /// <summary>Begins to give keyspaces other replicas.</summary>
    /// <param name="keyspace">The keyspace. Null: all that have Raft shards, with the ring's own shard.</param>
    /// <param name="replicas">The number of replicas that each shard shall have in a datacenter. The others keep theirs.</param>
    /// <param name="change">Reads and changes the ring.</param>
    public Task<OperatorReply> AlterAsync(string? keyspace, IReadOnlyDictionary<DatacenterId, int> replicas, RingChange change) =>
        OrderAsync(
            keyspace, _ => replicas,
            ring => ring.WithoutReplacementsOf(replicas.Where(static at => at.Value > 0).Select(static at => at.Key)), change);

    /// <summary>Begins to move all replicas of a datacenter to another one, which the system must know already.</summary>
    public Task<OperatorReply> ReplaceAsync(DatacenterId datacenter, DatacenterId successor, RingChange change) =>
        datacenter == successor
            ? Task.FromResult(Failed(new Rejected(RejectionReason.InvalidArgument, $"datacenter '{datacenter}' cannot replace itself")))
            : new[] { datacenter, successor }.FirstOrDefault(one => !links.Datacenters.Contains(one)) is { Value: not null } unknown
            ? Task.FromResult(Failed(new Rejected(
                RejectionReason.UnknownDatacenter,
                $"there is no datacenter '{unknown}'; there are {string.Join(", ", links.Datacenters.Order())}. "
                + "Add a new one first, with 'multidc datacenter add'")))
            : OrderAsync(
                null, keyspace => Move(keyspace, datacenter, successor), ring => RecordReplacement(ring, datacenter, successor),
                next => change(now => next(now.WithNothingDroppedIn(datacenter).WithNoAcceptorsIn(datacenter, successor))));

    // The first successor has got the replicas, so a repeated order with a mistyped one must not redirect new keyspaces.
    private static RingSnapshot RecordReplacement(RingSnapshot ring, DatacenterId datacenter, DatacenterId successor) =>
        ring.FindReplaced(datacenter) is null ? ring.WithReplacement(datacenter, successor) : ring;

    private static Dictionary<DatacenterId, int> Move(KeyspaceDescriptor keyspace, DatacenterId datacenter, DatacenterId successor)
    {
        var leaving = keyspace.Changed.ReplicasIn(datacenter);
        return leaving == 0 ? []
            : keyspace.Changed.ReplicasIn(successor) == 0 ? new() { [datacenter] = 0, [successor] = leaving }
            : throw new ArgumentException(
                $"keyspace '{keyspace.Name}' has replicas in both '{datacenter}' and '{successor}', so it would have fewer than before. "
                + "Give it other replicas first, with 'multidc keyspace alter'");
    }

    private async Task<OperatorReply> OrderAsync(
        string? name, Func<KeyspaceDescriptor, IReadOnlyDictionary<DatacenterId, int>> replicasOf,
        Func<RingSnapshot, RingSnapshot> updateReplacements, RingChange change)
    {
        var begunAt = time.GetTimestamp();
        try
        {
            var ring = RingSnapshot.Empty;
            while (true)
            {
                if (await change(now => ring = now) is not Applied and var notRead)
                {
                    return Failed(notRead);
                }

                if (!LacksNewcomer(ring) || time.GetElapsedTime(begunAt) >= NewcomerPatience)
                {
                    break;
                }

                await Task.Delay(NewcomerPause, time);
            }

            // Until its replicas are changed for the first time, the ring does not list its own shard.
            var own = (name ?? ShardId.Ring.Keyspace) == ShardId.Ring.Keyspace && ring.RingShard is null
                ? await replicaSets.DescribeRingShardAsync()
                : null;
            ring = WithOwn(ring);
            KeyspaceDescriptor[] chosen = [.. Choose(ring)];
            var obstacles = await Task.WhenAll(
                chosen.Select(keyspace => replicaSets.FindObstacleAsync(ring, keyspace.Name, replicasOf(keyspace))));
            if (Array.FindIndex(obstacles, static found => found is not null) is >= 0 and var at)
            {
                var obstacle = obstacles[at]!;
                return Failed(name is null ? obstacle with { Detail = $"keyspace '{chosen[at].Name}': {obstacle.Detail}" } : obstacle);
            }

            if (time.GetElapsedTime(begunAt) > Patience)
            {
                return Failed(new Rejected(
                    RejectionReason.Unavailable,
                    $"the silos took longer than {Patience.TotalSeconds:0} s to say whether this is possible, "
                    + "so nothing is changed. Try again"
                    + (name is null ? ", or change one keyspace after the other" : "")));
            }

            var hasChanged = false;
            var written = await change(now =>
            {
                var before = WithOwn(now);
                var after = before;
                foreach (var keyspace in Choose(before))
                {
                    // Another operator may have removed one of the datacenters meanwhile.
                    var replicas = replicasOf(keyspace);
                    datacenters.Require(now, replicas.Where(static at => at.Value > 0).Select(static at => at.Key));
                    after = after.WithReplicas(keyspace.Name, replicas);
                }

                hasChanged = after.Version != now.Version;
                return updateReplacements(after);
            });
            return written is Applied ? new(null, hasChanged) : Failed(written);

            RingSnapshot WithOwn(RingSnapshot now) => own is null || now.RingShard is not null ? now : now with { RingShard = own };
        }
        catch (KeyNotFoundException exception)
        {
            return Failed(new Rejected(RejectionReason.UnknownKeyspace, exception.Message));
        }
        catch (ArgumentException exception)
        {
            return Failed(new Rejected(RejectionReason.InvalidArgument, exception.Message));
        }

        // A datacenter lists its silos in the ring a moment after it was added.
        bool LacksNewcomer(RingSnapshot ring) => ring.AddedDatacenters.Any(added =>
            ring.Members.All(member => member.Datacenter != added.Name)
            && ring.AllGroups.Any(keyspace => (name is null || name == keyspace.Name) && !Names.IsAcceptor(keyspace.Name)
                && replicasOf(keyspace).GetValueOrDefault(added.Name) > 0));

        KeyspaceDescriptor[] Choose(RingSnapshot ring) =>
            name is null ? [.. ring.AllGroups.Where(static one => !Names.IsAcceptor(one.Name)).DistinctBy(static one => one.Name)]
            : ring.TryGetKeyspace(name, out var found) || ring.TryGetGroup(name, out found) ? [found.RequireRaftShards()]
            : throw new KeyNotFoundException($"there is no keyspace '{name}'");
    }

    private static OperatorReply Failed(WriteResult failure) => new(failure, false);
}
