using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

[Trait("Tier", "cluster")]
public sealed class ColdStartTests(ITestOutputHelper output)
{
    /// <summary>While silos join they disagree about who is there, hence about each replica's place; every replica must find one home all the same.</summary>
    [Fact]
    public async Task Six_silos_that_start_at_once_found_every_replica_once()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 2, ElectWhileStarting = true });
        var all = await cluster.WaitUntilAllRunAsync();
        foreach (var status in all)
        {
            output.WriteLine(Describe(status));
        }

        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Client);

        // Two silos that did not know each other may both have begun. Only the one that has not got the replica was refused.
        Assert.DoesNotContain(cluster.Log.Lines, line => all.Any(status => line.Contains($" {status.Silo} ", StringComparison.Ordinal)
            && line.Contains($"{status.Replica} may not take part", StringComparison.Ordinal)));
    }
}
