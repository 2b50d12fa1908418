using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using Orleans.TestingHost;

namespace MultiDc.Server.Tests.Examples;

/// <summary>Clients of two systems with one silo each, made as docs/develop/connecting.md shows.</summary>
[Trait("Tier", "cluster")]
public sealed class ConnectingPageTests(ConnectingPageTests.TwoSystems systems) : IClassFixture<ConnectingPageTests.TwoSystems>
{
    /// <summary>A grain of an application.</summary>
    public interface IPartingGrain : IGrainWithStringKey
    {
        Task GreetAsync();
    }

    [Fact]
    public void The_page_has_every_keyword() => Assert.All(
        ConnectionString.KeywordNames, static name => Assert.Contains($"`{name}`", Repository.Read("docs/develop/connecting.md")));

    [Fact]
    public async Task Two_systems_in_one_host_have_their_own_keys_locks_and_checks()
    {
        var builder = systems.NewApplication();
        ConnectingExamples.AddClients(builder);
        ConnectingExamples.AddLibrary(builder);
        builder.Services.AddSingleton<Archiver>();
        using var host = builder.Build();
        await host.StartAsync();
        var (shop, archive) = (host.Services.GetRequiredService<MultiDcKeyspace>(), systems.Archive.Keyspace("default"));
        await shop.PutAsync("order", "tea");
        Assert.Equal("tea", await systems.Shop.Keyspace("default").GetStringAsync("order"));
        Assert.Null(await archive.GetStringAsync("order"));
        await host.Services.GetRequiredService<Archiver>().CopyAsync("order");
        Assert.Equal("tea", await archive.GetStringAsync("order"));

        var locks = host.Services.GetRequiredService<IMultiDcLocks>();
        await using (await host.Services.GetRequiredKeyedService<IMultiDcLocks>("archive").AcquireAsync("report"))
        {
            Assert.True(await ConnectingExamples.TryLockAsync(locks));
        }

        await ConnectingExamples.LockAsync(locks.With(new() { TimeToLive = TimeSpan.FromMinutes(5) }), static () => { });
        Assert.Equal("yes", await shop.GetStringAsync("{order-42}/shipped"));

        // The shop's second datacenter does not answer.
        await Poll.UntilAsync(
            "each check sees its own system",
            () => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(static check => check.Tags.Contains("multidc")),
            static report => (report.Entries["multidc"].Status, report.Entries["multidc_archive"].Status)
                == (HealthStatus.Degraded, HealthStatus.Healthy),
            static report => string.Join("; ", report.Entries.Select(static one => $"{one.Value.Status} {one.Value.Description}")),
            TimeSpan.FromMinutes(1));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_client_without_a_host_connects_or_says_why_it_is_refused()
    {
        var configuration = systems.NewApplication().Configuration;
        Assert.Equal("import", await ConnectingExamples.WithoutHostAsync(configuration.GetConnectionString("archive")!));
        await using var again = await MultiDcConnection.ConnectAsync(configuration.GetSection("ConnectionStrings:archive"));
        Assert.Equal("hello", await again.Keyspace("default").GetStringAsync("greeting"));
        Assert.Null(await again.Locks.GetHolderAsync("import"));

        var refused = await Assert.ThrowsAsync<MultiDcUnavailableException>(
            () => MultiDcConnection.ConnectAsync($"{configuration.GetConnectionString("archive")};ClusterId=staging"));
        Assert.Contains("'staging'", refused.Message);
    }

    [Fact]
    public async Task The_silo_of_an_application_writes_before_it_has_started_and_until_it_has_stopped()
    {
        var builder = systems.NewApplication();
        builder.Configuration["ConnectionStrings:multidc"] = builder.Configuration.GetConnectionString("shop");
        systems.AddSilo(builder, "application", static silo =>
            silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, FirstAndLastStage>());
        ConnectingExamples.AddLibrary(builder);
        using (var host = builder.Build())
        {
            await host.StartAsync();
            Assert.False(host.Services.HostsMultiDc());
            await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPartingGrain>("g").GreetAsync();
            await host.StopAsync();
        }

        var shop = systems.Shop.Keyspace("default");
        Assert.Equal("start greet deactivate stop ", await shop.GetStringAsync("life"));
    }

    private static async Task NoteAsync(MultiDcKeyspace keyspace, string what) =>
        await keyspace.PutAsync("life", $"{await keyspace.GetStringAsync("life")}{what} ");

    /// <inheritdoc cref="IPartingGrain"/>
    public sealed class PartingGrain(MultiDcKeyspace keyspace) : Grain, IPartingGrain
    {
        public Task GreetAsync() => NoteAsync(keyspace, "greet");

        public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
            NoteAsync(keyspace, "deactivate");
    }

    /// <summary>The page's two systems. The archive has TLS.</summary>
    public sealed class TwoSystems : IAsyncLifetime, IDisposable
    {
        private readonly TestClusterPortAllocator ports = new();
        private readonly TestCertificates certificates = new("archive");
        private readonly Socket silent = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        private readonly List<IHost> silos = [];
        private string settings = "";

        public IMultiDcClient Shop => silos[0].Services.GetMultiDcClient();

        public IMultiDcClient Archive => silos[1].Services.GetMultiDcClient();

        public async Task InitializeAsync()
        {
            silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            var shop = Add("shop", "dc1", static _ => { });
            var archive = Add("archive", "vault", options =>
            {
                certificates.Configure(options.Tls, certificates.OfSilos("vault"));
                options.Insecure = true;
            });
            settings = Markdown.Blocks(Repository.Read("docs/develop/connecting.md"), "json")[0]
                .Replace("east.example:30000", shop).Replace("west.example:30000", $"{silent.LocalEndPoint}")
                .Replace("vault.example:30000", $"{archive};Timeout=60")
                .Replace(";CaFile=shop/ca.pem;CertificateFile=shop/app.pem", "")
                .Replace("certs/ca.pem", certificates.CaFile).Replace("certs/app.pem", certificates.OfClient("app"));
            Assert.DoesNotContain(".example", settings);
            await Task.WhenAll(silos.Select(static silo => silo.StartAsync()));
        }

        public async Task DisposeAsync() => await Task.WhenAll(silos.Select(static async silo =>
        {
            await silo.StopAsync();
            await ((IAsyncDisposable)silo).DisposeAsync();
        }));

        public void Dispose()
        {
            silent.Dispose();
            ports.Dispose();
            certificates.Dispose();
        }

        internal HostApplicationBuilder NewApplication()
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration.AddInMemoryCollection(
                new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(settings))).Build().AsEnumerable());
            return builder;
        }

        /// <returns>Its gateway.</returns>
        internal string AddSilo(HostApplicationBuilder builder, string cluster, Action<ISiloBuilder> more)
        {
            var (siloPort, gatewayPort) = ports.AllocateConsecutivePortPairs(1);
            builder.UseOrleans(silo => more(silo.UseLocalhostClustering(siloPort, gatewayPort, serviceId: cluster, clusterId: cluster)));
            return $"127.0.0.1:{gatewayPort}";
        }

        private string Add(string system, string datacenter, Action<MultiDcOptions> more)
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration["MultiDc:DefaultTimeout"] = "00:01:00";
            builder.Services.TryAddMultiDcClient();
            builder.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(new(new(system, Guid.NewGuid()))));
            var gateway = AddSilo(builder, datacenter, silo => silo.UseMultiDc(options =>
            {
                (options.ClusterId, options.Datacenter, options.SiloKey) = (system, datacenter, new('k', 32));
                options.FoundingDelay = TimeSpan.Zero;
                options.Datacenters.Add(new() { Name = datacenter });
                options.Keyspaces.Add(new() { Name = "default", ShardCount = 1 });
                more(options);
            }));
            silos.Add(builder.Build());
            return gateway;
        }
    }

    private sealed class FirstAndLastStage(MultiDcKeyspace keyspace) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
            nameof(FirstAndLastStage), ServiceLifecycleStage.First, _ => NoteAsync(keyspace, "start"), _ => NoteAsync(keyspace, "stop"));
    }
}
