using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;

namespace MultiDc.Host.Tests.Loading;

internal static class Exports
{
    /// <summary>Runs <c>multidc export</c> in this process, and requires that it succeeds.</summary>
    public static async Task RunAsync(IMultiDcClient client, Stream file, params string[] arguments)
    {
        using var messages = new StringWriter();
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = messages, OpenOut = () => file, Error = messages, ErrorIsTerminal = false,
            WorkingFolder = Path.GetTempPath(),
            Connect = (_, _, _) =>
                Task.FromResult(new ClientConnection(client, static () => ValueTask.CompletedTask) { Links = client.Links }),
        };
        string[] line = ["export", .. arguments, "--timeout", "120"];
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), line, surroundings, CancellationToken.None);
        Assert.True(exitCode == (int)ExitCode.Done, $"{(ExitCode)exitCode}: {messages}");
    }
}
