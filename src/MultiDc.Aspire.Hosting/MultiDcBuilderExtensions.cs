using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Adds MultiDc to an app host.</summary>
public static class MultiDcBuilderExtensions
{
    private const int PortsOfSilo = 3;

    /// <summary>Runs MultiDc on the loopback address, with a health check and a link to its console. It is not published.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the <c>multidc</c> tool must be on the PATH, or be named by <paramref name="command"/>. No container runtime is
    /// needed.
    /// </para>
    /// <para>
    /// Defaults: one datacenter, <c>dc1</c>, on free ports, with the keyspace <c>default</c>. Projects that reference the resource get the
    /// connection string <c>multidc</c>.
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
    /// builder.AddProject("shop", "../Shop/Shop.csproj").WithReference(multidc).WaitFor(multidc);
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

        var folder = Directory.CreateDirectory(Path.Combine(builder.AppHostDirectory, dataFolder ?? $"obj/{name}-{datacenters}")).FullName;
        Silo[] silos =
            [.. FindFreePorts(datacenters * PortsOfSilo).Chunk(PortsOfSilo)
                .Select(static (at, i) => new Silo($"dc{i + 1}", at[0], at[1], at[2]))];
        var gateways = string.Join(',', silos.Select(static silo => $"{silo.Datacenter}={silo.Gateway}"));
        var key = builder.CreateResourceBuilder(
            new ParameterResource($"{name}-key", Constant(RandomNumberGenerator.GetHexString(64)), true));
        var first = Run(builder.AddResource(new MultiDcResource(name, command, folder, $"Gateways={gateways};Datacenter=dc1")), silos[0]);
        foreach (var silo in silos.Skip(1))
        {
            Run(builder.AddExecutable($"{name}-{silo.Datacenter}", command, folder), silo).WithParentRelationship(first.Resource);
        }

        return first;

        static Func<ParameterDefault?, string> Constant(string value) => _ => value;

        IResourceBuilder<T> Run<T>(IResourceBuilder<T> resource, Silo silo)
            where T : ExecutableResource => resource
                .WithArgs("run", "--web", $"127.0.0.1:{silo.WebPort}")
                .WithArgs(SettingsOf(silo, silos).SelectMany(static setting => new[] { "--set", setting }).ToArray())
                .WithEnvironment("MULTIDC_MultiDc__SiloKey", key)
                .WithHttpEndpoint(silo.WebPort, silo.WebPort, isProxied: false)
                .WithEndpoint("http", static endpoint => endpoint.TargetHost = "127.0.0.1")
                .WithUrlForEndpoint("http", static url => url.DisplayText = "Console")
                .WithHttpHealthCheck("/health/ready")
                .ExcludeFromManifest();
    }

    private static string[] SettingsOf(Silo silo, Silo[] all) =>
    [
        $"MultiDc:Datacenter={silo.Datacenter}", $"MultiDc:DataFolder={silo.Datacenter}", "MultiDc:Keyspaces:0:Name=default",
        "MultiDc:Keyspaces:0:ShardCount=8", $"Silo:SiloPort={silo.SiloPort}", $"Silo:GatewayPort={silo.GatewayPort}", "Web:ShowData=true",
        .. all.SelectMany(static (one, i) =>
            new[] { $"MultiDc:Datacenters:{i}:Name={one.Datacenter}", $"MultiDc:Datacenters:{i}:Gateways:0={one.Gateway}" }),
    ];

    // Orleans' connections name their addresses, so Aspire's proxy cannot stand between them.
    private static int[] FindFreePorts(int count)
    {
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        listeners.ForEach(static listener => listener.Start());
        int[] ports = [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        listeners.ForEach(static listener => listener.Dispose());
        return ports;
    }

    private sealed record Silo(string Datacenter, int SiloPort, int GatewayPort, int WebPort)
    {
        public string Gateway => $"127.0.0.1:{GatewayPort}";
    }
}
