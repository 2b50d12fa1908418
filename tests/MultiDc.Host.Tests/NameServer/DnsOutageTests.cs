using System.Net;
using MultiDc.Client;
using MultiDc.Consul.Services;
using MultiDc.Host.NameServer;

namespace MultiDc.Host.Tests.NameServer;

[Trait("Tier", "cluster")]
public sealed class DnsOutageTests
{
    [Fact]
    public async Task DNS_that_starts_without_a_majority_answers_from_its_replica_and_then_catches_up()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        using var stop = new CancellationTokenSource();
        await cluster.Client.CreateKeyspaceAsync("consul", 1);
        await RegisterAsync("10.0.0.1");
        var (early, late) = (NextEndpoint(), NextEndpoint());
        var first = DnsFace.RunAsync(early, cluster.ClientIn("dc3"), stop.Token);
        await DnsQueries.UntilAsync(early, "web.service.consul", "NoError 10.0.0.1");
        await Testing.Cluster.Poll.UntilAsync(
            "dc3 has the instance", () => cluster.ClientIn("dc3").GetAsync("consul", "service/web/dc3/dc3/1", ReadLevel.Local),
            static read => read is ReadServed { Entry: not null, Datacenter.Value: "dc3" }, static read => $"{read}", DnsQueries.Patience);

        cluster.Isolate("dc3");
        await RegisterAsync("10.0.0.2");
        var second = DnsFace.RunAsync(late, cluster.ClientIn("dc3"), stop.Token);
        await UntilBothAsync("10.0.0.1");
        cluster.Heal();
        await UntilBothAsync("10.0.0.2");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(first, second));

        static IPEndPoint NextEndpoint() => new(IPAddress.Loopback, Testing.TestPorts.Next());

        async Task UntilBothAsync(string address)
        {
            await DnsQueries.UntilAsync(late, "web.service.consul", $"NoError {address}");
            await DnsQueries.UntilAsync(early, "web.service.consul", $"NoError {address}");
        }

        async Task RegisterAsync(string address)
        {
            var one = new Registration("dc3", "dc3", "web", "1") { Address = address };
            var put = Do.PutBytes(one.Key, one.ToBytes());
            Assert.IsType<Applied>(await cluster.ClientIn("dc1").WriteAsync("consul", put, DnsQueries.Patience));
        }
    }
}
