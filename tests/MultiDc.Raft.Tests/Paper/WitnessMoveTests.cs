using static MultiDc.Raft.ConfigurationChangeKind;
using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests.Paper;

/// <summary>Replicas 1 and 2 hold data, and 1 leads. Replica 3 is the witness, and 4 is a new one with an empty disk.</summary>
public sealed class WitnessMoveTests
{
    private static readonly GroupConfiguration Founded = Voters(1, 2, 3) with { Witnesses = [Id(3)] };
    private static readonly ConfigurationChange[] Learn = [new(AddWitnessLearner, Id(4))];
    private static readonly ConfigurationChange[] Replace = [new(AddWitness, Id(4)), new(Remove, Id(3))];

    private readonly Dictionary<ReplicaId, Subject> running = [];
    private readonly RaftNode leader;

    public WitnessMoveTests()
    {
        for (var number = 1UL; number <= 4; number++)
        {
            var id = Id(number);
            running[id] = new(options: options => options with { Id = id }, configuration: number == 4 ? GroupConfiguration.None : Founded);
        }

        leader = running[Id(1)].Node;
        running[Id(1)].Tick(T);
        Deliver();
        Assert.True(leader.Propose(new byte[] { 42 }).Accepted);
        Run(ticks: 2);
    }

    /// <summary>The leader is asked before it can notice the loss, and the new witness hears nothing until there is no leader.</summary>
    [Theory]
    [InlineData(1, false, false)]
    [InlineData(1, false, true)]
    [InlineData(1, true, false)]
    [InlineData(1, true, true)]
    [InlineData(2, false, false)]
    [InlineData(2, false, true)]
    [InlineData(2, true, false)]
    [InlineData(2, true, true)]
    public void One_lost_voter_never_leaves_the_group_without_a_leader(ulong lost, bool wasLearner, bool replaces)
    {
        if (wasLearner)
        {
            Assert.True(Propose(Learn).Accepted);
            Run(ticks: 2);
        }

        if (lost == 2)
        {
            running.Remove(Id(2));
        }

        var asked = Propose(replaces ? Replace : [new(AddWitness, Id(4))]);
        Deliver(deaf: Id(4));
        running.Remove(Id(lost));
        Run(3 * T, deaf: Id(4));

        Run(10 * T);
        var next = running.Values.Select(static replica => replica.Node).SingleOrDefault(static node => node.Role == RaftRole.Leader);
        Assert.True(next is not null, "violation: only one voter is lost, and nobody is elected");
        Assert.True(next.Propose(new byte[1]).Accepted);
        Run(2 * T);
        Assert.Equal(next.LastEntry.Index, next.Commit);
        Assert.Equal((wasLearner, wasLearner), (asked.Accepted, next.Configuration.IsVoter(Id(4))));
    }

    [Fact]
    public void A_witness_gets_its_vote_only_when_it_has_stored_the_configuration()
    {
        Assert.Equal(ProposalRefusal.NotCaughtUp, Propose(Replace).Refusal);
        Assert.True(Propose(Learn).Accepted);
        Run(ticks: 2, deaf: Id(4));
        Assert.Equal(leader.LastEntry.Index, leader.Commit);
        Assert.Equal(ProposalRefusal.NotCaughtUp, Propose(Replace).Refusal);

        Run(ticks: 3);
        running[Id(4)].Restart();
        Assert.Equal(Founded with { Learners = [Id(4)], Witnesses = [Id(3), Id(4)] }, running[Id(4)].Node.Configuration);
        Assert.True(Propose(Replace).Accepted);
        Run(ticks: 2);
        Assert.Equal(Voters(1, 2, 4) with { Witnesses = [Id(4)] }, running[Id(4)].Node.Configuration);
    }

    [Fact]
    public void A_witness_without_a_vote_gets_no_payloads_and_nothing_that_a_full_voter_lacks()
    {
        Assert.True(Propose(Learn).Accepted);
        Run(ticks: 2);
        var witness = running[Id(4)];
        var held = leader.LastEntry;
        Assert.True(leader.Propose(new byte[] { 43 }).Accepted);
        Deliver(deaf: Id(2));
        Assert.Equal(held, witness.Node.LastEntry);

        Run(ticks: 3);
        Assert.Equal(
            [EntryKind.NoOp, EntryKind.WithheldCommand, EntryKind.Configuration, EntryKind.WithheldCommand],
            witness.Disk.Entries.Select(static entry => entry.Kind));
    }

    [Fact]
    public void A_witness_without_a_vote_does_not_help_to_commit()
    {
        Assert.True(Propose(Learn).Accepted);
        Run(ticks: 2);
        running.Remove(Id(2));
        running.Remove(Id(3));
        var committed = leader.Commit;
        leader.ReportGone(Id(2));
        Assert.True(leader.Propose(new byte[1]).Accepted);
        Deliver();
        Assert.Equal(leader.LastEntry, running[Id(4)].Node.LastEntry);
        Assert.Equal(committed, leader.Commit);
    }

    private ProposalResult Propose(ConfigurationChange[] changes) => leader.ProposeConfiguration(changes, ConfigurationTransition.Auto);

    private void Run(int ticks, ReplicaId deaf = default)
    {
        for (var tick = 0; tick < ticks; tick++)
        {
            foreach (var replica in running.Values)
            {
                replica.Tick();
            }

            Deliver(deaf);
        }
    }

    private void Deliver(ReplicaId deaf = default)
    {
        while (running.Values.SelectMany(static replica => replica.Messages()).ToArray() is [_, ..] messages)
        {
            foreach (var message in messages.Where(message => message.To != deaf))
            {
                running.GetValueOrDefault(message.To)?.Step(message);
            }
        }
    }
}
