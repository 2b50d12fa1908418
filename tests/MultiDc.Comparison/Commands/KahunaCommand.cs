using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Comparison.Kahuna;
using MultiDc.Comparison.Servers.Commands;

namespace MultiDc.Comparison.Commands;

/// <summary><c>kahuna WORKLOAD --endpoint ADDRESS:PORT</c>: what <c>multidc bench</c> does, to Kahuna.</summary>
internal static class KahunaCommand
{
    public static Command Create()
    {
        var endpoint = EndPointOption.One("--endpoint", "Where the leading node serves gRPC without TLS.");
        var serverPid = new Option<int[]>("--server-pid")
        {
            Description = "The process of a node on this machine, to learn what it uses; repeat it for all nodes.",
            HelpName = "id",
        };
        var connections = new Option<int>("--connections")
        {
            Description = "Connections that all clients share.",
            HelpName = "count",
            DefaultValueFactory = static _ => 3,
        };
        connections.RequireRange(1, 1000);
        return SystemCommand.Create(
            "kahuna",
            [endpoint, serverPid, connections],
            scans: false,
            (parsed, timeout, _) => Task.FromResult(new KahunaTarget(
                parsed.GetRequiredValue(endpoint), parsed.GetValue(connections), parsed.GetValue(serverPid) ?? [], timeout)),
            static exception => exception is IOException);
    }
}
