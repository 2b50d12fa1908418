using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Clocks;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Routing.Settings;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Storage;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Hosting;

/// <summary>Adds MultiDc to a silo.</summary>
public static class MultiDcSiloBuilderExtensions
{
    /// <summary>
    /// Adds MultiDc to the silo, with options from the configuration section <c>MultiDc</c>, and registers <see cref="IMultiDcClient"/> for
    /// its grains and endpoints. To use another store than the embedded one, register an <see cref="IReplicaStore"/> first.
    /// <para>
    /// Without any options, the silo is the only one of a datacenter for development, <c>dc1</c>, and keeps its data in the folder
    /// <c>data/dc1</c>, unless code names another <see cref="MultiDcOptions.DataFolder"/>. That works only on the loopback address.
    /// </para>
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: an Orleans clustering provider other than <c>UseMultiDcClustering</c>. Outside development, set <c>Datacenter</c>,
    /// <c>Datacenters</c> and <c>DataFolder</c>. A silo that other machines can reach also needs TLS and the system's
    /// <see cref="MultiDcOptions.SiloKey"/>, and waits for <c>multidc bootstrap</c> before it creates a new system.
    /// </para>
    /// <para>
    /// Defaults: the silo uses the embedded store, and creates the keyspace <c>default</c> with 8 shards. With TLS, it enforces
    /// permissions. Backups are off.
    /// </para>
    /// </remarks>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo.UseLocalhostClustering().UseMultiDc());
    /// </code>
    /// </example>
    public static ISiloBuilder UseMultiDc(this ISiloBuilder builder) => builder.UseMultiDc(static _ => { });

    /// <summary>
    /// Adds MultiDc like <see cref="UseMultiDc(ISiloBuilder)"/>. Options that <paramref name="configure"/> sets override the configuration
    /// section.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: an Orleans clustering provider other than <c>UseMultiDcClustering</c>. Outside development, set <c>Datacenter</c>,
    /// <c>Datacenters</c> and <c>DataFolder</c>. A silo that other machines can reach also needs TLS and the system's
    /// <see cref="MultiDcOptions.SiloKey"/>, and waits for <c>multidc bootstrap</c> before it creates a new system.
    /// </para>
    /// <para>
    /// Defaults: the silo uses the embedded store, and creates the keyspace <c>default</c> with 8 shards. With TLS, it enforces
    /// permissions. Backups are off.
    /// </para>
    /// </remarks>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo
    ///     .UseLocalhostClustering()   // in production, the clustering provider of this datacenter
    ///     .UseMultiDc(options =>
    ///     {
    ///         // Set SiloKey with the environment variable MultiDc__SiloKey.
    ///         options.ClusterId = "shop";
    ///         options.Datacenter = "east";
    ///         options.DataFolder = "/var/lib/shop/multidc";
    ///         options.Tls.CaFile = "certs/ca.pem";
    ///         options.Tls.CertificateFile = "certs/east.pem";
    ///         options.Datacenters.Add(new() { Name = "east", Gateways = { "10.1.0.5:30000" } });
    ///         options.Datacenters.Add(new() { Name = "west", Gateways = { "10.2.0.5:30000" } });
    ///         options.Datacenters.Add(new() { Name = "north", Gateways = { "10.3.0.5:30000" } });
    ///     }));
    /// </code>
    /// </example>
    public static ISiloBuilder UseMultiDc(this ISiloBuilder builder, Action<MultiDcOptions> configure)
    {
        OrleansPackages.Check.Run(builder.Services);
        var settings = SiloSettings.Read(builder.Configuration, configure);
        var options = settings.Options;
        var metadata = new Dictionary<string, string>
        {
            [DatacenterId.SiloMetadataKey] = options.Datacenter,
            [SiloTopology.WeightKey] = options.Weight.ToString(),
            [SiloTopology.ProtocolKey] = SiloProtocol.Current.ToString(CultureInfo.InvariantCulture),
            [SiloTopology.MinProtocolKey] = SiloProtocol.Minimum.ToString(CultureInfo.InvariantCulture),
            [SiloTopology.AccessKey] = options.Access.Mode.ToString(),
            [SiloTopology.TlsKey] = options.Tls.IsOn ? $"{options.Tls.Mode}" : SiloTopology.Off,
            [SiloTopology.InsecureKey] = options.Insecure.ToString(),
        };

        // The application may set its ports after this call. Orleans copies the metadata later, in the next step of these options.
        builder.Services.AddOptions<SiloMetadata>().Configure<IOptions<EndpointOptions>>((_, endpoints) =>
            metadata[SiloTopology.GatewayPortKey] = endpoints.Value.GatewayPort.ToString(CultureInfo.InvariantCulture));
        builder.UseSiloMetadata(metadata);
        builder.AddPlacementDirector<DatacenterPlacement, DatacenterPlacementDirector>();
        builder.AddPlacementDirector<NearbyPlacement, NearbyPlacementDirector>();
        builder.AddGrainDirectory(SiloLocalGrainDirectory.Name, static (_, _) => new SiloLocalGrainDirectory());
        builder.AddGrainService<ReplicaHomeService>();
        builder.AddGrainService<UsageService>();
        builder.AddGrainService<Replicas.Suspicion.HealthService>();
        builder.AddGrainService<Replicas.Transport.FrameService>();
        builder.AddGrainService<Serving.BundleService>();
        AddNames(builder.Services, settings);
        OrleansClocks.AddTo<ISiloLifecycle, DevelopmentClusterMembershipOptions>(
            builder.Services, static development => development.PrimarySiloEndpoint is not null);
        GrainCalls.AddTo(builder.Services, options);
        MultiDcClientServices.AddToSilo(builder.Services, settings.Client);
        builder.Services
            .AddBasics(options)
            .AddLinks(options)
            .AddPump(options)
            .AddRing()
            .AddReplicas(options)
            .AddFounding(options)
            .AddAccess(options)
            .AddServing()
            .AddControl()
            .AddDiagnostics();
        if (settings.IsForDevelopment)
        {
            DevelopmentLogging.AddTo(builder.Services);
        }

        SiloConnections.AddTo(builder.Services, settings);
        return builder;
    }

    private static void AddNames(IServiceCollection services, SiloSettings settings)
    {
        services.AddSingleton(settings);
        services.AddTransient<IConfigurationValidator, SiloValidator>();
        services.AddSingleton<IBackupSilo, BackupSilo>().AddTransient<IConfigurationValidator, BackupSilo>();
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<SiloOptions>, StableSiloName>());
        var options = settings.Options;
        var names = settings.IsForDevelopment ? new(options.Datacenter, options.ClusterId) : OrleansClusterNames.Of(options);
        names?.AddTo(services);
        services.AddHostedService<StoreCheck>();
        var isNamed = options.Datacenters.Any(own => own.Name == options.Datacenter && own.OrleansServiceId is not null);
        services.AddHostedService(provider => new ServiceIdCheck(provider, services, isNamed ? null : names?.ServiceId));
    }
}
