using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Routing.Tls;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.Server.Tests.Tls;

/// <summary>A system that serves all the time, while its connections and certificates change.</summary>
[Trait("Tier", "cluster")]
public sealed class ChangeOverTests(ITestOutputHelper output) : IDisposable
{
    private readonly TestCertificates certificates = new("first");

    public void Dispose() => certificates.Dispose();

    [Fact]
    public async Task Silos_and_clients_change_to_TLS_one_by_one_and_back()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 1, ShardCount = 2 });
        await using var plain = new TlsClient(cluster, static _ => { }, cluster.Options.Datacenters);
        await using (var before = new Writes(plain, output))
        {
            await RestartAllAsync(cluster, TlsMode.Accept, plain);
            await RestartAllAsync(cluster, TlsMode.Dial, plain);
        }

        await using (var encrypted = Connect(cluster))
        await using (var between = new Writes(encrypted, output))
        {
            await RestartAllAsync(cluster, TlsMode.Require, encrypted);
            await RestartAllAsync(cluster, TlsMode.Dial, encrypted);
        }

        // The former client has given up while only TLS was accepted.
        await using var plainAgain = new TlsClient(cluster, static _ => { }, cluster.Options.Datacenters);
        await using var after = new Writes(plainAgain, output);
        await RestartAllAsync(cluster, TlsMode.Accept, plainAgain);
        await RestartAllAsync(cluster, null, plainAgain);
    }

    [Fact]
    public async Task Certificates_and_their_CA_are_exchanged_while_everything_runs()
    {
        await using var cluster = await BriefCluster.StartAsync(new()
        {
            SilosPerDatacenter = 1,
            ShardCount = 2,
            ConfigureSiloOptions = options =>
            {
                certificates.Configure(options.Tls, certificates.OfSilos(options.Datacenter));
                options.Insecure = true;
            },
            ConfigureClient = options => certificates.Configure(options.Tls, certificates.OfClient(options.Datacenter + "-client")),
        });
        await using var client = Connect(cluster);
        await using var writes = new Writes(client, output);
        await writes.SomeAsync();

        // First everybody trusts both, then the new CA issues, and then the old one goes.
        certificates.RenewAuthority("second");
        Look();
        foreach (var datacenter in cluster.Options.Datacenters)
        {
            certificates.OfSilos(datacenter);
        }

        certificates.OfClient("ann");
        Look();
        await writes.SomeAsync();
        certificates.TrustOnlyNewest();
        Look();
        Assert.All(cluster.Silos, static silo => Assert.Equal(
            "'CN=second'", silo.Services.GetRequiredService<ConnectionSecurity>().Files!.Current.Authorities.Names));
        await using var newcomer = Connect(cluster);
        Assert.IsType<Applied>(await newcomer.Client.PutAsync("default", "newcomer", "v"));
        await writes.SomeAsync();

        void Look()
        {
            foreach (var services in cluster.Silos.Select(static silo => silo.Services).Prepend(client.Services))
            {
                // Changed files are used when they are read for the second time.
                var files = services.GetRequiredService<ConnectionSecurity>().Files!;
                files.Look();
                files.Look();
            }
        }
    }

    private TlsClient Connect(MultiDcTestCluster cluster) =>
        new(cluster, tls => certificates.Configure(tls, certificates.OfClient("ann")), cluster.Options.Datacenters);

    /// <param name="cluster">The silos.</param>
    /// <param name="mode">Their new mode. Null: without TLS.</param>
    /// <param name="client">Sees when they serve.</param>
    private async Task RestartAllAsync(MultiDcTestCluster cluster, TlsMode? mode, TlsClient client)
    {
        var name = mode?.ToString() ?? "no TLS";
        output.WriteLine($"{DateTime.Now:HH:mm:ss} {name}");
        foreach (var silo in cluster.Silos)
        {
            silo.Configuration = options =>
            {
                if (mode is not null)
                {
                    certificates.Configure(options.Tls, certificates.OfSilos(options.Datacenter));
                    options.Tls.Mode = mode;
                    options.Insecure = true;
                }
            };
            await silo.StopAsync();
            await silo.StartAsync();
            await cluster.WaitAsync(
                $"all replicas run after {silo.Name} has changed to {name}",
                () => client.Client.GetStatusAsync(),
                all => all.Count >= (cluster.Options.ShardCount + 1) * cluster.Options.Datacenters.Count
                    && all.All(static replica => replica is { State: "running", Leader: not null }),
                static all => string.Join('\n', all.Select(MultiDcTestCluster.Describe)));
        }
    }

    /// <summary>Writes all the time, and remembers whatever was not applied.</summary>
    private sealed class Writes : IAsyncDisposable
    {
        private readonly CancellationTokenSource stopping = new();
        private readonly ITestOutputHelper output;
        private readonly Task<List<WriteResult>> running;
        private long applied;

        public Writes(TlsClient client, ITestOutputHelper output)
        {
            this.output = output;
            running = RunAsync(client);
        }

        /// <summary>Waits until some more were applied.</summary>
        public Task SomeAsync()
        {
            var wanted = Volatile.Read(ref applied) + 10;
            return Poll.UntilAsync(
                "writes", () => Task.FromResult(Volatile.Read(ref applied)), now => now >= wanted, static now => $"{now}",
                MultiDcTestCluster.Patience);
        }

        public async ValueTask DisposeAsync()
        {
            await stopping.CancelAsync();
            var others = await running;
            output.WriteLine($"{applied} writes applied");
            Assert.Equal([], others);
            Assert.True(applied > 0);
        }

        private async Task<List<WriteResult>> RunAsync(TlsClient client)
        {
            var others = new List<WriteResult>();
            while (!stopping.IsCancellationRequested)
            {
                var result = await client.Client.PutAsync("default", $"k{applied % 10}", $"{applied}");
                if (result is Applied)
                {
                    Interlocked.Increment(ref applied);
                }
                else
                {
                    others.Add(result);
                }

                // Without a pause, the writes take the processors from the silo that starts.
                await Task.Delay(10);
            }

            return others;
        }
    }
}
