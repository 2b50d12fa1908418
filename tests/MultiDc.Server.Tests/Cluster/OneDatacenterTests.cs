using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>A system with one datacenter, where no other datacenter would notice that the system is founded a second time.</summary>
[Trait("Tier", "cluster")]
public sealed class OneDatacenterTests
{
    private const string Ring = "multidc.ring/0@dc1";
    private static readonly DatacenterId Dc1 = new("dc1");

    [Fact]
    public async Task A_silo_without_data_founds_nothing_while_the_founder_is_down()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { Datacenters = ["dc1"], SilosPerDatacenter = 3, ShardCount = 2, InitiallyDown = ["dc1/silo-3"] });
        var before = await cluster.WaitUntilAllRunAsync();
        var founder = cluster.Silo(before.Single(static status => status.Replica == Ring).Silo);
        var member = cluster.Silos.Single(silo => silo.IsUp && silo != founder);
        var empty = cluster.Silo("dc1/silo-3");
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        await cluster.WaitAsync(
            "the other silo remembers that there is a system",
            () => member.Services.GetRequiredService<ReplicaRecords>().HasSeenRingAsync().AsTask(),
            static has => has,
            static _ => "it does not");

        // One that has seen the system says so, although it does not have the ring.
        await founder.CrashAsync();
        await empty.StartAsync();
        await UntilItWaitsAsync(cluster, empty, $"silo {member.Name} belongs to a system already");

        // Alone, it does not know whether there is a system.
        await member.CrashAsync();
        await UntilItWaitsAsync(
            cluster, empty, $"silos {cluster.Silos[0].Name}, {cluster.Silos[1].Name} do not answer, and may have bootstrapped the system");
        await cluster.WaitAsync(
            "the replica of the ring is not founded there, whether the silo has seen the ring meanwhile or not",
            () => cluster.ReplicaAsSilo(Ring).GetStatusAsync(),
            status => status.Silo == empty.Name && (status.Detail.Contains("do not answer", StringComparison.Ordinal)
                || status.Detail.Contains("already knows a ring", StringComparison.Ordinal)),
            MultiDcTestCluster.Describe);
        await founder.StartAsync();
        await member.StartAsync();
        await writes.RequireAllAsync(cluster.Client);
        await writes.WriteAsync(cluster.Client, 20);
    }

    [Fact]
    public async Task A_silo_that_began_while_the_founder_was_down_founds_nothing_after_it_has_seen_the_system()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { Datacenters = ["dc1"], SilosPerDatacenter = 2, ShardCount = 1, InitiallyDown = ["dc1/silo-2"] });
        await cluster.WaitUntilAllRunAsync();
        var (founder, second) = (cluster.Silo("dc1/silo-1"), cluster.Silo("dc1/silo-2"));
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);

        // In good order: a silo that starts alone waits for more than a minute before it takes one that crashed for dead.
        await founder.StopAsync();
        await second.StartAsync();
        var records = second.Services.GetRequiredService<ReplicaRecords>();
        await cluster.WaitAsync(
            "the second silo begins", () => records.GetHoldingAsync(new(ShardId.Ring, Dc1)).AsTask(),
            static holding => holding == ReplicaHolding.Founding, static holding => $"it has {holding}");
        await founder.StartAsync();
        await cluster.WaitAsync(
            "it sees the system", () => records.HasSeenRingAsync().AsTask(), static has => has, static _ => "it does not");

        await founder.CrashAsync();
        await cluster.WaitAsync(
            "the second silo refuses the ring's replica", () => cluster.ReplicaAsSilo(Ring).GetStatusAsync(),
            status => status.Silo == second.Name && status.State == "refused", MultiDcTestCluster.Describe);
        await cluster.WaitAsync(
            "nor can an operator make it found a second system",
            () => cluster.Grains.GetGrain<IOperatorGrain>("dc1").ForgetSiloAsync(Dc1, "silo-1"),
            static reply => reply.Failure is Rejected { Reason: RejectionReason.Unavailable }, static reply => $"{reply}");
        await founder.StartAsync();
        await writes.RequireAllAsync(cluster.Client);
    }

    [Fact]
    public async Task If_the_founder_never_comes_back_an_operator_says_so_and_a_new_system_begins()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { SilosPerDatacenter = 2, Datacenters = ["dc1"], ShardCount = 1, InitiallyDown = ["dc1/silo-2"] });
        await cluster.WaitUntilAllRunAsync();
        await cluster.Silo("dc1/silo-1").StopAsync();
        await cluster.Silo("dc1/silo-2").StartAsync();
        await UntilItWaitsAsync(
            cluster, cluster.Silo("dc1/silo-2"), "silo dc1/silo-1 does not answer, and may have bootstrapped the system");
        await cluster.WaitAsync(
            "the founder is forgotten", () => cluster.Grains.GetGrain<IOperatorGrain>("dc1").ForgetSiloAsync(Dc1, "silo-1"),
            static reply => reply.Failure is null, static reply => $"{reply}");
        await new AcknowledgedWrites().WriteAsync(cluster.Client, 5);
    }

    private static Task UntilItWaitsAsync(MultiDcTestCluster cluster, TestSilo silo, string why) => cluster.WaitAsync(
        $"{silo.Name} says why it does not found the system: {why}",
        silo.Services.GetRequiredService<FoundingRivals>().FindAsync,
        reason => reason?.StartsWith(why, StringComparison.Ordinal) == true,
        static reason => reason ?? "it founds the system");
}
