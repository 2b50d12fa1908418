using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>
/// Adds a replica's new home to the group that this replica leads, one step with every call. <see cref="GroupJoiner"/> makes the calls.
/// </summary>
internal sealed partial class GroupAdmission(
    ReplicaAddress leader, HomeClaims claims, Func<ReplicaAddress, bool> isFormer, Func<ImmutableArray<RingMember>> silos,
    TimeProvider time, ILogger logger)
{
    private ulong lastChange;
    private int denials;
    private ulong lastHandover;

    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Ends the admission of a member whose silo does not come back. A learner is removed. A voter stays, because the group has already
    /// decided for it.
    /// </summary>
    /// <returns>
    /// <see cref="JoinOutcome.Settled"/>: it is a voter. <see cref="JoinOutcome.NotTheHome"/>: the group does not know it. Otherwise, ask
    /// again.
    /// </returns>
    public async Task<JoinReply> GiveUpAsync(ReplicaPump? pump, ReplicaPlace newcomer, Guid storeId)
    {
        if (pump?.Status is not { Role: RaftRole.Leader } status)
        {
            return new(JoinOutcome.NotLeader, false, $"replica {leader} is not the leader");
        }

        var id = GroupMembers.IdOf(newcomer, storeId);
        if (status.Configuration.IsJoint || !status.IsConfigurationCommitted)
        {
            return new(JoinOutcome.UnderWay, true, "a membership change is in progress");
        }

        if (!status.Configuration.Contains(id))
        {
            return await DenyAsync(pump, id, "");
        }

        if (status.Configuration.IsVoter(id))
        {
            return new(JoinOutcome.Settled, true, "");
        }

        var removal = new ConfigurationChange(ConfigurationChangeKind.Remove, id);
        return new(JoinOutcome.UnderWay, true,
            $"{await pump.ChangeConfigurationAsync([removal], ConfigurationTransition.Auto).WithinAsync(ChangeTimeout, time)}");
    }

    /// <summary>Takes the next step to give the group the replicas that its keyspace shall have, see <see cref="ReplicaSetPlan"/>.</summary>
    /// <param name="pump">The pump of this replica. Null while it does not run.</param>
    /// <param name="members">The group.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <returns><see cref="JoinOutcome.Settled"/>: the group has these replicas, and no others. Otherwise, ask again.</returns>
    public async Task<JoinReply> SetReplicasAsync(ReplicaPump? pump, GroupMembers members, KeyspaceDescriptor keyspace)
    {
        if (pump?.Status is not { Role: RaftRole.Leader } status)
        {
            return new(JoinOutcome.NotLeader, false, $"replica {leader} is not the leader");
        }

        lastChange = Math.Max(lastChange, keyspace.ReplicasChange);
        var plan = ReplicaSetPlan.Next(status.Configuration, status.IsConfigurationCommitted, keyspace.Changed.Places, members.PlaceOf);
        if (plan.IsDone)
        {
            return await IsLeaderAsync(pump) ? new(JoinOutcome.Settled, true, "") : NotConfirmed;
        }

        if (plan.Changes.Count == 0)
        {
            // The caller relies on it, so the leadership must be confirmed.
            return new(JoinOutcome.UnderWay, true, plan.Detail)
            {
                Missing = plan.Missing.Count > 0 && await IsLeaderAsync(pump)
                    ? [.. plan.Missing.Select(place => ReplicaAddress.Of(leader.Shard, place).ToString())]
                    : [],
            };
        }

        // Operators may have decided otherwise since the caller read the ring.
        if (!await claims.IsCurrentAsync(keyspace) || lastChange > keyspace.ReplicasChange
            || !ReferenceEquals(pump.Status.Configuration, status.Configuration))
        {
            return new(JoinOutcome.UnderWay, true, "the replicas of the keyspace, or the members of the group, have changed meanwhile");
        }

        // Once for each order: if the successor is away, the group changes all the same.
        if (lastHandover != keyspace.ReplicasChange
            && plan.FindSuccessor(status.Configuration, leader.Place, members.PlaceOf) is { } successor)
        {
            lastHandover = keyspace.ReplicasChange;
            await pump.TransferLeadershipAsync(successor).WithinAsync(ChangeTimeout, time);
            return new(JoinOutcome.UnderWay, true, "the leader leaves the group, and hands over first");
        }

        var changed = await pump.ChangeConfigurationAsync(plan.Changes, ConfigurationTransition.Auto).WithinAsync(ChangeTimeout, time);
        if (changed is Applied)
        {
            LogChanging(logger, leader, string.Join(", ", keyspace.Changed.Places));
        }

        return new(JoinOutcome.UnderWay, true, changed is Rejected rejected ? rejected.Detail : "a membership change is in progress");
    }

    private static JoinReply NotConfirmed => new(JoinOutcome.NotLeader, false, "the leadership was not confirmed");

    // A former leader may not know what the group has decided since. This matters, because a replica erases its copy when it hears that the
    // group does not know it.
    private async Task<bool> IsLeaderAsync(ReplicaPump pump)
    {
        try
        {
            return await pump.ReadIndexAsync().WithinAsync(ChangeTimeout, time) is not null;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    // The newcomer erases its copy after this. So first make sure that no earlier request of it still makes it a member: the status shows a
    // change only after the store has written it.
    private async Task<JoinReply> DenyAsync(ReplicaPump pump, ReplicaId newcomer, string why)
    {
        denials++;
        bool? isKnown;
        try
        {
            isKnown = await pump.KnowsMemberAsync(newcomer).WithinAsync(ChangeTimeout, time);
        }
        catch (TimeoutException)
        {
            isKnown = null;
        }

        return isKnown switch
        {
            false => new(JoinOutcome.NotTheHome, false, why),
            true => new(JoinOutcome.UnderWay, pump.Status.Configuration.Contains(newcomer), "a membership change is in progress"),
            null => NotConfirmed,
        };
    }

    /// <summary>Takes the next step.</summary>
    /// <param name="pump">The pump of this replica. Null while it does not run.</param>
    /// <param name="newcomer">The place of the replica with a new home.</param>
    /// <param name="storeId">The new home.</param>
    /// <param name="isWitness">True if the replica is a witness.</param>
    public async Task<JoinReply> AdmitAsync(ReplicaPump? pump, ReplicaPlace newcomer, Guid storeId, bool isWitness)
    {
        var replica = ReplicaAddress.Of(leader.Shard, newcomer);
        var next = GroupMembers.IdOf(newcomer, storeId);
        if (pump?.Status is not { Role: RaftRole.Leader } status)
        {
            return new(JoinOutcome.NotLeader, pump?.Status.Configuration.Contains(next) == true, $"replica {leader} is not the leader");
        }

        var plan = ReplacementPlan.Next(status.Configuration, status.IsConfigurationCommitted, replica, next, isWitness, silos());
        if (plan.Refusal is { } refusal)
        {
            return new(JoinOutcome.Refused, false, refusal);
        }

        if (plan.IsSettled)
        {
            return new(JoinOutcome.Settled, true, "");
        }

        if (plan.IsOutdated)
        {
            return await DenyAsync(pump, next, $"a later member of the group has taken over from replica {replica}");
        }

        if (plan.Changes.Count == 0)
        {
            return UnderWay("another membership change is in progress");
        }

        // Ask before each step: the ring may have named another home since the last one.
        var denialsBefore = denials;
        var home = await claims.GetHomeAsync(replica);
        if (denials != denialsBefore || !ReferenceEquals(pump.Status.Configuration, status.Configuration))
        {
            return UnderWay("the members have changed meanwhile");
        }

        var changes = plan.Changes;
        if (home is not { IsReplacement: true } || home.StoreId != storeId || home.Turn != replica.Turn())
        {
            var otherwise = $"the ring names store {home?.StoreId} as the home of replica {replica}";
            if (!status.Configuration.Contains(next))
            {
                return await DenyAsync(pump, next, otherwise);
            }

            // Its copy may be erased only when the group does not know it any more. A voter stays until another one replaces it.
            if (status.Configuration.IsVoter(next))
            {
                return UnderWay(otherwise);
            }

            changes = [new(ConfigurationChangeKind.Remove, next)];
        }
        else if (!status.Configuration.Contains(next) && isFormer(replica))
        {
            // The ring will soon name no home here.
            return UnderWay("the keyspace shall not have this replica any more");
        }

        var changed = await pump.ChangeConfigurationAsync(changes, ConfigurationTransition.Auto).WithinAsync(ChangeTimeout, time);
        var kinds = string.Join(", ", changes.Select(static change => change.Kind));

        if (changed is Applied)
        {
            // One that is still catching up asks twice a second. It is told why it must wait, and its status says so.
            LogReplacing(logger, leader, replica.Seat(), storeId, kinds, changed);
        }

        return UnderWay($"{kinds}: {changed}");

        JoinReply UnderWay(string why) => new(JoinOutcome.UnderWay, pump.Status.Configuration.Contains(next), why);
    }

    [LoggerMessage(1068, LogLevel.Information, "Replica {Replica}, the leader, gives its group other replicas: {Places}")]
    private static partial void LogChanging(ILogger logger, ReplicaAddress replica, string places);

    [LoggerMessage(
        1065, LogLevel.Information, "Replica {Replica}, the leader, replaces {Replaced} with the one on store {StoreId}: {Changes}: {Outcome}")]
    private static partial void LogReplacing(
        ILogger logger, ReplicaAddress replica, ReplicaAddress replaced, Guid storeId, string changes, WriteResult outcome);
}
