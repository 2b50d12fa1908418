using System.CommandLine;
using System.Net;
using MultiDc.Client.Hosting;
using MultiDc.CommandLine;
using MultiDc.Host.Running;

namespace MultiDc.Host.Playground;

/// <summary><c>multidc playground</c></summary>
internal static class PlaygroundCommand
{
    private const string Description = """
        Run three datacenters on this machine until Ctrl-C, with a console that can kill them.

        Each datacenter is a process. Only this machine can reach them. Their data is temporary, and is deleted at the end.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var usual = PlaygroundPorts.Usual;
        var port = new Option<int?>("--port")
        {
            Description = $"Use {PlaygroundPorts.Count} consecutive ports starting at this one, plus the next port for DNS. Default: ports "
                + $"from {usual.First} for the silos, {usual.Console} for the console, {usual.Consul} for the Consul API, and {usual.Dns} "
                + "for DNS.",
            HelpName = "first",
        };
        port.RequireRange(1, IPEndPoint.MaxPort - PlaygroundPorts.Count + 1);
        var command = new Command("playground", Description) { port };
        command.SetAction((parsed, stop) =>
            RunAsync(parsed.GetValue(port) is { } first ? PlaygroundPorts.From(first) : usual, surroundings, stop));
        return command;
    }

    private static async Task<int> RunAsync(PlaygroundPorts ports, Surroundings surroundings, CancellationToken stop)
    {
        foreach (var port in ports.All)
        {
            ListeningPorts.Require(PlaygroundPorts.At(port), $"--port, such as 'multidc playground --port {SuggestBeside(ports)}'");
        }

        using var announcement = ports.ConnectionString == LocalPlayground.Gateways ? Announce(surroundings.Error) : null;
        await surroundings.Out.WriteLineAsync("starting three datacenters");
        try
        {
            var greeting = new Greeting(ports, announcement is not null, OperatingSystem.IsWindows(), Environment.GetEnvironmentVariable);
            await new PlaygroundRun(ports, surroundings)
                .RunAsync((folder, hasDns) => surroundings.Out.WriteLine(greeting.Write(folder, hasDns)), stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await surroundings.Out.WriteLineAsync("the playground has ended, and its data is deleted");
        }

        return (int)ExitCode.Done;
    }

    private static int SuggestBeside(PlaygroundPorts ports) => ports.First is >= 30000 and < 32000 ? ports.First + 100 : 30100;

    private static IDisposable? Announce(TextWriter error)
    {
        try
        {
            return LocalPlayground.Lock(LocalPlayground.LockFile);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"multidc: programs without configuration will find only dc1: {exception.Message}");
            return null;
        }
    }
}
