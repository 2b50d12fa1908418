using System.Security.Cryptography;
using System.Text.Json.Nodes;

namespace MultiDc.Trials.Launching;

/// <summary>A system on this machine, whose silos are child processes. It gives them ports, folders and configurations.</summary>
internal sealed class SiloLauncher : IDisposable
{
    private readonly string folder;
    private readonly string clusterId;
    private readonly string siloKey = Convert.ToHexString(RandomNumberGenerator.GetBytes(32));

    /// <param name="folder">Each silo gets a folder in it.</param>
    /// <param name="clusterId">The name of the system.</param>
    /// <param name="datacenters">The datacenter of each silo. A name that comes twice has two silos.</param>
    /// <param name="firstPort">All gateway ports follow from it, and then all silo ports. Null: any free ports.</param>
    public SiloLauncher(string folder, string clusterId, IReadOnlyList<string> datacenters, int? firstPort = null)
    {
        this.folder = folder;
        this.clusterId = clusterId;
        var count = datacenters.Count;
        var ports = firstPort is { } first ? Enumerable.Range(first, 2 * count).ToArray() : LoopbackPorts.Find(2 * count);
        Silos = [.. datacenters.Select((name, i) =>
            new SiloProcess(name, datacenters.Take(i + 1).Count(other => other == name), folder, ports[i], ports[count + i]))];
    }

    public IReadOnlyList<SiloProcess> Silos { get; }

    public SiloProcess this[string datacenter, int number = 1] =>
        Silos.Single(silo => silo.Datacenter == datacenter && silo.Number == number);

    /// <summary>The configuration of clients and commands in a datacenter.</summary>
    public string ClientConfigurationOf(string datacenter) => Path.Combine(folder, datacenter, "client.json");

    /// <summary>Writes the configurations of all silos and clients. It uses only settings that every release has.</summary>
    /// <param name="keyspaces">The keyspaces with which the system is founded.</param>
    /// <param name="shards">The number of shards of each.</param>
    /// <param name="adjust">Changes a silo's configuration. It has the sections MultiDc, Silo and Logging.</param>
    /// <param name="adjustClient">Changes the configuration of clients. It has the section MultiDc.</param>
    /// <param name="knownTo">The datacenters that a datacenter finds in its configuration. Null: all.</param>
    public void Configure(
        IReadOnlyList<string> keyspaces,
        int shards,
        Action<SiloProcess, JsonObject>? adjust = null,
        Action<JsonObject>? adjustClient = null,
        Func<string, IEnumerable<string>>? knownTo = null)
    {
        foreach (var silo in Silos)
        {
            var known = knownTo?.Invoke(silo.Datacenter) ?? Silos.Select(static other => other.Datacenter).Distinct();
            var ofClients = DescribeClient(silo.Datacenter, known);
            var ofSilo = DescribeSilo(silo, ofClients["MultiDc"]!.DeepClone(), keyspaces, shards);
            adjust?.Invoke(silo, ofSilo);
            adjustClient?.Invoke(ofClients);
            PrivateFolder.Create(silo.Folder);
            File.WriteAllText(silo.ConfigurationFile, ofSilo.ToString());
            File.WriteAllText(ClientConfigurationOf(silo.Datacenter), ofClients.ToString());
        }
    }

    /// <summary>Kills all silos. Their files stay, and they can start again.</summary>
    public void Dispose()
    {
        foreach (var silo in Silos)
        {
            silo.Dispose();
        }
    }

    private JsonObject DescribeClient(string datacenter, IEnumerable<string> known) => new()
    {
        ["MultiDc"] = new JsonObject
        {
            ["ClusterId"] = clusterId,
            ["Datacenter"] = datacenter,
            ["Datacenters"] = new JsonArray([.. known.Select(name => new JsonObject
            {
                ["Name"] = name,
                ["Gateways"] = new JsonArray(
                    [.. Silos.Where(silo => silo.Datacenter == name).Select(static silo => JsonValue.Create(silo.Gateway))]),
            })]),
        },
    };

    private JsonObject DescribeSilo(SiloProcess silo, JsonNode system, IReadOnlyList<string> keyspaces, int shards)
    {
        system["SiloKey"] = siloKey;
        system["DataFolder"] = silo.DataFolder;
        system["Keyspaces"] = new JsonArray([.. keyspaces.Select(name => new JsonObject { ["Name"] = name, ["ShardCount"] = shards })]);
        var own = new JsonObject
        {
            ["Name"] = $"{silo.Datacenter}/silo-{silo.Number}", ["GatewayPort"] = silo.GatewayPort, ["SiloPort"] = silo.SiloPort,
        };
        if (silo.Number > 1)
        {
            // The first silo keeps the cluster's membership table, so it must not stop before the others.
            own["PrimarySiloPort"] = this[silo.Datacenter].SiloPort;
        }

        return new()
        {
            ["MultiDc"] = system,
            ["Silo"] = own,
            ["Logging"] = new JsonObject { ["LogLevel"] = new JsonObject { ["Default"] = "Error", ["MultiDc"] = "Information" } },
        };
    }
}
