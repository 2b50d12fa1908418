using MultiDc.Trials.Launching;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>
/// Silos on this machine whose datacenters come and go. They are changed only by commands that an operator would type. Each is a process of
/// its own, and ends with this one.
/// </summary>
/// <param name="folder">The folder for stores, configurations and logs.</param>
/// <param name="time">The clock.</param>
/// <param name="datacenters">The datacenter of each silo that may come.</param>
internal sealed class JourneySystem(string folder, TimeProvider time, IReadOnlyList<string> datacenters) : IDisposable
{
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(400);

    private readonly SiloLauncher launcher = new(folder, "journey", datacenters);

    /// <summary>Writes the configurations of all silos and clients.</summary>
    /// <param name="knownTo">The datacenters that a datacenter finds there.</param>
    public void Configure(Func<string, IEnumerable<string>> knownTo) => launcher.Configure(
        [DrillWorkload.Keyspace],
        JourneyPart.Shards,

        // All silos share this machine, and may have to wait for a processor.
        static (_, settings) => settings["Silo"]!["ProbeTimeout"] = "00:00:10",
        knownTo: knownTo);

    /// <summary>The configuration of clients in a datacenter. Commands use it too.</summary>
    public string ClientConfigurationOf(string datacenter) => launcher.ClientConfigurationOf(datacenter);

    /// <summary>A gateway of a datacenter, as an operator types it.</summary>
    public string GatewayOf(string datacenter) => launcher[datacenter].Gateway;

    /// <summary>Starts a silo. Its number counts from 1.</summary>
    public void Start(string datacenter, int number) => launcher[datacenter, number].Start();

    /// <summary>Stops a silo gracefully.</summary>
    public async Task StopAsync(string datacenter, int number)
    {
        using var silo = launcher[datacenter, number];
        await silo.StopAsync();
    }

    /// <summary>Runs a command of <c>multidc</c>, sent to a datacenter, until its output is as wanted.</summary>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="command">The command and its arguments.</param>
    /// <param name="isWanted">Looks at the exit code and at the output. Null: the command must succeed.</param>
    /// <param name="patience">The time limit.</param>
    /// <param name="stop">Cancels it.</param>
    /// <exception cref="DrillFailedException">The time is over.</exception>
    public async Task RepeatAsync(
        string datacenter, string command, Func<int, string, bool>? isWanted, TimeSpan patience, CancellationToken stop)
    {
        var startedAt = time.GetTimestamp();
        await using var repeated = new RepeatedCommand([.. command.Split(' '), "--config", ClientConfigurationOf(datacenter)]);
        while (true)
        {
            var (exitCode, said) = await repeated.RunAsync(stop);
            if (isWanted?.Invoke(exitCode, said) ?? exitCode == 0)
            {
                return;
            }

            if (launcher.Silos.FirstOrDefault(static silo => silo is { Id: not null, IsRunning: false }) is { } ended)
            {
                throw new DrillFailedException(ended.DescribeExit());
            }

            if (time.GetElapsedTime(startedAt) > patience)
            {
                throw new DrillFailedException(
                    $"'multidc {command}' still ends with {exitCode} after {patience.TotalMinutes:0} minutes: {said.Trim()}; "
                    + $"the logs are in {folder}");
            }

            await Task.Delay(RepeatPause, time, stop);
        }
    }

    public void Dispose() => launcher.Dispose();
}
