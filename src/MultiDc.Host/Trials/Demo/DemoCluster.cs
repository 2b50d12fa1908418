using System.Text.Json.Nodes;
using MultiDc.Access;
using MultiDc.CommandLine.Certificates;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;
using MultiDc.Trials.Launching;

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

    private static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(30);

    private readonly SiloLauncher launcher;
    private readonly string? caFile;
    private readonly Dictionary<string, string> clientFiles = [];
    private readonly CertificateFolder? certificates;

    public DemoCluster(DemoOptions options)
    {
        launcher = new(options.Folder, ClusterId, ["dc1", "dc2", "dc3"]);
        Gateways = launcher.Silos.ToDictionary(static silo => silo.Datacenter, static silo => silo.Gateway);
        if (options.Secure)
        {
            certificates = new(Path.Combine(options.Folder, "certs"), TimeProvider.System);
            caFile = certificates.CreateAuthority()[0].Path;
            clientFiles[User] = certificates.IssueForClient(User, CertificateLifetime).Path;
            clientFiles[Administrator] = certificates.IssueForClient(Administrator, CertificateLifetime).Path;
        }

        launcher.Configure([Keyspace], options.Shards, (silo, settings) => Adjust(settings, silo.Datacenter, options));
    }

    public IReadOnlyList<SiloProcess> Datacenters => launcher.Silos;

    /// <summary>The gateway of every datacenter.</summary>
    public IReadOnlyDictionary<string, string> Gateways { get; }

    /// <summary>Sets the certificates of a user's client, if the demo uses them.</summary>
    public void ConfigureClient(TlsSettings tls, string user)
    {
        if (caFile is not null)
        {
            (tls.CaFile, tls.CertificateFile) = (caFile, clientFiles[user]);
        }
    }

    public void Dispose() => launcher.Dispose();

    private void Adjust(JsonNode settings, string datacenter, DemoOptions options)
    {
        settings["Silo"]!["UnsafeReadsWithoutReadIndex"] = options.Break == DemoCommand.BreakReads;
        var system = settings["MultiDc"]!;
        if (certificates is not null)
        {
            system["Tls"] = new JsonObject
            {
                [nameof(TlsSettings.CaFile)] = caFile,
                [nameof(TlsSettings.CertificateFile)] = certificates.IssueForSilos(datacenter, CertificateLifetime).Path,
            };
            system[nameof(MultiDcOptions.Access)] = new JsonObject
            {
                [nameof(AccessOptions.Mode)] = nameof(AccessMode.Enforce),
                [nameof(AccessOptions.Administrators)] = new JsonArray(Administrator),
            };
        }
    }
}
