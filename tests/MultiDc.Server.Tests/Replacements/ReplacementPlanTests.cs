using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Replacements;

namespace MultiDc.Server.Tests.Replacements;

public sealed class ReplacementPlanTests
{
    private static readonly DatacenterId A = new("a");
    private static readonly DatacenterId B = new("b");
    private static readonly DatacenterId C = new("c");
    private static readonly ReplicaAddress Replica = new(new("kv", 0), B);
    private static readonly GroupConfiguration Founded = new GroupMembers([A, B, C]).Configuration;
    private static readonly ReplicaId Old = GroupMembers.IdOf(B);
    private static readonly ReplicaId Next = GroupMembers.IdOf(B, new Guid(1, 0, 0, new byte[8]));
    private static readonly ReplicaId Later = GroupMembers.IdOf(B, new Guid(2, 0, 0, new byte[8]));
    private static readonly RingMember Upgraded = new("new", A, 1) { Protocol = 7 };
    private static readonly RingMember NotUpgraded = new("old", C, 1) { Protocol = 6 };

    [Fact]
    public void It_learns_first_then_takes_the_vote_of_the_old_one_and_is_settled()
    {
        var learning = Carry(Founded, Plan(Founded, Next));
        Assert.True(learning.IsLearner(Next));
        Assert.Equal(Founded.Voters.AsEnumerable(), learning.Voters.AsEnumerable());

        var joint = Carry(learning, Plan(learning, Next));
        Assert.True(joint.IsJoint);
        Assert.Empty(Plan(joint, Next).Changes);
        Assert.True(ConfigurationChanger.TryLeaveJoint(joint, out var settled, out _));
        Assert.Equal(new[] { GroupMembers.IdOf(A), Next, GroupMembers.IdOf(C) }.Order(), settled.Members.AsEnumerable());
        Assert.Equal(settled.Members.AsEnumerable(), settled.Voters.AsEnumerable());
        Assert.True(Plan(settled, Next).IsSettled);
    }

    [Fact]
    public void A_member_that_a_later_one_has_replaced_gets_no_vote_beside_it()
    {
        var store = new Guid(1, 0, 0, new byte[8]);
        var (earlier, later) = (Replica.Member(1), Replica.Member(2));
        var (old, next) = (GroupMembers.IdOf(earlier.Place, store), GroupMembers.IdOf(later.Place, new Guid(2, 0, 0, new byte[8])));
        var group = Move(Move(Founded, earlier, old), later, next);
        Assert.Equal(3, group.Voters.Length);

        // The earlier one is started again before the later one has the seat. The ring still names it as the home.
        for (var step = 0; step < 3
            && ReplacementPlan.Next(group, true, earlier, old, isWitness: false) is { Changes.Count: > 0 } plan; step++)
        {
            var next2 = Carry(group, plan);
            group = next2.IsJoint ? Left(next2) : next2;
        }

        Assert.True(group.Voters.Length == 3, $"violation: the group has {group.Voters.Length} voters, two of them in one datacenter");

        static GroupConfiguration Move(GroupConfiguration group, ReplicaAddress member, ReplicaId id)
        {
            var learning = Carry(group, ReplacementPlan.Next(group, true, member, id, isWitness: false));
            return Left(Carry(learning, ReplacementPlan.Next(learning, true, member, id, isWitness: false)));
        }
    }

    [Fact]
    public void What_is_not_committed_is_waited_for()
    {
        var settled = Replaced(Founded, Next);
        var plan = ReplacementPlan.Next(settled, isCommitted: false, Replica, Next, isWitness: false);
        Assert.Empty(plan.Changes);
        Assert.False(plan.IsSettled);
    }

    [Fact]
    public void A_store_that_is_lost_while_it_learns_gives_way_to_the_next()
    {
        var learning = Carry(Founded, Plan(Founded, Next));
        var again = Carry(learning, Plan(learning, Later));
        Assert.Equal([Later], again.Learners.AsEnumerable());
        Assert.Equal(Founded.Voters.AsEnumerable(), again.Voters.AsEnumerable());
        Assert.Equal(Replaced(Founded, Later), Left(Carry(again, Plan(again, Later))));
    }

    [Fact]
    public void A_replacement_is_replaced_like_a_founder()
    {
        var once = Replaced(Founded, Next);
        Assert.Equal(Replaced(Founded, Later), Replaced(once, Later));
    }

    [Fact]
    public void Of_several_replicas_in_a_datacenter_one_is_replaced_and_the_others_stay()
    {
        ReplicaPlace[] places = [A, B, C, new(B, 2), new(C, 2)];
        var founded = new GroupMembers(places, []).Configuration;
        var second = Replica with { Ordinal = 2 };
        var next = GroupMembers.IdOf(second.Place, new Guid(1, 0, 0, new byte[8]));
        var later = GroupMembers.IdOf(second.Place, new Guid(2, 0, 0, new byte[8]));
        var replaced = founded;
        foreach (var id in new[] { next, later })
        {
            var learning = Carry(replaced, ReplacementPlan.Next(replaced, true, second, id, isWitness: false));
            replaced = Left(Carry(learning, ReplacementPlan.Next(learning, true, second, id, isWitness: false)));
            Assert.Equal(founded.Voters.Where(voter => voter != GroupMembers.IdOf(second.Place)).Append(id).Order(), replaced.Members.AsEnumerable());
            Assert.True(ReplacementPlan.Next(replaced, true, second, id, isWitness: false).IsSettled);
        }

        // And the first one beside it.
        var both = Replaced(replaced, Next);
        Assert.Equal(replaced.Voters.Where(static voter => voter != Old).Append(Next).Order(), both.Members.AsEnumerable());
    }

    [Fact]
    public void A_replica_that_moves_takes_the_vote_of_its_seats_earlier_member()
    {
        ReplicaPlace[] places = [A, B, C, new(B, 2), new(C, 2)];
        foreach (var seat in places)
        {
            var group = new GroupMembers(places, []).Configuration;
            var before = GroupMembers.IdOf(seat);
            for (var turn = 1; turn <= 3; turn++)
            {
                var member = ReplicaAddress.Of(Replica.Shard, seat).Member(turn);
                var next = GroupMembers.IdOf(member.Place, new Guid(turn, 0, 0, new byte[8]));
                var learning = Carry(group, ReplacementPlan.Next(group, true, member, next, isWitness: false));
                var moved = Left(Carry(learning, ReplacementPlan.Next(learning, true, member, next, isWitness: false)));
                Assert.Equal(group.Voters.Where(voter => voter != before).Append(next).Order(), moved.Members.AsEnumerable());
                Assert.True(ReplacementPlan.Next(moved, true, member, next, isWitness: false).IsSettled);
                (group, before) = (moved, next);
            }
        }
    }

    [Fact]
    public void A_member_leaves_the_one_alone_that_will_take_its_seat_over()
    {
        var (first, second) = (Replica.Member(1), Replica.Member(2));
        var (firstId, secondId) = (GroupMembers.IdOf(first.Place, Guid.Empty), GroupMembers.IdOf(second.Place, Guid.Empty));
        var moved = Founded with
        {
            Voters = [.. Founded.Voters.Where(static voter => voter != Old).Append(firstId).Order()],
            Datacenters = Founded.Datacenters.Remove(Old).Add(firstId, GroupMembers.TagOf(B)),
        };
        var learning = Carry(moved, ReplacementPlan.Next(moved, true, second, secondId, isWitness: false));
        Assert.True(learning.IsLearner(secondId));
        Assert.True(ReplacementPlan.Next(learning, true, first, firstId, isWitness: false).IsSettled);
    }

    [Fact]
    public void A_voter_beside_which_the_old_one_still_is_removes_it()
    {
        Assert.True(ConfigurationChanger.TrySimple(Founded, [new(ConfigurationChangeKind.AddVoter, Next, GroupMembers.TagOf(B))], out var both, out _));
        Assert.Equal([new(ConfigurationChangeKind.Remove, Old)], Plan(both, Next).Changes);
        Assert.False(Plan(both, Next).IsSettled);
    }

    [Fact]
    public void A_witness_learns_first_too()
    {
        var withWitness = Founded with { Witnesses = [Old] };
        var learning = Carry(withWitness, Plan(withWitness, Next, isWitness: true));
        Assert.True(learning.IsLearner(Next) && learning.IsWitness(Next), "violation: a witness votes before it knows the group");
        Assert.Equal(withWitness.Voters.AsEnumerable(), learning.Voters.AsEnumerable());

        var settled = Left(Carry(learning, Plan(learning, Next, isWitness: true)));
        Assert.Equal([Next], settled.Witnesses.AsEnumerable());
        Assert.Equal(new[] { GroupMembers.IdOf(A), Next, GroupMembers.IdOf(C) }.Order(), settled.Voters.AsEnumerable());
        Assert.True(Plan(settled, Next, isWitness: true).IsSettled);
        Assert.Equal([Later], Replaced(settled, Later, isWitness: true).Witnesses.AsEnumerable());

        // Its store is lost while it learns.
        Assert.Equal(Replaced(withWitness, Later, isWitness: true), Replaced(learning, Later, isWitness: true));
    }

    [Fact]
    public void Beside_a_silo_of_the_previous_release_a_witness_is_replaced_in_configurations_that_it_reads()
    {
        var withWitness = Founded with { Witnesses = [Old] };
        var plan = ReplacementPlan.Next(withWitness, true, Replica, Next, isWitness: true, [Upgraded, NotUpgraded]);
        Assert.Equal(ConfigurationChangeKind.AddWitnessAtOnce, plan.Changes[0].Kind);
        var joint = Carry(withWitness, plan);
        Assert.Equal(Replaced(withWitness, Next, isWitness: true), Left(joint));
        Assert.All([joint, Left(joint)], static configuration =>
        {
            var bytes = new System.Buffers.ArrayBufferWriter<byte>();
            ConfigurationCodec.Encode(configuration, bytes);
            Assert.Equal(2, bytes.WrittenSpan[0]);
        });
    }

    [Fact]
    public void A_witness_begins_no_move_beside_a_silo_of_the_previous_release()
    {
        Assert.Contains($"silo old in {C}", WitnessMoves.FindObstacle([Upgraded, NotUpgraded]));
        Assert.Null(WitnessMoves.FindObstacle([Upgraded]));
    }

    [Fact]
    public void A_witness_waits_while_the_silos_are_unknown_or_it_could_only_be_a_learner_beside_an_old_one()
    {
        var unknown = ReplacementPlan.Next(Founded with { Witnesses = [Old] }, true, Replica, Next, isWitness: true, []);
        var emptySeat = ReplacementPlan.Next(new GroupMembers([A, C]).Configuration, true, Replica, Next, isWitness: true, [NotUpgraded]);
        Assert.All([unknown, emptySeat], static plan => Assert.True(plan is { Changes.Count: 0, IsSettled: false, Refusal: null }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_witness_takes_no_full_replicas_place_nor_the_other_way_round_also_when_it_has_the_vote_already(bool wasWitness)
    {
        var founded = wasWitness ? Founded with { Witnesses = [Old] } : Founded;
        var learning = Carry(founded, Plan(founded, Next, wasWitness));
        var settled = Replaced(founded, Next, wasWitness);
        foreach (var (configuration, next) in new[] { (founded, Next), (learning, Next), (settled, Next), (settled, Later) })
        {
            var plan = Plan(configuration, next, isWitness: !wasWitness);
            Assert.NotNull(plan.Refusal);
            Assert.Empty(plan.Changes);
            Assert.False(plan.IsSettled);
            Assert.Null(Plan(configuration, next, wasWitness).Refusal);
        }
    }

    private static ReplacementPlan Plan(GroupConfiguration configuration, ReplicaId next, bool isWitness = false) =>
        ReplacementPlan.Next(configuration, isCommitted: true, Replica, next, isWitness, [Upgraded]);

    private static GroupConfiguration Carry(GroupConfiguration configuration, ReplacementPlan plan)
    {
        Assert.NotEmpty(plan.Changes);
        if (!ConfigurationChanger.TrySimple(configuration, plan.Changes, out var next, out _))
        {
            Assert.True(ConfigurationChanger.TryEnterJoint(configuration, autoLeave: true, plan.Changes, out next, out var refusal), refusal);
        }

        return next;
    }

    private static GroupConfiguration Left(GroupConfiguration joint)
    {
        Assert.True(ConfigurationChanger.TryLeaveJoint(joint, out var next, out var refusal), refusal);
        return next;
    }

    private static GroupConfiguration Replaced(GroupConfiguration configuration, ReplicaId next, bool isWitness = false)
    {
        var learning = Carry(configuration, Plan(configuration, next, isWitness));
        return Left(Carry(learning, Plan(learning, next, isWitness)));
    }
}
