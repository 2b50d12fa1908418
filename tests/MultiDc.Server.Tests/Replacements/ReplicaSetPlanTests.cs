using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Replacements;

namespace MultiDc.Server.Tests.Replacements;

public sealed class ReplicaSetPlanTests
{
    private static readonly DatacenterId A = new("a");
    private static readonly DatacenterId B = new("b");
    private static readonly DatacenterId C = new("c");
    private static readonly ReplicaId Founder = GroupMembers.IdOf(A);
    private static readonly ReplicaId OfB = GroupMembers.IdOf(B, new Guid(1, 0, 0, new byte[8]));
    private static readonly ReplicaId OfC = GroupMembers.IdOf(C, new Guid(2, 0, 0, new byte[8]));
    private static readonly ReplicaId Later = GroupMembers.IdOf(C, new Guid(3, 0, 0, new byte[8]));

    private readonly GroupMembers members = new([A, B, C]);
    private readonly GroupConfiguration alone = new GroupMembers([A]).Configuration;

    [Fact]
    public void One_voter_becomes_three_in_one_joint_change_when_both_newcomers_are_there()
    {
        Assert.Equal("there is no replica yet in b, c", Plan(alone, A, B, C).Detail);
        var one = Learn(alone, B, OfB);
        Assert.Equal("there is no replica yet in c", Plan(one, A, B, C).Detail);
        Assert.Empty(Plan(one, A, B, C).Changes);

        var joint = Carry(Learn(one, C, OfC), Plan(Learn(one, C, OfC), A, B, C));
        Assert.True(joint.IsJoint, "violation: two voters are worse than one, and the group passes through that");
        Assert.Empty(Plan(joint, A, B, C).Changes);
        var three = Left(joint);
        Assert.Equal(new[] { Founder, OfB, OfC }.Order(), three.Voters.AsEnumerable());
        Assert.True(Plan(three, A, B, C).IsDone);
    }

    [Fact]
    public void Members_that_are_not_wanted_go_in_the_same_change_in_which_others_come()
    {
        var both = Learn(Learn(alone, B, OfB), C, OfC);
        var moved = Left(Carry(both, Plan(both, B, C)));
        Assert.Equal(new[] { OfB, OfC }.Order(), moved.Members.AsEnumerable());
        Assert.True(Plan(moved, B, C).IsDone);
        Assert.False(Plan(moved, A, B, C).IsDone);

        // Back to one, with nobody new.
        var last = Carry(moved, Plan(moved, C));
        Assert.Equal([OfC], last.Members.AsEnumerable());
    }

    [Fact]
    public void A_change_that_operators_take_back_leaves_no_learner()
    {
        var learning = Learn(alone, B, OfB);
        Assert.Equal([new(ConfigurationChangeKind.Remove, OfB)], Plan(learning, A).Changes);
        Assert.True(Plan(alone, A).IsDone);
    }

    [Fact]
    public void A_store_that_is_lost_while_it_learns_gives_way_to_the_next()
    {
        var learning = Learn(Learn(alone, B, OfB), C, OfC);
        var replica = new ReplicaAddress(new("kv", 0), C);
        var again = Carry(learning, ReplacementPlan.Next(learning, true, replica, Later, isWitness: false));
        Assert.Equal(new[] { OfB, Later }.Order(), again.Learners.AsEnumerable());

        // It does not take a vote by itself: nobody had one there.
        var plan = ReplacementPlan.Next(again, true, replica, Later, isWitness: false);
        Assert.True(plan is { Changes.Count: 0, IsSettled: false }, "violation: one voter more, although the others are not ready");
        Assert.Equal(new[] { Founder, OfB, Later }.Order(), Left(Carry(again, Plan(again, A, B, C))).Voters.AsEnumerable());
    }

    [Fact]
    public void A_witness_whose_removal_is_taken_back_learns_and_then_votes_as_a_witness()
    {
        var removed = new GroupMembers([A, B]).Configuration;
        Assert.Equal([new ReplicaPlace(C)], Plan(removed, A, B, C).Missing);

        var learning = Carry(removed, Admit(removed));
        Assert.True(learning.IsLearner(OfC));
        Assert.Empty(Admit(learning).Changes);

        var back = Left(Carry(learning, Plan(learning, A, B, C)));
        Assert.True(back.IsVoter(OfC) && back.IsWitness(OfC));
        Assert.True(Plan(back, A, B, C).IsDone);
        Assert.True(Admit(back).IsSettled);

        static ReplacementPlan Admit(GroupConfiguration group) => ReplacementPlan.Next(
            group, true, new(new("kv", 0), C), OfC, isWitness: true, [new RingMember("silo", A, 1) { Protocol = SiloProtocol.Current }]);
    }

    [Fact]
    public void What_is_not_committed_or_not_known_is_waited_for()
    {
        Assert.Empty(ReplicaSetPlan.Next(Learn(alone, B, OfB), isCommitted: false, [A], members.PlaceOf).Changes);
        var stranger = ReplicaSetPlan.Next(Learn(alone, B, OfB), isCommitted: true, [A], id => id == OfB ? null : members.PlaceOf(id));
        Assert.Empty(stranger.Changes);
        Assert.StartsWith("it is not known where member", stranger.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_that_leaves_hands_over_to_one_that_stays_and_best_to_one_nearby()
    {
        var three = members.Configuration;
        Assert.Contains(SuccessorOf(A, three, new(B), new(C)), new ReplicaId?[] { GroupMembers.IdOf(B), GroupMembers.IdOf(C) });
        Assert.Null(SuccessorOf(B, three, new(B), new(C)));

        // It was the only one, or a new one in its own datacenter takes over.
        Assert.Null(SuccessorOf(A, Learn(Learn(alone, B, OfB), C, OfC), new(B), new(C)));
        var second = GroupMembers.IdOf(new ReplicaPlace(A, 2), new Guid(4, 0, 0, new byte[8]));
        var learning = Carry(three, [new(ConfigurationChangeKind.AddLearner, second, GroupMembers.TagOf(A))]);
        Assert.Null(SuccessorOf(A, learning, new(A, 2), new(B), new(C)));
        var four = Carry(learning, [new(ConfigurationChangeKind.AddVoter, second, GroupMembers.TagOf(A))]);
        Assert.Equal(second, SuccessorOf(A, four, new(A, 2), new(B), new(C)));

        ReplicaId? SuccessorOf(DatacenterId leader, GroupConfiguration configuration, params ReplicaPlace[] wanted)
        {
            members.Follow(configuration);
            var plan = ReplicaSetPlan.Next(configuration, true, wanted, members.PlaceOf);
            Assert.NotEmpty(plan.Changes);
            return plan.FindSuccessor(configuration, new(leader), members.PlaceOf);
        }
    }

    private ReplicaSetPlan Plan(GroupConfiguration configuration, params DatacenterId[] wanted)
    {
        members.Follow(configuration);
        return ReplicaSetPlan.Next(
            configuration, true, [.. wanted.Select(static datacenter => new ReplicaPlace(datacenter))], members.PlaceOf);
    }

    private static GroupConfiguration Learn(GroupConfiguration group, DatacenterId datacenter, ReplicaId id) =>
        Carry(group, ReplacementPlan.Next(group, true, new(new("kv", 0), datacenter), id, isWitness: false));

    private static GroupConfiguration Carry(GroupConfiguration group, ReplicaSetPlan plan) => Carry(group, plan.Changes);

    private static GroupConfiguration Carry(GroupConfiguration group, ReplacementPlan plan) => Carry(group, plan.Changes);

    private static GroupConfiguration Carry(GroupConfiguration group, IReadOnlyList<ConfigurationChange> changes) =>
        ConfigurationChanger.TrySimple(group, changes, out var next, out _) ? next
        : ConfigurationChanger.TryEnterJoint(group, true, changes, out next, out var refusal) ? next
        : throw new InvalidOperationException(refusal);

    private static GroupConfiguration Left(GroupConfiguration group) =>
        !group.IsJoint ? group
        : ConfigurationChanger.TryLeaveJoint(group, out var next, out var refusal) ? next
        : throw new InvalidOperationException(refusal);
}
