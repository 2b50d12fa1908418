using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;
using MultiDc.Server.Tests.Access.Gateway;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Tls;

/// <summary>Connections between silos whose certificates were issued together.</summary>
[Trait("Tier", "cluster")]
public sealed class RenewedCertificateTests : IDisposable
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(100);

    private readonly TestCertificates certificates = new("ours");
    private readonly FakeTimeProvider time = new(DateTimeOffset.UtcNow);

    public void Dispose() => certificates.Dispose();

    [Fact]
    public async Task No_connection_is_left_to_expire_after_a_renewal()
    {
        var end = time.GetUtcNow() + Lifetime;
        await using var cluster = await StartAsync(end);
        foreach (var silo in cluster.Silos)
        {
            certificates.OfSilos(silo.Datacenter.Value, end + Lifetime);
            var files = silo.Services.GetRequiredService<ConnectionSecurity>().Files!;
            files.Look();
            files.Look();
        }

        // The cluster's own client uses several gateways. If it loses one, Orleans keeps that silo's answers until it connects again.
        var client = cluster.Silos[0].Services.GetRequiredService<IMultiDcClient>();
        while (time.GetUtcNow() <= end)
        {
            time.Advance(Lifetime / 20);
            Assert.IsType<Applied>(await client.PutAsync("default", "key", "value"));
        }

        Assert.DoesNotContain(cluster.Log.Lines, static line => line.Contains("has expired", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Replication_does_not_wait_for_stalled_clients()
    {
        await using var cluster = await StartAsync(time.GetUtcNow() + Lifetime);
        using var stalled = await StalledClients.FillAsync([.. cluster.Silos.Select(static silo => silo.Services)]);

        var client = cluster.Silos[0].Services.GetRequiredService<IMultiDcClient>();
        Assert.IsType<Applied>(await client.PutAsync("default", "key", new string('x', 900_000)));
        Assert.False(stalled.AreAborted);
    }

    [Fact]
    public void Each_connection_is_replaced_at_its_own_moment_and_only_after_a_renewal()
    {
        var current = Issue(Lifetime);
        var (presented, randoms, closed) = (current, new Queue<double>([0, 1]), 0);
        var uses = new CertificatesInUse(() => current, time, randoms.Dequeue);
        var peer = Issue(3 * Lifetime).Own;
        var origin = CertificateCheck.FindOrigin(peer, [], current.Authorities, CertificateUsage.Client, time.GetUtcNow())!;
        using var first = uses.Add(origin, static problem => Assert.Fail(problem.Text), new(presented.End, () => closed++));
        using var second = uses.Add(origin, static problem => Assert.Fail(problem.Text), new(presented.End, () => closed++));
        Assert.Equal(2, randoms.Count);

        current = Issue(2 * Lifetime);
        uses.CheckAll();

        Assert.Equal((0, 1, 1, 2), (ClosedAfter(0.49), ClosedAfter(0.02), ClosedAfter(0.38), ClosedAfter(0.02)));

        int ClosedAfter(double part)
        {
            time.Advance(Lifetime * part);
            return closed;
        }

        CertificateSet Issue(TimeSpan lifetime)
        {
            var path = certificates.OfSilos("dc1", time.GetUtcNow() + lifetime);
            return CertificateSet.Read(new(path, path, certificates.CaFile), CertificateDemand.OfClient, time.GetUtcNow());
        }
    }

    private async Task<MultiDcTestCluster> StartAsync(DateTimeOffset end)
    {
        var cluster = await BriefCluster.StartAsync(new()
        {
            SilosPerDatacenter = 1,
            ShardCount = 1,
            ConfigureSiloOptions = options =>
            {
                certificates.Configure(options.Tls, certificates.OfSilos(options.Datacenter, end));
                options.Insecure = true;
            },
            ConfigureClient = options => certificates.Configure(options.Tls, certificates.OfClient(options.Datacenter + "-client")),
            ConfigureSilo = silo => silo.Services.AddSingleton(provider => ConnectionSecurity.OfSilo(
                provider.GetRequiredService<IOptions<MultiDcOptions>>().Value, time, provider.GetRequiredService<LinkMetrics>(),
                provider.GetRequiredService<ILoggerFactory>())),
        });
        await cluster.WaitUntilAllRunAsync();
        return cluster;
    }
}
