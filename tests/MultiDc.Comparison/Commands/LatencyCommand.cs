using System.CommandLine;
using System.Net;
using System.Text.Json;
using MultiDc.CommandLine;
using MultiDc.Comparison.Latency;

namespace MultiDc.Comparison.Commands;

/// <summary><c>latency generate</c> and <c>latency table</c>: the parts of infra/bench/latency.sh.</summary>
internal static class LatencyCommand
{
    public static Command Create() =>
        new("latency", "Each datacenter's latency at a low rate. infra/bench/latency.sh runs it.") { CreateGenerator(), CreateTable() };

    private static Command CreateGenerator()
    {
        var datacenter = new Option<string>("--datacenter") { Description = "Where this process runs.", Required = true };
        var address = new Option<string>("--address") { Description = "This datacenter's IP address on the WAN.", Required = true };
        var multidc = new Option<string>("--multidc") { Description = "MultiDc's connection string.", Required = true };
        var etcd = new Option<string>("--etcd") { Description = "The URL of etcd's leader.", Required = true };
        var command = new Command("generate", "Reads one order from each line of input, and prints one line of results. Both are JSON.")
        {
            datacenter, address, multidc, etcd,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var here = parsed.GetRequiredValue(datacenter);
            var time = TimeProvider.System;
            await using var operations = new LatencyOperations(
                here, IPAddress.Parse(parsed.GetRequiredValue(address)), parsed.GetRequiredValue(multidc),
                new(parsed.GetRequiredValue(etcd)), time);
            var loads = new Dictionary<Load, PacedLoad>();
            using var input = new StreamReader(Console.OpenStandardInput());
            while (await input.ReadLineAsync(stop) is { } line)
            {
                var order = JsonSerializer.Deserialize<Order>(line, JsonSerializerOptions.Web)!;
                foreach (var load in order.Loads.Where(load => !loads.ContainsKey(load)))
                {
                    var operation = await operations.PrepareAsync(load.System, load.Keyspace, load.Workload, stop);
                    loads.Add(load, new(here, load.System, load.Workload, operation, time, parsed.InvocationConfiguration.Error));
                }

                var turns = await Task.WhenAll(order.Loads.Select(load => loads[load].RunAsync(order.Rate, order.Seconds, stop)));
                await parsed.InvocationConfiguration.Output.WriteLineAsync(JsonSerializer.Serialize(turns, JsonSerializerOptions.Web));
            }
        });
        return command;
    }

    private static Command CreateTable()
    {
        var file = new Argument<FileInfo>("FILE") { Description = "The lines that the load generators printed." };
        file.AcceptExistingOnly();
        var command = new Command("table", "Prints percentiles and ratios. Exits with code 5 if an operation failed.") { file };
        command.SetAction(parsed =>
        {
            var turns = File.ReadLines(parsed.GetRequiredValue(file).FullName)
                .SelectMany(static line => JsonSerializer.Deserialize<LatencyTurn[]>(line, JsonSerializerOptions.Web)!).ToArray();
            LatencyTable.Write(parsed.InvocationConfiguration.Output, turns);
            return (int)(turns.Any(static turn => turn.Failures > 0) ? ExitCode.Unavailable : ExitCode.Done);
        });
        return command;
    }

    /// <summary>Loads that run at the same time, each at this rate.</summary>
    private sealed record Order(int Rate, int Seconds, Load[] Loads);

    private sealed record Load(string System, string Keyspace, string Workload);
}
