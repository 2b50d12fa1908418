using MultiDc.Server.Basics;
using MultiDc.Server.Serving;

namespace MultiDc.Simulation;

/// <summary>What the other replicas of the group ask.</summary>
internal sealed partial class SeatedReplica
{
    /// <summary>Answers a presentation, as <see cref="PeerRequests"/> does.</summary>
    public async Task<PresentationReply> PresentAsync(DatacenterId from, Presentation presentation)
    {
        var other = GroupMember.Of(Address.Shard, from, presentation.Member, presentation.StoreId);
        if (other.Replica.Place == Address.Place || !await introductions.MaySpeakForAsync(Address))
        {
            throw new InvalidOperationException($"store {records.StoreId} cannot answer for replica {Address}");
        }

        var self = await records.GetMemberAsync(Address);
        var known = Known;
        var latest = places?.Group.Configuration ?? Configuration;
        if (latest.Voters.Length > 0 && !latest.Contains(other.Id))
        {
            running?.MeetUnknown();
            return Reply(PresentationVerdict.NotAMember, $"replica {Address} does not know {other} as a member of its group");
        }

        var isNew = !judge.ListensTo(other, presentation.StoreId, presentation.Epoch, presentation.OpeningId);
        var (verdict, why) = await judge.JudgeAsync(other, presentation);
        if (verdict is PresentationVerdict.RolledBack or PresentationVerdict.NotTheHome)
        {
            // No disk of a run forgets what was durable.
            group.World.Violations.Report(nameof(NothingSaidIsForgotten), $"{process} refuses an honest store for good: {why}");
        }

        if (isNew && verdict == PresentationVerdict.Accepted)
        {
            presenter?.PresentTo(other.Replica.Place);
        }

        running?.Pump.Wake();
        return Reply(verdict, why);

        PresentationReply Reply(PresentationVerdict said, string detail)
        {
            var leader = running?.Pump.Status.HeardLeader;
            return new(records.StoreId, said, detail, leader?.Datacenter)
            {
                LeaderOrdinal = leader is { IsFirst: false } further ? further.Ordinal : 0,
                Member = self.ToWire(),
                IsNewcomer = !self.IsFounder && !known.Configuration.IsVoter(self.Id),
                Known = known,
            };
        }
    }

    /// <summary>Takes the next step to make a store the home of another replica.</summary>
    public Task<JoinReply> AdmitAsync(ReplicaPlace newcomer, Guid storeId, bool isWitness) =>
        group.ChangeAsync(process, () => admission.AdmitAsync(running?.Pump, newcomer, storeId, isWitness));

    /// <summary>Ends the admission of a member.</summary>
    public Task<JoinReply> GiveUpAsync(ReplicaPlace newcomer, Guid storeId) =>
        group.ChangeAsync(process, () => admission.GiveUpAsync(running?.Pump, newcomer, storeId));
}
