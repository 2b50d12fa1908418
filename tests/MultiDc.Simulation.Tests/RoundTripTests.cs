using MultiDc.Raft;
using Xunit.Abstractions;

namespace MultiDc.Simulation.Tests;

/// <summary>How long requests take in simulated time, from each datacenter.</summary>
public sealed class RoundTripTests(ITestOutputHelper output)
{
    private const double Flush = Triangle.FlushMilliseconds;

    [Theory]
    [InlineData(65, 75, 135)]
    [InlineData(10, 25, 40)]
    public void Overlapping_gets_and_puts_take_one_round_trip_to_the_nearest_datacenter(int near, int far, int farthest)
    {
        using var triangle = new Triangle(near, far, farthest);
        int[] limits = [near, near, far];
        List<double>[] gets = [[], [], []];
        List<double>[] puts = [[], [], []];
        for (var client = 0; client < 12; client++)
        {
            var datacenter = client % 3;
            var writes = client % 2 == 0;
            triangle.Repeat(triangle.Connect(datacenter), writes, writes ? puts[datacenter] : gets[datacenter]);
        }

        Array.ForEach([.. gets, .. puts], static latencies => latencies.Clear());
        triangle.Run(TimeSpan.FromSeconds(20));

        for (var datacenter = 0; datacenter < 3; datacenter++)
        {
            var limit = limits[datacenter];
            output.WriteLine($"dc{datacenter + 1}: gets {Describe(gets[datacenter])}, puts {Describe(puts[datacenter])}");
            Assert.All(gets[datacenter], took => Assert.InRange(took, limit, limit + Flush));
            Assert.Equal(limit + Flush, MedianOf(puts[datacenter]), precision: 3);

            // An entry that arrives during another flush waits for the rest of it.
            Assert.All(puts[datacenter], took => Assert.InRange(took, limit, limit + (2 * Flush)));
        }
    }

    [Theory]
    [InlineData(1, true, 65)]
    [InlineData(2, true, 75)]
    [InlineData(1, false, 130)]
    [InlineData(2, false, 140)]
    public void A_lone_put_takes_its_round_trips_and_one_flush(int datacenter, bool usesFollowers, int milliseconds)
    {
        using var triangle = new Triangle(65, 75, 135, usesFollowers);
        var puts = new List<double>();

        triangle.Repeat(triangle.Connect(datacenter), writes: true, puts);
        triangle.Run(TimeSpan.FromSeconds(5));

        Assert.Equal(milliseconds + Flush, MedianOf(puts), precision: 3);
    }

    [Fact]
    public void A_put_that_only_a_follower_knows_to_be_committed_is_read_everywhere()
    {
        using var triangle = new Triangle(65, 75, 135);
        ShardCaller[] clients = [triangle.Connect(0), triangle.Connect(1), triangle.Connect(2)];
        var reads = new List<ReadServed?>();
        WriteResult? written = null;

        triangle.Drop(static message => message is AppendAccepted);
        Triangle.Put(clients[2], result => written = result);
        triangle.Run(TimeSpan.FromMilliseconds(100));
        var revision = Assert.IsType<Applied>(written).Revision;
        triangle.Get(clients[0], reads.Add);
        triangle.Get(clients[1], reads.Add);
        triangle.Run(TimeSpan.FromMilliseconds(300));

        Assert.True(triangle.LeadersCommit.Value < revision.Value);
        Assert.Single(reads);
        triangle.Drop(null);
        triangle.Run(TimeSpan.FromSeconds(5));
        Assert.Equal([revision, revision], reads.Select(static read => read!.Entry!.ModifyRevision));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_follower_read_needs_the_newest_activations_of_both_leader_and_follower(int fenced, bool isServed)
    {
        // Replicas also check their epochs periodically, which could hide a missing check at one of these times.
        for (var delay = 100; delay <= 500; delay += 200)
        {
            using var triangle = new Triangle(10, 25, 40);
            var isConfirmed = false;

            // The answer to a heartbeat would check the epoch too.
            triangle.Drop(static message => message is HeartbeatRequest);
            triangle.Run(TimeSpan.FromMilliseconds(delay));
            triangle.Fence(fenced);
            triangle.Confirm(1, confirmed => isConfirmed = confirmed);
            triangle.Run(TimeSpan.FromMilliseconds(100));

            Assert.Equal(isServed, isConfirmed);
        }
    }

    private static double MedianOf(List<double> values) => values.Order().ElementAt(values.Count / 2);

    private static string Describe(List<double> values) => $"{MedianOf(values):0.0} ms (at most {values.Max():0.0}, {values.Count} times)";
}
