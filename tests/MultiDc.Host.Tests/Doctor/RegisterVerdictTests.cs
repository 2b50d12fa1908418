using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.Ring;
using static MultiDc.Host.Tests.Doctor.SampleFacts;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>What <c>doctor</c> and <c>status</c> make of acceptors.</summary>
public sealed class RegisterVerdictTests
{
    private static readonly SystemFacts Whole = WithFlagsIn(East, North, West);

    [Fact]
    public void An_acceptor_is_no_shard_with_one_copy()
    {
        Assert.Empty(Examination.Of(Whole).Findings);
        Assert.StartsWith("safe: all replicas run and have caught up, so every shard survives", VerdictOf(Whole));
    }

    [Fact]
    public void A_lost_datacenter_stops_no_registers()
    {
        var finding = Assert.Single(Examination.Of(Whole.Without(West)).Findings);
        Assert.StartsWith("Not every shard survives the loss of one more datacenter", finding.Text);
        Assert.Contains("without east, 8 shards of 8 would stop", finding.Text);
        Assert.EndsWith("; the acceptor of flags in west is unreachable", VerdictOf(Whole.Without(West)));
    }

    [Theory]
    [InlineData("joining")]
    [InlineData("refused")]
    public void An_acceptor_without_its_store_needs_a_rebuild(string state)
    {
        var facts = WithAcceptor(Whole, 2, state);
        Assert.Equal(
            $"not safe: the acceptor of flags in north is {state}: replace it with 'multidc keyspace rebuild flags'", VerdictOf(facts));
        var findings = Examination.Of(facts).Findings;
        Assert.Equal(2, findings.Count);
        Assert.Contains("keyspace flags lacks an acceptor in north", findings[0].Text);
        Assert.Equal("multidc keyspace rebuild flags", findings[1].Remedy);
    }

    [Fact]
    public void One_acceptor_of_three_serves_nobody()
    {
        var facts = WithAcceptor(Whole.Without(West), 1, "stopped");
        Assert.Contains("the registers of flags have no majority", VerdictOf(facts));
        Assert.Contains("1 shard cannot serve now: flags (registers)", Examination.Of(facts).Findings[0].Text);
    }

    [Fact]
    public void Two_acceptors_are_too_few()
    {
        var facts = WithFlagsIn(East, West);
        Assert.Equal("multidc keyspace rebuild flags --datacenters east,west,north", Assert.Single(Examination.Of(facts).Findings).Remedy);
        Assert.Contains("half or more of the replicas of flags,", VerdictOf(facts));
    }

    private static string VerdictOf(SystemFacts facts) => StatusVerdict.Of(facts.Ring, facts.Replicas, facts.Earlier).ToString();

    private static SystemFacts WithAcceptor(SystemFacts facts, int number, string state) => facts.WithReplicas(one =>
        one.Replica.StartsWith($"multidc.acceptor.{number}~", StringComparison.Ordinal) ? one with { State = state, Detail = "why" } : one);

    private static SystemFacts WithFlagsIn(params DatacenterId[] datacenters)
    {
        var ring = Healthy.Ring!.WithKeyspace(KeyspaceDescriptor.OfRegisters("flags", [.. datacenters]));
        ReplicaStatus[] replicas =
        [
            .. Healthy.Replicas,
            .. from acceptor in ring.AllGroups.Except(Healthy.Ring.Keyspaces)
               let datacenter = acceptor.Datacenters[0]
               select new ReplicaStatus(
                   $"{acceptor.ShardAt(0)}@{datacenter}", $"{datacenter}/silo-1", "running", "", "Leader", 1, datacenter, 9, 9, 9, 1),
        ];
        return Healthy with { Ring = ring, Replicas = replicas, Earlier = replicas };
    }
}
