using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Routing.Links;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Hosting;

/// <summary>What a silo of an application is made of; none of these is started.</summary>
[Trait("Tier", "quick")]
public sealed class UseMultiDcTests
{
    private static readonly string[] ThreeDatacenters = ["east", "west", "north"];

    [Fact]
    public void A_cluster_that_nobody_named_has_the_names_that_other_datacenters_look_for()
    {
        Assert.Equal(("east", "shop"), NamesOf(Build(Three)));
        Assert.Equal(("far", "its"), NamesOf(Build(static options =>
        {
            Three(options);
            (options.Datacenters[0].OrleansClusterId, options.Datacenters[0].OrleansServiceId) = ("far", "its");
        })));
    }

    [Theory]
    [InlineData("mine", "my service")]
    [InlineData("mine", null)]
    [InlineData("default", "default")]
    public void A_cluster_that_the_application_named_keeps_its_names(string clusterId, string? serviceId)
    {
        void Name(ISiloBuilder silo) => silo.Configure<ClusterOptions>(cluster =>
        {
            cluster.ClusterId = clusterId;
            cluster.ServiceId = serviceId ?? cluster.ServiceId;
        });

        Assert.Equal((clusterId, serviceId ?? "default"), NamesOf(Build(Three, before: Name)));
        Assert.Equal((clusterId, serviceId ?? "default"), NamesOf(Build(Three, after: Name)));
    }

    // Existing systems run there under Orleans' default, and upgraded silos must find them.
    [Fact]
    public void A_cluster_that_no_other_datacenter_comes_to_by_a_gateway_keeps_the_name_that_it_had()
    {
        Assert.Equal(("default", "default"), NamesOf(Build(static options =>
        {
            Three(options);
            options.Datacenters.RemoveAt(2);
            options.Datacenters.RemoveAt(1);
        })));
        Assert.Equal(("default", "default"), NamesOf(Build(static options =>
        {
            Three(options);
            foreach (var datacenter in options.Datacenters)
            {
                datacenter.Gateways.Clear();
            }
        })));
        Assert.Equal(("default", "default"), NamesOf(Build(static options =>
        {
            Three(options);
            options.Datacenters[1].OrleansClusterId = options.Datacenters[2].OrleansClusterId = "default";
        })));
    }

    [Fact]
    public void An_Orleans_client_looks_for_its_cluster_under_the_same_names()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(static client => client.UseLocalhostClustering().UseMultiDc(static options =>
        {
            (options.ClusterId, options.Datacenter) = ("shop", "east");
            AddThree(options.Datacenters);
        }));
        using var host = builder.Build();
        Assert.Equal(("east", "shop"), NamesOf(host));
    }

    [Fact]
    public void A_silo_has_the_same_name_at_every_start()
    {
        static string NameOf(IHost host) => host.Services.GetRequiredService<IOptions<SiloOptions>>().Value.SiloName;

        var name = NameOf(Build(Three));
        Assert.StartsWith("east/", name, StringComparison.Ordinal);
        Assert.Equal(name, NameOf(Build(Three)));
        Assert.NotEqual(name, NameOf(Build(Three, after: static silo => silo.Configure<EndpointOptions>(static own => own.SiloPort++))));
        Assert.Equal("mine", NameOf(Build(Three, before: static silo => silo.Configure<SiloOptions>(static own => own.SiloName = "mine"))));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Grains_and_endpoints_of_a_silo_have_one_client_over_the_links_of_the_silo(bool? otherClientFirst)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        AddClient(when: true);
        builder.UseOrleans(static silo =>
        {
            silo.Services.AddSingleton<IReplicaStore>(static _ => new MemoryReplicaStore(new(new("shop", Guid.NewGuid()))));
            silo.UseLocalhostClustering().UseMultiDc(Three);
        });
        AddClient(when: false);

        await using var host = (IAsyncDisposable)builder.Build();
        var services = ((IHost)host).Services;
        Assert.Single(services.GetServices<IMultiDcClient>());
        Assert.Single(services.GetServices<MultiDcLocks>());
        Assert.Single(services.GetServices<LinkMetrics>());
        var links = Assert.Single(services.GetServices<IDatacenterLinks>());

        // The silo's: its own datacenter needs no gateway.
        Assert.True(links.TryGetLink(new("east"), out var own));
        Assert.True(own.IsUp);

        void AddClient(bool when)
        {
            if (otherClientFirst == when)
            {
                builder.Services.AddMultiDcClient(builder.Configuration, static options =>
                {
                    (options.ClusterId, options.Datacenter) = ("shop", "east");
                    AddThree(options.Datacenters);
                });
            }
        }
    }

    [Fact]
    public void A_misspelled_setting_is_refused_and_those_of_clients_are_known()
    {
        Assert.StartsWith(
            "MultiDc options: MultiDc:Wieght is not a setting (did you mean Weight?). Known settings: Access, Application, ",
            RefusalOf("MultiDc:Wieght"),
            StringComparison.Ordinal);
        Assert.DoesNotContain("Unsafe", RefusalOf("MultiDc:Wieght"), StringComparison.Ordinal);
        Assert.StartsWith(
            "MultiDc options: MultiDc:Datacenters:0:Gatways is not a setting (did you mean Gateways?). Known settings: ",
            RefusalOf("MultiDc:Datacenters:0:Gatways:0"),
            StringComparison.Ordinal);

        using var host = Build(Three, settings: new()
        {
            ["MultiDc:Weight"] = "2",
            ["MultiDc:DefaultTimeout"] = "00:00:03",
            ["MultiDc:Router:MaxWaitingRequestsPerShard"] = "9",
        });
        Assert.Equal(2, OptionsOf(host).Weight);
    }

    private static string RefusalOf(string setting) => Assert.Single(
        Assert.Throws<OptionsValidationException>(() => Build(Three, settings: new() { [setting] = "2" })).Failures.Distinct());

    [Fact]
    public void What_code_and_configuration_both_list_is_there_once_as_the_code_has_it()
    {
        using var host = Build(
            static options =>
            {
                Three(options);
                options.Keyspaces.Add(new() { Name = "default", ShardCount = 3 });
                options.PreferredLeaderDatacenters.Add("east");
            },
            settings: new()
            {
                ["MultiDc:Datacenters:0:Name"] = "east",
                ["MultiDc:Datacenters:0:Gateways:0"] = "127.0.0.1:1",
                ["MultiDc:Datacenters:1:Name"] = "south",
                ["MultiDc:Keyspaces:0:Name"] = "default",
                ["MultiDc:PreferredLeaderDatacenters:0"] = "east",
            });
        var options = OptionsOf(host);
        Assert.Equal(["south", .. ThreeDatacenters], options.Datacenters.Select(static datacenter => datacenter.Name));
        Assert.Equal(["127.0.0.1:30001"], options.Datacenters[1].Gateways);
        Assert.Equal(3, Assert.Single(options.Keyspaces).ShardCount);
        Assert.Equal(["east"], options.PreferredLeaderDatacenters);
    }

    [Fact]
    public void A_port_that_another_program_has_is_refused()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var port = ((IPEndPoint)other.LocalEndpoint).Port;
        using var host = Build(Three, after: silo => silo.Configure<EndpointOptions>(own => (own.SiloPort, own.GatewayPort) = (port, 0)));
        var refused = Assert.ThrowsAny<InvalidOperationException>(() => Validate(host));
        Assert.Equal($"port {port} of 127.0.0.1 is in use: stop the other program, or give this silo another port", refused.Message);

        // The host logs it, and the runtime prints it again.
        Assert.Equal(refused.Message, refused.ToString());
    }

    [Fact]
    public void Without_options_a_silo_is_a_datacenter_for_development()
    {
        using var host = Build(static _ => { });
        var options = OptionsOf(host);
        Assert.Equal(("dc1", Path.GetFullPath("data/dc1")), (options.Datacenter, options.DataFolder));
        Assert.Equal("dc1", Assert.Single(options.Datacenters).Name);
        Assert.Equal(("dc1", "multidc"), NamesOf(host));
    }

    [Fact]
    public void A_folder_in_code_is_that_of_the_silo_for_development()
    {
        using var host = Build(static options => options.DataFolder = "elsewhere");
        Assert.Equal(("dc1", Path.GetFullPath("elsewhere")), (OptionsOf(host).Datacenter, OptionsOf(host).DataFolder));
    }

    [Theory]
    [InlineData("east")]
    [InlineData("dc1", "dc2", "dc3")]
    public async Task The_silo_for_development_refuses_the_store_of_another_system(params string[] datacenters)
    {
        var store = new MemoryReplicaStore(MultiDcTestCluster.NewDisk());
        DatacenterId[] all = [.. datacenters.Select(static name => new DatacenterId(name))];
        var ring = new ReplicaAddress(ShardId.Ring, all[0]);
        await (await store.OpenAsync(new(ring.ToString()), new(new Basics.GroupMembers([.. all]).Configuration)))!.DisposeAsync();
        await store.PutRecordAsync(
            $"founded/{ring}", new Basics.ShardDescriptor(MultiDc.Ring.KeyRange.OfKeys(default, null), [.. all], []).Serialize());
        using var host = Build(
            static options => options.DataFolder = "elsewhere", before: silo => silo.Services.AddSingleton<IReplicaStore>(store));

        var check = ActivatorUtilities.CreateInstance<StoreCheck>(host.Services);
        var refused = await Assert.ThrowsAsync<OptionsValidationException>(() => check.StartingAsync(default));
        Assert.Contains($"a system with the datacenter '{datacenters.First(static name => name != "dc1")}'", refused.Message);
    }

    [Theory]
    [InlineData(null, null, false, true)]
    [InlineData("Orleans", LogLevel.Information, true, true)]
    [InlineData(null, LogLevel.Debug, true, true)]
    [InlineData(null, LogLevel.Error, false, false)]
    public void The_silo_for_development_is_quiet_unless_the_application_says_otherwise(
        string? category, LogLevel? level, bool informs, bool warns)
    {
        using var host = Build(static _ => { }, after: silo => silo.ConfigureLogging(logging =>
            logging.AddConsole().SetMinimumLevel(LogLevel.Information).AddFilter(category, level ?? LogLevel.Information)));
        var orleans = host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Runtime.Catalog");
        Assert.Equal((informs, warns), (orleans.IsEnabled(LogLevel.Information), orleans.IsEnabled(LogLevel.Warning)));
    }

    [Theory]
    [InlineData("ConnectionStrings:multidc", true)]
    [InlineData("ConnectionStrings:multidc", false)]
    [InlineData("MultiDc:Orleans:SettingsFile", true)]
    public void A_silo_that_is_also_told_to_use_another_system_does_not_start(string setting, bool isForDevelopment)
    {
        Action<MultiDcOptions> configure = isForDevelopment ? static _ => { } : Three;

        var refusal = Assert.Throws<OptionsValidationException>(() => Build(configure, new() { [setting] = "elsewhere" }));

        Assert.Contains($"{setting} names a system", refusal.Message);
    }

    // The address is one for documentation. It is refused before anything is opened.
    [Fact]
    public void A_silo_that_others_can_reach_is_none_for_development()
    {
        var address = IPAddress.Parse("192.0.2.1");
        using var host = Build(static _ => { }, after: silo => silo.Configure<EndpointOptions>(own => own.AdvertisedIPAddress = address));
        var refused = Assert.Throws<OptionsValidationException>(() => Validate(host));
        Assert.Contains("address is 192.0.2.1. Set Datacenter, Datacenters and DataFolder", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ClusterId", "shop")]
    [InlineData("Datacenter", "east")]
    [InlineData("DataFolder", "/var/lib/shop")]
    [InlineData("SiloKey", "0123456789abcdef0123456789abcdef")]
    public void A_system_of_which_only_some_options_arrived_is_none_for_development(string setting, string value)
    {
        var refused = Assert.Throws<OptionsValidationException>(
            () => Build(static _ => { }, settings: new() { [$"MultiDc:{setting}"] = value }));
        Assert.Equal(["MultiDc options: Datacenters is empty: list every datacenter of the system"], refused.Failures);
    }

    private static void Three(MultiDcOptions options)
    {
        (options.ClusterId, options.Datacenter, options.SiloKey) = ("shop", "east", new('k', 32));
        AddThree(options.Datacenters);
    }

    private static void AddThree(IList<Routing.DatacenterOptions> datacenters)
    {
        foreach (var (i, name) in ThreeDatacenters.Index())
        {
            datacenters.Add(new() { Name = name, Gateways = { $"127.0.0.1:{30001 + i}" } });
        }
    }

    private static IHost Build(
        Action<MultiDcOptions> configure,
        Dictionary<string, string?>? settings = null,
        Action<ISiloBuilder>? before = null,
        Action<ISiloBuilder>? after = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(settings ?? []);
        builder.UseOrleans(silo =>
        {
            before?.Invoke(silo);
            silo.UseLocalhostClustering().UseMultiDc(configure);
            after?.Invoke(silo);
        });
        return builder.Build();
    }

    // As Orleans does before it starts a silo.
    private static void Validate(IHost host)
    {
        var all = host.Services.GetServices<IConfigurationValidator>();
        foreach (var validator in all.Where(static each => each.GetType().Assembly == typeof(MultiDcOptions).Assembly))
        {
            validator.ValidateConfiguration();
        }
    }

    private static MultiDcOptions OptionsOf(IHost host) => host.Services.GetRequiredService<IOptions<MultiDcOptions>>().Value;

    private static (string ClusterId, string ServiceId) NamesOf(IHost host)
    {
        var cluster = host.Services.GetRequiredService<IOptions<ClusterOptions>>().Value;
        return (cluster.ClusterId, cluster.ServiceId);
    }
}
