using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Serving;

/// <summary>Answers the requests of the other replicas in the group.</summary>
internal sealed class PeerRequests(
    ReplicaAddress address, ReplicaLifecycle lifecycle, HomeClaims claims, Introductions introductions, ReplicaRecords records, RollbackDetector judge, IDatacenterLinks links,
    IGrainFactory grains, RingView policies, DroppedReplicas drops, ReplicaMetrics metrics)
{
    public async Task TakeAsync(ReplicaFrame frame)
    {
        if (lifecycle.Running is { } replica)
        {
            await replica.TakeAsync(frame);
            return;
        }

        metrics.MessagesDropped.Add(1, new KeyValuePair<string, object?>("reason", "not_running"));
    }

    public async Task<IntroductionReply> IntroduceAsync(ReplicaPlace from, Guid storeId, ImmutableArray<DatacenterId> witnesses)
    {
        RequireOther(from);
        RequireNotDropped();
        return await introductions.AnswerAsync(address, from, storeId, witnesses);
    }

    public async Task<PresentationReply> PresentAsync(GroupMember other, Presentation presentation)
    {
        RequireOther(other.Replica.Place);
        RequireNotDropped();
        if (!await introductions.MaySpeakForAsync(address))
        {
            throw new InvalidOperationException($"store {records.StoreId} is not the home of replica {address}, and cannot answer for it");
        }

        var self = await records.GetMemberAsync(address);

        // The caller may have been replaced, or not added yet. A replica that does not know its group yet cannot tell.
        var known = lifecycle.Memory.Known;
        var latest = lifecycle.Entry.LatestConfiguration;
        if (latest.Voters.Length > 0 && !latest.Contains(other.Id))
        {
            lifecycle.Running?.MeetUnknown();
            return Reply(PresentationVerdict.NotAMember, $"replica {address} does not know {other} as a member of its group");
        }

        var isNew = !judge.ListensTo(other, presentation.StoreId, presentation.Epoch, presentation.OpeningId);
        var (verdict, why) = await judge.JudgeAsync(other, presentation);
        if (verdict == PresentationVerdict.Accepted)
        {
            lifecycle.Entry.EndPause(other.Replica.Place);
            if (isNew)
            {
                lifecycle.Entry.PresentTo(other.Replica.Place);
            }
        }

        // A silent group does not notice that its leader is gone, so wake it.
        lifecycle.Running?.Pump.Wake();
        return Reply(verdict, why);

        PresentationReply Reply(PresentationVerdict verdict, string why)
        {
            // The caller waits for this leader's answer.
            var leader = lifecycle.Running?.Pump.Status.HeardLeader;
            return new(records.StoreId, verdict, why, leader?.Datacenter)
            {
                LeaderOrdinal = leader is { IsFirst: false } further ? further.Ordinal : 0,
                Member = self.ToWire(),
                IsNewcomer = !self.IsFounder && !known.Configuration.IsVoter(self.Id),
                Known = known,
            };
        }
    }

    public async Task<JoinReply> JoinAsync(ReplicaPlace from, Guid storeId, bool isWitness)
    {
        RequireOther(from);
        var pump = lifecycle.Running?.Pump;
        var reply = await lifecycle.Admission.AdmitAsync(pump, from, storeId, isWitness);
        if (reply.Outcome == JoinOutcome.NotLeader)
        {
            // The lost replica may have led. A silent group does not notice that, so wake it.
            pump?.Wake();
        }

        return reply;
    }

    public async Task<bool> EndIfDroppedAsync()
    {
        // The caller may have told only the datacenter's ring grain so far, and not this silo.
        if (!policies.HasDropped(address.Shard.Keyspace) && await grains.GetGrain<IRingGrain>(links.Local.Value).GetSnapshotAsync(policies.Ring.Version) is { } ring)
        {
            policies.Learn(ring);
        }

        // Only the store that votes can confirm that it no longer does.
        var group = lifecycle.Memory.Known.Configuration;
        return policies.HasDropped(address.Shard.Keyspace)
            && (group.Voters.Length == 0 || group.Contains(lifecycle.Memory.Self.Id))
            && (await claims.GetHomeAsync(address) is not { } home || home.StoreId == records.StoreId)
            && await drops.EndAsync(address);
    }

    private void RequireNotDropped()
    {
        if (lifecycle.Activation.IsDropped)
        {
            throw new InvalidOperationException($"{lifecycle.Activation.Drop.Detail}, so replica {address} no longer answers");
        }
    }

    private void RequireOther(ReplicaPlace from)
    {
        if (from == address.Place || !links.Datacenters.Contains(from.Datacenter))
        {
            throw new ArgumentException($"'{from}' is not the place of another replica in this system");
        }
    }
}
