using System.CommandLine;
using MultiDc.Simulation.Backups;

namespace MultiDc.Simulation.Trips;

/// <summary>Prints how many round trips between datacenters each operation of an application takes, without faults.</summary>
internal static class TripsCommand
{
    /// <summary>One way. The delays within a cluster and within a grain add up to less than this, so rounding removes them.</summary>
    public static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(30);

    public static Command Create() => new("trips", "Counts the round trips of an application's operations.")
    {
        Create("grains", static output => new GrainTrips(output).Start()),
        Create("streams", static output => new StreamTrips(output).Start()),
        Create("store", StoreTrips.Start),
    };

    public static void Print(TextWriter output, string operation, TimeSpan took) =>
        output.WriteLine($"{operation}: {Math.Round(took / (2 * Latency))}");

    private static Command Create(string name, Func<TextWriter, Measurement> start)
    {
        var command = new Command(name);
        command.SetAction(parsed => Run(start, parsed.InvocationConfiguration.Output));
        return command;
    }

    private static int Run(Func<TextWriter, Measurement> start, TextWriter output)
    {
        PooledWorld? world = null;
        OneThreadPool.Run(() =>
        {
            var measurement = start(output);
            world = measurement.World;
            world.Events.After(Patience, () => world.Report("Progress", "an operation has not ended"));
            return world.RunAsync(measurement.Work);
        });
        if (world!.Violation is { } violation)
        {
            output.WriteLine(violation.Message);
            return SimulationCommand.FoundViolations;
        }

        return SimulationCommand.Clean;
    }
}

internal sealed record Measurement(PooledWorld World, Task Work);
