using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>A silo dies for good, and an operator says so.</summary>
[Trait("Tier", "cluster")]
public sealed class ForgottenSiloTests(ITestOutputHelper output)
{
    private static readonly DatacenterId Dc2 = new("dc2");

    [Fact]
    public async Task The_other_silo_takes_the_replicas_over_and_a_store_that_returns_is_refused()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 4 });
        var (dead, other, lost) = await ChooseAsync(cluster);
        var writes = new AcknowledgedWrites();
        await writes.WriteAsync(cluster.Client, 40);

        // Another datacenter forwards the question, and nothing is forgotten that nobody knows.
        var unknown = await ForgetAsync(
            cluster, "nobody", static reply => reply.Failure is Rejected { Reason: RejectionReason.InvalidArgument });
        Assert.Contains("There are dc2/silo-1, dc2/silo-2", Assert.IsType<Rejected>(unknown.Failure).Detail);
        await dead.CrashAsync();
        output.WriteLine($"{await ForgetAsync(cluster, dead.Name, static reply => reply.Failure is null)}");
        await writes.WriteAsync(cluster.Client, 40);
        await CaughtUpAsync(cluster, lost, other);
        Assert.Equal(new(null, true, 0), await ForgetAsync(cluster, dead.Name, static reply => reply.Failure is null));

        // The replicas count, and have everything.
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc1").Select(static silo => silo.CrashAsync()));
        await writes.WriteAsync(cluster.Clients[Dc2], 20);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
        await Task.WhenAll(cluster.Silos.Where(static silo => silo.Datacenter.Value == "dc1").Select(static silo => silo.StartAsync()));
        await cluster.WaitUntilAllRunAsync();

        // Alone in its datacenter, the old store is asked for everything. It gets nothing back, and nothing else.
        await other.CrashAsync();
        await dead.StartAsync();
        var all = await cluster.WaitUntilRefusedAsync("the returned store's replicas are refused, the others lead", IsInDc2);
        Assert.All(all.Where(s => lost.Contains(s.Replica)), s => Assert.Contains("has replaced this store", s.Detail));
        await writes.WriteAsync(cluster.Client, 20);
        await other.StartAsync();
        await CaughtUpAsync(cluster, lost, other);
        await writes.RequireAllAsync(cluster.Clients[Dc2]);
    }

    [Fact]
    public async Task A_silo_that_was_never_registered_is_forgotten_by_its_store()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { ExtraSiloIn = ["dc2"], ShardCount = 1, ReplaceLostStores = false });
        var (dead, other, lost) = await ChooseAsync(cluster);
        await dead.CrashAsync();
        var store = dead.Disk.Identity.StoreId;
        var unknown = await ForgetAsync(
            cluster, dead.Name, static reply => reply.Failure is Rejected { Reason: RejectionReason.InvalidArgument });
        Assert.EndsWith($"are named by their stores: dc2/{store}", Assert.IsType<Rejected>(unknown.Failure).Detail);
        await ForgetAsync(cluster, $"{store}", static reply => reply.Failure is null);
        await CaughtUpAsync(cluster, lost, other);
    }

    [Fact]
    public async Task A_silo_with_the_last_copy_of_a_shard_is_not_forgotten()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { ExtraSiloIn = ["dc2"], ShardCount = 1 });
        await cluster.WaitUntilAllRunAsync();
        await cluster.WaitAsync(
            "a keyspace with one replica", () => cluster.Client.CreateKeyspaceAsync(new KeyspaceDescriptor("solo", 1, [Dc2])),
            static created => created is Applied, static created => $"{created}");
        await cluster.WaitAsync(
            "the write", () => cluster.Client.PutAsync("solo", "k", "v"), static put => put is Applied, static put => $"{put}");
        var solo = (await cluster.WaitUntilAllRunAsync()).Single(static s => s.Replica.StartsWith("solo", StringComparison.Ordinal));
        var dead = cluster.Silo(solo.Silo);
        await cluster.WaitAsync(
            "its home is registered",
            () => HomeOfAsync(cluster, solo.Replica, dead.Services.GetRequiredService<SiloAuthenticator>().Own),
            static home => home is not null,
            static _ => "it is not");

        await dead.CrashAsync();
        await ForgetAsync(
            cluster, dead.Name,
            static reply => reply.Failure is Rejected { Detail: var why } && why.Contains("the last copy", StringComparison.Ordinal));
        await dead.StartAsync();
        await cluster.WaitAsync(
            "the value", () => cluster.Client.GetAsync("solo", "k"),
            static read => read is ReadServed { Entry: { } entry } && entry.ValueText() == "v", static read => $"{read}");
    }

    // The silo with the ring's replica in dc2, the other one there, and the replicas of the first.
    private async Task<(TestSilo Dead, TestSilo Other, HashSet<string> Lost)> ChooseAsync(MultiDcTestCluster cluster)
    {
        var before = await cluster.WaitUntilAllRunAsync();
        var ring = new ReplicaAddress(ShardId.Ring, Dc2).ToString();
        var dead = cluster.Silo(before.Single(s => s.Replica == ring).Silo);
        var lost = before.Where(s => s.Silo == dead.Name).Select(static s => s.Replica).ToHashSet();
        output.WriteLine($"{dead.Name} had {string.Join(", ", lost)}");
        await cluster.WaitAsync(
            "the ring's home is registered, which comes after the store",
            () => HomeOfAsync(cluster, ring, dead.Services.GetRequiredService<SiloAuthenticator>().Own),
            static home => home is not null,
            static _ => "it is not");
        return (dead, cluster.Silos.Single(silo => silo.Datacenter == Dc2 && silo != dead), lost);
    }

    private static bool IsInDc2(ReplicaStatus status) => status.Replica.EndsWith("@dc2", StringComparison.Ordinal);

    private static async Task<ReplicaHome?> HomeOfAsync(MultiDcTestCluster cluster, string replica, SiloCredential credential)
    {
        try
        {
            return await cluster.Grains.GetGrain<IHomeRegisterGrain>(Dc2.Value).GetHomeAsync(replica, credential);
        }
        catch (Exception)
        {
            // The ring's shard elects a leader.
            return null;
        }
    }

    // Until Orleans has noticed that the silo is dead, and while leaders are elected, the answer is rightly another one.
    private static Task<ForgetSiloReply> ForgetAsync(MultiDcTestCluster cluster, string silo, Func<ForgetSiloReply, bool> good) =>
        cluster.WaitAsync(
            $"the answer about {silo}",
            async () =>
            {
                try
                {
                    return await cluster.Grains.GetGrain<IOperatorGrain>("dc1").ForgetSiloAsync(Dc2, silo.Split('/')[^1]);
                }
                catch (Exception exception) when (exception is TimeoutException or OrleansException)
                {
                    return new(new Unknown(exception.Message), false, 0);
                }
            },
            good,
            static reply => $"{reply}");

    private static async Task CaughtUpAsync(MultiDcTestCluster cluster, HashSet<string> moved, TestSilo to)
    {
        await cluster.WaitForReplicasAsync(
            $"all replicas run and have caught up, those of the lost silo on {to.Name}",
            all => all.All(s => s is { State: "running", Leader: not null } && (!moved.Contains(s.Replica) || s.Silo == to.Name)
                && s.AppliedIndex == all.Where(o => ShardOf(o) == ShardOf(s)).Max(static o => o.LastIndex)));
        await cluster.WaitAsync(
            "the replicas have their votes",
            () => Task.FromResult(moved.Where(replica => !cluster.Log.Lines.Any(line =>
                line.Contains($"{replica} votes again, now on store {to.Disk.Identity.StoreId}", StringComparison.Ordinal))).ToArray()),
            static without => without.Length == 0,
            static without => $"without: {string.Join(", ", without)}");
    }

    private static string ShardOf(ReplicaStatus status) => status.Replica[..status.Replica.IndexOf('@')];
}
