using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Client.Hosting;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Registers.Tests;

/// <summary>What operators do with a keyspace of registers, and what they see of it.</summary>
[Trait("Tier", "cluster")]
public sealed class OperatingTests
{
    [Fact]
    public async Task Acceptors_are_created_moved_dropped_restored_and_counted()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            UseTls = true,
            ShardCount = 1,
            ExtraSiloIn = ["dc1"],
            ConfigureClient = static options => options.DefaultTimeout = TimeSpan.FromSeconds(25),
        });
        var (client, flags) = (cluster.Client, cluster.Client.Keyspace("flags"));
        var silo = cluster.Silo("dc2/silo-1").Services;
        var orders = Find<IOperatorGrain>("dc1", "dc1");
        await UntilAsync("it is created", () => client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")), "Applied");
        await cluster.WaitUntilAllRunAsync();
        await flags.PutAsync("primary", "pg1");
        await UntilAsync("the system survives a loss", async () => (await VerdictAsync()).Survives, "True");
        await UntilAsync("the silo is healthy", HealthAsync, "Healthy");

        // A caller that takes it for a keyspace with one shard is told otherwise.
        var replica = Find<IReplicaGrain>("dc1", "flags/0@dc1");
        var read = Assert.IsType<ReadRejected>(await replica.ReadAsync(new("k"u8.ToArray(), TimeSpan.FromSeconds(5))));
        Assert.Equal(RejectionReason.InvalidArgument, read.Reason);
        Assert.Contains("has registers, so it has no Raft replicas", read.Detail);
        var opened = await replica.OpenSessionAsync(new(TimeSpan.FromSeconds(5)));
        Assert.Contains("InvalidArgument", $"{opened}");

        Assert.Contains("rebuild", $"{(await orders.AlterReplicasAsync("flags", [new("dc1")], [2])).Failure}");
        Assert.Contains("rebuild flags --datacenters dc1,dc2'", $"{(await orders.ReplaceDatacenterAsync("dc3", "dc2")).Failure}");
        Assert.Null((await orders.AlterAllReplicasAsync([new("dc1")], [1])).Failure);

        var acceptor = (await client.GetStatusAsync()).Single(static one => one.Replica.StartsWith("multidc.acceptor.1~"));
        var target = acceptor.Silo == "dc1/silo-1" ? "dc1/silo-2" : "dc1/silo-1";
        Assert.Null((await orders.MoveReplicaAsync(acceptor.Replica, target)).Failure);
        await cluster.WaitForReplicasAsync(
            "it has moved", all => all.Any(one => (one.Replica, one.Silo, one.State) == (acceptor.Replica, target, "running")));

        Assert.IsType<Applied>(await orders.DropKeyspaceAsync("flags", null));
        await UntilAsync("it is gone", () => client.GetAsync("flags", "primary"), "UnknownKeyspace");
        Assert.Null((await orders.RestoreKeyspaceAsync("flags", null)).Failure);
        await UntilAsync("it is back", () => client.GetAsync("flags", "primary"), "ReadServed");
        await cluster.WaitUntilAllRunAsync();

        // The acceptor that has moved is needed now.
        await cluster.KillAsync("dc3");
        Assert.Equal("pg1", await flags.GetStringAsync("primary"));
        await UntilAsync(
            "the silo misses one", HealthAsync, "Degraded the service is available", "acceptor of keyspace flags in dc3 is unreachable");
        await UntilAsync(
            "no other may be lost", async () => string.Join("; ", (await VerdictAsync()).Reasons),
            "datacenter dc3 does not answer", "without dc1, 3 shards of 3 would stop");
        Assert.DoesNotContain((await VerdictAsync()).Reasons, static reason => reason.Contains("flags"));
        Assert.DoesNotContain(cluster.Log.Lines, static line => line.Contains("flags/0@") && line.Contains("Warning"));

        T Find<T>(string datacenter, string key)
            where T : class, IGrainWithStringKey =>
            client.Links!.TryGetLink(new(datacenter), out var link) && link.TryGetGrain<T>(key, out var grain)
                ? grain : throw new InvalidOperationException($"{datacenter} is not connected");

        async Task<SurvivalVerdict> VerdictAsync() => SurvivalVerdict.Of(await silo.GetRequiredService<SystemWatch>().LookAgainAsync());

        async Task<string> HealthAsync()
        {
            var check = MultiDcHealthChecksBuilderExtensions.Create(silo);
            var result = await check.CheckHealthAsync(new() { Registration = new HealthCheckRegistration("multidc", check, null, null) });
            return $"{result.Status} {result.Description}";
        }

        Task UntilAsync<T>(string what, Func<Task<T>> look, params string[] parts) =>
            cluster.WaitAsync(what, look, seen => parts.All($"{seen}".Contains), static seen => $"{seen}");
    }

    [Fact]
    public async Task A_witness_gets_no_acceptor_and_a_lost_silo_with_one_can_be_forgotten()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1", "dc2", "dc3", "dc4"], Witnesses = ["dc4"], ShardCount = 1, ExtraSiloIn = ["dc2"],
        });
        var client = cluster.Client;
        var refused = await client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags", [new("dc1"), new("dc2"), new("dc4")]));
        Assert.Contains("none can be in a witness (dc4)", Assert.IsType<Rejected>(refused).Detail);
        await cluster.WaitAsync(
            "it is created", () => client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")),
            static result => result is Applied, static result => $"{result}");
        var created = (await client.ListKeyspacesAsync())!.Single(static keyspace => keyspace.HasRegisters);
        Assert.Equal("dc1 dc2 dc3", string.Join(' ', created.Datacenters));

        var acceptor = (await cluster.WaitUntilAllRunAsync()).Single(static one => one.Replica.StartsWith("multidc.acceptor.2~"));
        await cluster.Silo(acceptor.Silo).StopAsync();
        await cluster.WaitAsync("it is forgotten", ForgetAsync, static failure => failure is null, static failure => $"{failure}");
        await cluster.WaitForReplicasAsync(
            "its next store waits for a rebuild", all => all.Any(one => (one.Replica, one.State) == (acceptor.Replica, "joining")));

        // The client may still send through the silo that has stopped.
        async Task<WriteResult?> ForgetAsync()
        {
            try
            {
                return (await cluster.Grains.GetGrain<IOperatorGrain>("dc1").ForgetSiloAsync(new("dc2"), acceptor.Silo)).Failure;
            }
            catch (Exception exception) when (exception is TimeoutException or OrleansException)
            {
                return new Unknown(exception.Message);
            }
        }
    }
}
