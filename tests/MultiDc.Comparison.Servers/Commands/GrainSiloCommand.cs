using System.CommandLine;
using Microsoft.Extensions.Hosting;
using MultiDc.Comparison.Servers.Grain;

namespace MultiDc.Comparison.Servers.Commands;

/// <summary><c>grain-silo</c>: one silo of the cluster whose grains keep their state in PostgreSQL, Redis or MultiDc.</summary>
internal static class GrainSiloCommand
{
    public static Command Create()
    {
        var silo = EndPointOption.One("--silo", "Where other silos reach this one.");
        var gatewayPort = PortOption.Create("--gateway-port", "Where clients reach this one, at the same address.");
        var primary = EndPointOption.One("--primary", "Where the first silo is; it keeps the cluster's memberships.");
        var store = new Option<Store>("--store") { Description = "Whose provider of grain storage is used. Default: Postgres." };
        var connection = new Option<string>("--connection", "--postgres")
        {
            Description = "The store's connection string. PostgreSQL's database must have Orleans' tables.",
            HelpName = "text",
            Required = true,
        };
        var command = new Command("grain-silo", "A silo with a grain for each key.") { silo, gatewayPort, primary, store, connection };
        command.SetAction(async (parsed, stop) =>
        {
            using var host = GrainSilo.Build(
                parsed.GetRequiredValue(silo), parsed.GetValue(gatewayPort), parsed.GetRequiredValue(primary),
                parsed.GetRequiredValue(connection), parsed.GetValue(store));
            await host.StartAsync(stop);
            await parsed.InvocationConfiguration.Output.WriteLineAsync("serves");
            await host.WaitForShutdownAsync(stop);
            return 0;
        });
        return command;
    }
}
