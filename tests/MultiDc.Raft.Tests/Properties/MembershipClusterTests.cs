using CsCheck;

namespace MultiDc.Raft.Tests;

/// <summary>Groups whose membership changes all the time, over the same network and disks as those of <see cref="ClusterTests"/>.</summary>
public sealed class MembershipClusterTests
{
    private const int Steps = 6000;

    [Fact]
    public void Whatever_the_membership_becomes_the_group_stays_safe_and_recovers() =>
        Gen.ULong.Sample(seed => Run(seed), iter: FreshSeeds);

    /// <summary>
    /// Found once: a replica that an uncommitted configuration removes did not stand although nobody else could win (125, 185); a change
    /// counted on a witness that knew no configuration yet (546, 623, 1846); a tick was called uneventful in which a silent voter is left out, and
    /// a witness told more for that (6669); a leader left out its heartbeats to a follower whose snapshot it put off until it heard it again (432);
    /// a witness was told of what a full voter lacked whose vote a configuration took away that only the leader knew (99028880180491). Expected too
    /// much: a full voter that was left out when a leader decided what to tell a witness, and said it when it led no more (2728493030717).
    /// </summary>
    [Theory]
    [InlineData(125)]
    [InlineData(185)]
    [InlineData(546)]
    [InlineData(623)]
    [InlineData(1846)]
    [InlineData(6669)]
    [InlineData(432)]
    [InlineData(99028880180491)]
    [InlineData(2728493030717)]
    public void Seeds_that_failed_once_stay_well(ulong seed) => Run(seed);

    [Fact]
    [Trait("Tier", "cluster")]
    public void Every_rare_branch_of_membership_is_reached()
    {
        var probes = new ProbeCounter();
        var runs = Enumerable.Range(1, 250).Select(seed => Run((ulong)seed, probes)).ToList();
        Assert.True(runs.Sum(run => run.Configurations) > 200, $"configurations {runs.Sum(run => run.Configurations)}");
        Assert.True(runs.Sum(run => run.Committed) > 1500, $"committed {runs.Sum(run => run.Committed)}");
        Assert.True(runs.Count(run => run.SurvivedLoss) > 15, $"survived a loss {runs.Count(run => run.SurvivedLoss)}");
        RaftProbe[] ofMembership =
        [
            RaftProbe.VoteRefusedWithoutConfiguration, RaftProbe.SecondConfigurationChangeRefused, RaftProbe.LearnerNotCaughtUp, RaftProbe.JointLeftByLeader,
            RaftProbe.RemovedLeaderSteppedDown, RaftProbe.SuccessorAskedToCampaign, RaftProbe.ConfigurationRolledBack,
            RaftProbe.WitnessSnapshotSent,
        ];
        Assert.Equal([], ofMembership.Intersect(probes.NeverHit));
    }

    /// <summary>MULTIDC_SEEDS asks for a longer sweep by hand.</summary>
    private static int FreshSeeds => int.Parse(Environment.GetEnvironmentVariable("MULTIDC_SEEDS") ?? "150");

    private static Cluster Run(ulong seed, ProbeCounter? probes = null)
    {
        var cluster = new Cluster(seed, Cast.Draw(seed), probes);
        try
        {
            cluster.RunWithFaults(Steps);
            cluster.LoseSome();
            cluster.Heal();
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"REPRODUCE WITH: Run({seed})", failure);
        }

        return cluster;
    }
}
