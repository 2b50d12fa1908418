using System.Text.Json.Nodes;
using static MultiDc.Host.Playground.PlaygroundPorts;

namespace MultiDc.Host.Playground;

/// <summary>The configuration of a playground's silo.</summary>
internal static class SiloSettings
{
    // Each datacenter leads two.
    private const int ShardCount = 6;

    public static readonly IReadOnlyList<string> Keyspaces = [Samples.Keyspace, PlaygroundLoad.Keyspace];

    public static JsonObject Of(int datacenter, PlaygroundPorts ports, string dataFolder, string siloKey) => new()
    {
        ["MultiDc"] = new JsonObject
        {
            ["ClusterId"] = "playground",
            ["SiloKey"] = siloKey,
            ["Datacenter"] = Datacenters[datacenter],
            ["Datacenters"] = new JsonArray([.. Datacenters.Select((name, i) => new JsonObject
            {
                ["Name"] = name,
                ["Gateways"] = new JsonArray(At(ports.GatewayOf(i)).ToString()),
            })]),
            ["DataFolder"] = dataFolder,
            ["Keyspaces"] = new JsonArray(
                [.. Keyspaces.Select(static name => new JsonObject { ["Name"] = name, ["ShardCount"] = ShardCount })]),
        },
        ["Silo"] = new JsonObject { ["SiloPort"] = ports.SiloOf(datacenter), ["GatewayPort"] = ports.GatewayOf(datacenter) },
        ["Web"] = new JsonObject { ["Address"] = At(ports.WebOf(datacenter)).ToString(), ["ShowData"] = true },
        ["ConsulApi"] = new JsonObject { ["Address"] = At(ports.ConsulOf(datacenter)).ToString() },
    };
}
