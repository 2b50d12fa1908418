using MultiDc.Seeding;
using MultiDc.Simulation.Availability;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>The product's routers, pumps and health monitors under gray failures.</summary>
[Trait("Tier", "cluster")]
public sealed class AvailabilityTests(ITestOutputHelper output)
{
    private readonly WorldProcess world = new("availability", output);

    [Fact]
    [Trait("Tier", "cluster")]
    public async Task Fixed_seeds_of_every_scenario_find_no_violation()
    {
        var counts = await world.SweepAsync(1, 49);
        AssertReached(counts, [.. Enum.GetNames<Scenario>(), "BecameDegraded", "CallRelayed", "MovePlanned"]);
    }

    [Theory]
    [Trait("Group", "simulations")]
    [InlineData(95)] // A renewal needs four flushes.
    [InlineData(133)] // The handover waits in a congested link, with leader leases.
    [InlineData(255)] // Only the clients' links flap.
    [InlineData(428)] // A congested link in a stretched cluster.
    [InlineData(451)] // A witness stays with a leader that the only other full replica cannot reach.
    [InlineData(507)] // The local relay has the same flapping link as the client.
    [InlineData(641)] // One link is congested, and the other nearly so.
    [InlineData(645)] // Slow writes run out of sessions.
    [InlineData(793)] // The leader plan moves leaders a second time.
    [InlineData(1245)] // A follower's slow flush looks like a lost append.
    [InlineData(1612)] // Calls keep using a gateway that stutters.
    [InlineData(30009)] // A leader with lossy links commits with the witness alone, so that its successor cannot be elected.
    [InlineData(740158)] // The same happens before the leader's silo is known to be slow.
    [InlineData(5000464)] // With leader leases, four followers begin to ignore their leader at different times.
    [InlineData(6000017)] // A degraded follower makes its leader throttle the healthy datacenters.
    [InlineData(7000903)] // With leader leases, followers wait for their whole election timer after the promise.
    [InlineData(20270104109)] // A witness leaves a lossy leader, although the only successor is behind.
    [InlineData(20270105045)] // On slow disks, the leader rejects a light load as an overload.
    [InlineData(20270105413)] // The stalls of a relay's link overlap, and count as one.
    [InlineData(20270105444)] // A recovering silo writes nothing while its disk hangs again.
    [InlineData(20270194186)] // A follower behind a very narrow link makes its leader throttle a light load.
    [InlineData(20270194248)] // A write that waits for an untimed flush makes a disk look twice as slow.
    [InlineData(20270204167)] // Beside a witness, only the link between the two full replicas is congested.
    [InlineData(20270304147)] // The first burst of an overload leaves the write window too wide.
    [InlineData(20270304632)] // A narrow link delays pings by just under the threshold, and puts by much more.
    [InlineData(20270405847)] // A small write makes room for dozens of large ones, which delay a lease renewal.
    [InlineData(20270405995)] // On slow disks, the few writes that waited for a session arrive together, and count as an overload.
    [InlineData(20270604324)] // Beside a witness, the successor falls behind before a very narrow link has degraded the leader.
    [InlineData(20270604821)] // In a stretched cluster, one link is cut for about a second at a time.
    [InlineData(20270705919)] // A leader with lossy links steps down, and wins the next election.
    [InlineData(20270904244)] // A leader wins again after a network partition, and hands over afterwards.
    [InlineData(20270112440)] // A witness returns to a slow leader between its pre-vote and its vote.
    [InlineData(40000000642)] // A witness stands in for a follower that only waits for bulk data.
    [InlineData(40000001952)] // A leader behind a narrow link lets the witness stand in for a healthy follower.
    [InlineData(40000003419)] // Beside a witness, every write waits for a follower with a very slow disk.
    [InlineData(40000054670)] // A witness leaves its leader, although the only successor is behind.
    [InlineData(40000277228)] // With leader leases, followers campaign too late to save a client's lease.
    [InlineData(40000446334)] // A narrow link degrades its silo too late.
    [InlineData(10667585900010175)] // A degraded leader is late so often that its followers never count a whole election timeout.
    public async Task A_seed_that_once_failed_finds_no_violation(long seed) =>
        Assert.StartsWith("no violation", await world.RunAsync(["run", "--seed", $"{seed}"]), StringComparison.Ordinal);

    // A sweep of 49 seeds has this scenario only once, so its allowance would hide a miss.
    [Fact]
    public async Task A_rare_pause_moves_no_leader() =>
        Assert.StartsWith("no violation", await world.RunAsync(["run", "--seed", "49"]), StringComparison.Ordinal);

    [Fact]
    [Trait("Tier", "long")]
    public async Task Two_thousand_fresh_seeds_find_no_violation_with_any_fault_or_layout()
    {
        var counts = await world.SweepAsync(TestSeed.First, 2_000);
        AssertReached(counts, [.. Enum.GetNames<GrayFaultKind>(), .. Enum.GetNames<ReplicaShape>(), .. Enum.GetNames<Placement>()]);
        AssertReached(counts, ["SeveralSilos", "Stretched", "Postgres", "LeaderLeases", "FollowerCommits"]);
    }

    [Fact]
    [Trait("Tier", "cluster")]
    [Trait("Group", "simulations")]
    public async Task A_seed_gives_the_same_run_twice()
    {
        string[] run = ["run", "--seed", "7", "--verbose"];
        Assert.Equal(await world.RunAsync(run), await world.RunAsync(run));
    }

    private static void AssertReached(string counts, string[] events) =>
        Assert.All(events, name => Assert.Matches($@"(?m)^ +[1-9]\d* {name}\r?$", counts));
}
