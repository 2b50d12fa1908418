using System.Globalization;
using System.Security.Cryptography;
using Aspire.Hosting.ApplicationModel;
using MultiDc.AspireHosting;

namespace Aspire.Hosting;

/// <summary>Adds MultiDc to an app host.</summary>
public static class MultiDcBuilderExtensions
{
    private const int PortsOfSilo = 3;

    /// <summary>Runs MultiDc on the loopback address, with a health check and a link to its console.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the <c>multidc</c> tool must be on the PATH, or be named by <paramref name="command"/>. No container runtime is
    /// needed.
    /// </para>
    /// <para>
    /// Defaults: one datacenter, <c>dc1</c>, on free ports, with the keyspace <c>default</c>. Projects that reference the resource get the
    /// connection string <c>multidc</c>, and count as part of <c>dc1</c>. To run an Orleans cluster in each datacenter, use
    /// <see cref="WithMultiDcDatacenter"/>.
    /// </para>
    /// <para>
    /// The silos are not published. The connection string then becomes a secret parameter that the deployment supplies, as with
    /// <c>AddConnectionString</c>.
    /// </para>
    /// </remarks>
    /// <param name="builder">The app host.</param>
    /// <param name="name">The name of the resource and of its connection string. Clients look for <c>multidc</c> by themselves.</param>
    /// <param name="datacenters">1 or 3, with one silo each.</param>
    /// <param name="dataFolder">It outlasts restarts. Default: <c>obj/NAME-DATACENTERS</c> in the app host's folder.</param>
    /// <param name="command">The tool <c>multidc</c>, if it is not on the PATH.</param>
    /// <example>
    /// <code>
    /// var multidc = builder.AddMultiDc(datacenters: 3);
    /// builder.AddDotnetProject("shop", "../Shop/Shop.csproj").WithReference(multidc).WaitFor(multidc);
    /// </code>
    /// </example>
    public static IResourceBuilder<MultiDcResource> AddMultiDc(
        this IDistributedApplicationBuilder builder, [ResourceName] string name = "multidc", int datacenters = 1, string? dataFolder = null,
        string command = "multidc")
    {
        if (datacenters is not (1 or 3))
        {
            throw new ArgumentOutOfRangeException(nameof(datacenters), datacenters, "Use 1, or 3 to survive the loss of one.");
        }

        var folder = Path.GetFullPath(Path.Combine(builder.AppHostDirectory, dataFolder ?? $"obj/{name}-{datacenters}"));
        string[] names = [.. Enumerable.Range(1, datacenters).Select(static number => $"dc{number}")];
        if (!builder.ExecutionContext.IsRunMode)
        {
            return Deployment.Add(builder, name, names, command, folder);
        }

        Directory.CreateDirectory(folder);
        var ports = new Ports(folder);
        Silo[] silos =
            [.. ports.Find(datacenters * PortsOfSilo).Chunk(PortsOfSilo).Select((at, i) => new Silo(names[i], at[0], at[1], at[2]))];
        var gateways = string.Join(',', silos.Select(static silo => $"{silo.Datacenter}={silo.Gateway}"));
        var key = builder.CreateResourceBuilder(
            new ParameterResource($"{name}-key", Constant(RandomNumberGenerator.GetHexString(64)), true));
        var first = Run(builder.AddResource(new MultiDcResource(name, command, folder, ports, ConnectionStringIn)), silos[0]);
        first.Resource.Add(new Datacenter(silos[0].Datacenter, first));
        foreach (var silo in silos.Skip(1))
        {
            var other = Run(builder.AddExecutable($"{name}-{silo.Datacenter}", command, folder), silo);
            first.Resource.Add(new Datacenter(silo.Datacenter, other.WithParentRelationship(first.Resource)));
        }

        return first;

        static Func<ParameterDefault?, string> Constant(string value) => _ => value;

        ReferenceExpression ConnectionStringIn(string datacenter) =>
            ReferenceExpression.Create($"Gateways={gateways};Datacenter={datacenter}");

        IResourceBuilder<T> Run<T>(IResourceBuilder<T> resource, Silo silo)
            where T : ExecutableResource => resource
                .WithArgs("run", "--web", $"127.0.0.1:{silo.WebPort}")
                .WithArgs(SettingsOf(silo, silos).SelectMany(static setting => new[] { "--set", setting }).ToArray())
                .WithEnvironment("MULTIDC_MultiDc__SiloKey", key)
                .WithHttpEndpoint(silo.WebPort, silo.WebPort, isProxied: false)
                .WithEndpoint("http", static endpoint => endpoint.TargetHost = "127.0.0.1")
                .WithUrlForEndpoint("http", static url => url.DisplayText = "Console")
                .WithHttpHealthCheck("/health/ready");
    }

    /// <summary>
    /// Runs a project that calls <c>UseMultiDcApplication</c> in one of MultiDc's datacenters. The dashboard's commands <i>Kill
    /// datacenter</i> and <i>Start datacenter</i> then include the project.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the project is a silo or an Orleans client that calls <c>UseMultiDcApplication</c>. It does not need
    /// <c>AddOrleans</c>. For a second silo in a datacenter, add the project again under another name, instead of using replicas.
    /// </para>
    /// <para>
    /// Defaults: the project waits for the datacenter's MultiDc silo, gets the connection string <c>multidc</c> and Orleans ports on the
    /// loopback address, and creates its keyspaces.
    /// </para>
    /// <para>
    /// These settings are not published, so the deployed project uses its own configuration. If it also references the resource, it gets
    /// the connection string of its datacenter, as a parameter such as <c>multidc-dc2</c>.
    /// </para>
    /// </remarks>
    /// <param name="builder">The project.</param>
    /// <param name="multiDc">The result of <see cref="AddMultiDc"/>.</param>
    /// <param name="datacenter">One of <see cref="MultiDcResource.Datacenters"/>.</param>
    /// <exception cref="ArgumentException">There is no such datacenter, or the project already belongs to one.</exception>
    /// <example>
    /// <code>
    /// var multidc = builder.AddMultiDc(datacenters: 3);
    /// foreach (var datacenter in multidc.Resource.Datacenters)
    /// {
    ///     builder.AddDotnetProject($"shop-{datacenter}", "../Shop/Shop.csproj", project => project.ExcludeLaunchProfile = true)
    ///         .WithHttpEndpoint()
    ///         .WithMultiDcDatacenter(multidc, datacenter);
    /// }
    /// </code>
    /// </example>
    public static IResourceBuilder<T> WithMultiDcDatacenter<T>(
        this IResourceBuilder<T> builder, IResourceBuilder<MultiDcResource> multiDc, string datacenter)
        where T : IResourceWithEnvironment, IResourceWithWaitSupport
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(multiDc);
        var system = multiDc.Resource;
        var place = system.Find(datacenter) ?? throw new ArgumentException(
            $"'{system.Name}' has the datacenters {string.Join(", ", system.Datacenters)}, but not '{datacenter}'.", nameof(datacenter));
        if (system.FindPlaceOf(builder.Resource) is { } earlier)
        {
            throw new ArgumentException(
                $"'{builder.Resource.Name}' already runs in {earlier.Name}. Add the project once for each datacenter.", nameof(builder));
        }

        place.Add(builder);
        if (!builder.ApplicationBuilder.ExecutionContext.IsRunMode)
        {
            return builder;
        }

        var ports = system.Ports.Keep(builder.Resource.Name, 2);

        // The last value wins, and a later WithReference would move the project to dc1.
        builder.ApplicationBuilder.Eventing.Subscribe<BeforeStartEvent>((_, _) =>
        {
            builder.WithEnvironment("ConnectionStrings__multidc", system.ConnectionStringIn(datacenter));
            return Task.CompletedTask;
        });
        return builder
            .WithEnvironment("MultiDc__Orleans__CreateKeyspaces", "true")
            .WithEnvironment("Orleans__Endpoints__AdvertisedIPAddress", "127.0.0.1")
            .WithEnvironment("Orleans__Endpoints__SiloPort", ports[0].ToString(CultureInfo.InvariantCulture))
            .WithEnvironment("Orleans__Endpoints__GatewayPort", ports[1].ToString(CultureInfo.InvariantCulture))
            .WaitFor(place.Silo);
    }

    private static string[] SettingsOf(Silo silo, Silo[] all) =>
    [
        $"MultiDc:Datacenter={silo.Datacenter}", $"MultiDc:DataFolder={silo.Datacenter}", "MultiDc:Keyspaces:0:Name=default",
        "MultiDc:Keyspaces:0:ShardCount=8", $"Silo:SiloPort={silo.SiloPort}", $"Silo:GatewayPort={silo.GatewayPort}", "Web:ShowData=true",
        .. all.SelectMany(static (one, i) =>
            new[] { $"MultiDc:Datacenters:{i}:Name={one.Datacenter}", $"MultiDc:Datacenters:{i}:Gateways:0={one.Gateway}" }),
    ];

    private sealed record Silo(string Datacenter, int SiloPort, int GatewayPort, int WebPort)
    {
        public string Gateway => $"127.0.0.1:{GatewayPort}";
    }
}
