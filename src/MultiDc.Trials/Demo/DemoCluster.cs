using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using MultiDc.Access;
using MultiDc.CommandLine.Certificates;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;

namespace MultiDc.Trials.Demo;

/// <summary>Three datacenters on this machine. Each is a process of its own, with its own Orleans cluster and its own store.</summary>
internal sealed class DemoCluster : IDisposable
{
    public const string ClusterId = "multidc-demo";
    public const string Keyspace = "demo";

    /// <summary>The keyspace of registers.</summary>
    public const string Registers = "flags";

    /// <summary>The user of all clients, if silos check rights.</summary>
    public const string User = "demo";

    /// <summary>The user who may do everything.</summary>
    public const string Administrator = "admin";

    private static readonly string[] Names = ["dc1", "dc2", "dc3"];
    private static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(30);

    private readonly Dictionary<string, string> gateways;
    private readonly string? caFile;
    private readonly Dictionary<string, string> clientFiles = [];
    private readonly CertificateFolder? certificates;
    private readonly string siloKey = Convert.ToHexString(RandomNumberGenerator.GetBytes(32));

    public DemoCluster(DemoOptions options)
    {
        var ports = FreePorts(2 * Names.Length);
        gateways = Names.Select((name, i) => (name, port: ports[i])).ToDictionary(static x => x.name, static x => $"127.0.0.1:{x.port}");
        if (options.Secure)
        {
            certificates = new(Path.Combine(options.Folder, "certs"), TimeProvider.System);
            caFile = certificates.CreateAuthority()[0].Path;
            clientFiles[User] = certificates.IssueForClient(User, CertificateLifetime).Path;
            clientFiles[Administrator] = certificates.IssueForClient(Administrator, CertificateLifetime).Path;
        }

        Datacenters = [.. Names.Select((name, i) => Prepare(options, name, gatewayPort: ports[i], siloPort: ports[Names.Length + i]))];
    }

    public IReadOnlyList<SiloProcess> Datacenters { get; }

    /// <summary>The gateway of every datacenter.</summary>
    public IReadOnlyDictionary<string, string> Gateways => gateways;

    /// <summary>Sets the certificates of a user's client, if the demo uses them.</summary>
    public void ConfigureClient(TlsSettings tls, string user)
    {
        if (caFile is not null)
        {
            (tls.CaFile, tls.CertificateFile) = (caFile, clientFiles[user]);
        }
    }

    public void Dispose()
    {
        foreach (var datacenter in Datacenters)
        {
            datacenter.Dispose();
        }
    }

    private SiloProcess Prepare(DemoOptions options, string name, int gatewayPort, int siloPort)
    {
        var folder = Path.Combine(options.Folder, name);
        Directory.CreateDirectory(folder);
        var configuration = new JsonObject
        {
            ["MultiDc"] = new JsonObject
            {
                ["ClusterId"] = ClusterId,
                ["SiloKey"] = siloKey,
                ["Datacenter"] = name,
                [nameof(MultiDcOptions.Datacenters)] = new JsonArray([.. Names.Select(n => new JsonObject { ["Name"] = n, [nameof(MultiDc.Routing.DatacenterOptions.Gateways)] = new JsonArray(gateways[n]) })]),
                ["DataFolder"] = Path.Combine(folder, "store"),
                ["Keyspaces"] = new JsonArray(new JsonObject { ["Name"] = Keyspace, ["ShardCount"] = options.Shards }),
                ["UnsafeReadsWithoutReadIndex"] = options.Break == DemoCommand.BreakReads,
            },
            ["Silo"] = new JsonObject { ["Name"] = $"{name}/silo-1", ["SiloPort"] = siloPort, ["GatewayPort"] = gatewayPort },
            ["Logging"] = new JsonObject
            {
                ["LogLevel"] = new JsonObject { ["Default"] = "Error", ["MultiDc"] = "Information" },
            },
        };
        if (certificates is not null)
        {
            configuration["MultiDc"]!["Tls"] = new JsonObject
            {
                [nameof(TlsSettings.CaFile)] = caFile,
                [nameof(TlsSettings.CertificateFile)] = certificates.IssueForSilos(name, CertificateLifetime).Path,
            };
            configuration["MultiDc"]![nameof(MultiDcOptions.Access)] = new JsonObject
            {
                [nameof(AccessOptions.Mode)] = nameof(AccessMode.Enforce),
                [nameof(AccessOptions.Administrators)] = new JsonArray(Administrator),
            };
        }

        var file = Path.Combine(folder, "appsettings.json");
        File.WriteAllText(file, configuration.ToJsonString(new JsonSerializerOptions { WriteIndented = true }));
        return new(name, file, Path.Combine(folder, "silo.log"));
    }

    private static int[] FreePorts(int count)
    {
        // Keep all ports open until the last one is found, so that none is found twice.
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToArray();
        foreach (var listener in listeners)
        {
            listener.Start();
        }

        var ports = listeners.Select(static l => ((IPEndPoint)l.LocalEndpoint).Port).ToArray();
        foreach (var listener in listeners)
        {
            listener.Dispose();
        }

        return ports;
    }
}
