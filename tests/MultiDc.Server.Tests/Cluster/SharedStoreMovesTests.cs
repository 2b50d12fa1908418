using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Replicas move between silos that share a store, as with PostgreSQL. Nothing is copied.</summary>
[Trait("Tier", "cluster")]
public sealed class SharedStoreMovesTests
{
    private static readonly DatacenterId Dc2 = new("dc2");

    [Fact]
    public async Task A_silo_is_drained_stopped_removed_and_started_again()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { ExtraSiloIn = ["dc2"], Stores = TestStores.PerDatacenter, ShardCount = 6 });
        var before = await cluster.WaitUntilAllRunAsync();
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 20);
        var drained = cluster.Silos.Where(static silo => silo.Datacenter == Dc2).MaxBy(silo => before.Count(s => s.Silo == silo.Name))!;
        var operators = cluster.Grains.GetGrain<IOperatorGrain>("dc1");
        await cluster.WaitAsync(
            "the silo is drained", () => operators.DrainSiloAsync(Dc2, drained.Name, true),
            static reply => reply.Failure is null, static reply => $"{reply}");
        await cluster.WaitForReplicasAsync(
            "its replicas run on the other silo",
            all => all.All(s => s is { State: "running", Leader: not null } && s.Silo != drained.Name));
        await cluster.WaitAsync(
            "the report says so", () => operators.GetBalanceAsync(Dc2),
            report => report is { Failure: null, Later: 0, Stuck.Length: 0 }
                && report.Silos.Any(silo => silo.Name == drained.Name && silo is { IsLeaving: true, Replicas: 0 })
                && report.Silos.Any(silo => silo.Name != drained.Name && silo.Replicas == before.Count(static s => IsInDc2(s))),
            static report => $"{report}: {string.Join(", ", report.Silos)}");
        await writes.WriteAsync(cluster.Client, 20);

        // The last one cannot be drained.
        var last = cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo != drained);
        Assert.Contains("start one more", Assert.IsType<Rejected>((await operators.DrainSiloAsync(Dc2, last.Name, true)).Failure).Detail);

        await drained.StopAsync();
        await cluster.WaitAsync(
            "the silo is removed", () => operators.RemoveSiloAsync(Dc2, drained.Name),
            static reply => reply.Failure is null, static reply => $"{reply}");
        await writes.WriteAsync(cluster.Client, 20);

        // One that is started under its name gets its share.
        await drained.StartAsync();
        await cluster.WaitForReplicasAsync(
            "the silo has its replicas again", all => all.All(s => s is { State: "running", Leader: not null })
                && all.Count(s => s.Silo == drained.Name) == before.Count(s => s.Silo == drained.Name));
        await writes.WriteAsync(cluster.Client, 20);
        await writes.RequireAllAsync(cluster.Client);
    }

    private static bool IsInDc2(ReplicaStatus status) => status.Replica.EndsWith("@dc2", StringComparison.Ordinal);
}
