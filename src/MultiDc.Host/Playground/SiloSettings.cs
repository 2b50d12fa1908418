using System.Text.Json.Nodes;
using MultiDc.Trials.Launching;
using static MultiDc.Host.Playground.PlaygroundPorts;

namespace MultiDc.Host.Playground;

/// <summary>The configuration of a playground's silo.</summary>
internal static class SiloSettings
{
    // Each datacenter leads two.
    private const int ShardCount = 6;

    public static readonly IReadOnlyList<string> Keyspaces = [Samples.Keyspace, PlaygroundLoad.Keyspace];

    /// <summary>Writes the configurations of all silos.</summary>
    public static void Write(SiloLauncher launcher, PlaygroundPorts ports) =>
        launcher.Configure(Keyspaces, ShardCount, (silo, settings) =>
        {
            var datacenter = Datacenters.ToList().IndexOf(silo.Datacenter);
            settings["Web"] = new JsonObject { ["Address"] = At(ports.WebOf(datacenter)).ToString(), ["ShowData"] = true };
            settings["ConsulApi"] = new JsonObject { ["Address"] = At(ports.ConsulOf(datacenter)).ToString() };

            // It logs as 'multidc run' does.
            settings.Remove("Logging");
        });
}
