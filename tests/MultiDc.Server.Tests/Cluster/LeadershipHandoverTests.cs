using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Cluster;

[Trait("Tier", "cluster")]
public sealed class LeadershipHandoverTests(ITestOutputHelper output)
{
    private const int Attempts = 5;

    [Fact]
    public async Task A_silo_that_stops_in_good_order_hands_over_all_that_it_leads()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { SilosPerDatacenter = 1, ElectionTimeout = TimeSpan.FromSeconds(6) });
        for (var attempt = 1; !await HandsOverAsync(cluster); attempt++)
        {
            Assert.True(attempt < Attempts, "it never had the time");
        }
    }

    // False: this machine stood still for as long as a silo that stops waits for its successors, or until another leader was elected.
    private async Task<bool> HandsOverAsync(MultiDcTestCluster cluster)
    {
        await cluster.WaitUntilAllRunAsync();
        var before = await cluster.WaitForReplicasAsync(
            "every shard has a leader", static all => all.Count(static s => s.Role == "Leader") == all.Select(ShardOf).Distinct().Count());
        var stopping = cluster.Silos.MaxBy(silo => before.Count(s => s.Role == "Leader" && s.Silo == silo.Name))!;
        var led = before.Where(s => s.Role == "Leader" && s.Silo == stopping.Name).ToDictionary(ShardOf, static s => s.Term);
        Assert.NotEmpty(led);
        output.WriteLine($"{stopping.Name} leads {string.Join(", ", led.Keys)}");

        // The others do not hear each other: who leads without the one that stops had its vote, and so was told to.
        var others = cluster.Clients.Keys.Where(datacenter => datacenter != stopping.Datacenter).ToArray();
        cluster.Raft.Cut(others[0], others[1]);
        var late = LateHandovers(cluster);
        var suspicions = stopping.Services.GetRequiredService<ISuspicions>();
        var stopped = stopping.StopAsync();
        var after = await cluster.WaitForReplicasAsync(
            "others lead in the next term", all => AreHandedOver(all) || AreElectedAgain(all) || LateHandovers(cluster) > late);
        await stopped;
        Assert.Equal(Fitness.Stopping, suspicions.Fitness);
        cluster.Raft.Heal();
        if (AreHandedOver(after))
        {
            return true;
        }

        await stopping.StartAsync();
        return false;

        bool AreHandedOver(IReadOnlyList<ReplicaStatus> all) => led.All(shard => all.Any(
            s => ShardOf(s) == shard.Key && s.Role == "Leader" && s.Silo != stopping.Name && s.Term == shard.Value + 1));

        bool AreElectedAgain(IReadOnlyList<ReplicaStatus> all) => all.Any(
            s => s.Role == "Leader" && led.TryGetValue(ShardOf(s), out var term) && s.Term > term + 1);
    }

    private static int LateHandovers(MultiDcTestCluster cluster) =>
        cluster.Log.Lines.Count(static line => line.Contains("could not be handed over within", StringComparison.Ordinal));

    private static string ShardOf(ReplicaStatus status) => status.Replica.Split('@')[0];
}
