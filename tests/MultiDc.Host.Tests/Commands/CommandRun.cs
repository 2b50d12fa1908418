using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.CommandLine.Loading;
using MultiDc.Routing;
using MultiDc.Routing.Links;

namespace MultiDc.Host.Tests.Commands;

/// <summary>Runs command lines through the real command tree, with a client that the test made.</summary>
internal sealed class CommandRun(FakeClient client)
{
    public FakeClient Client => client;

    /// <summary>What the last command would have connected to; null when it did not get so far.</summary>
    public MultiDcTopologyOptions? Topology { get; private set; }

    /// <summary>The client's connections, for commands that do more than a client can.</summary>
    public IDatacenterLinks? Links { get; init; }

    /// <summary>The client that commands get instead of the fake one.</summary>
    public MultiDc.Client.IMultiDcClient? OtherClient { get; set; }

    public Exception? ConnectFailure { get; set; }

    /// <summary>The environment that the commands see.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public string Input { get; set; } = "";

    /// <summary>Whether <see cref="Input"/> can be read only once.</summary>
    public bool InputIsPipe { get; set; }

    /// <summary>Standard input itself, instead of <see cref="Input"/>.</summary>
    public Stream? InputStream { get; set; }

    public bool ErrorIsTerminal { get; set; }

    /// <summary>What the last command wrote to standard output as bytes.</summary>
    public byte[] RawOut { get; private set; } = [];

    public TimeProvider Time { get; set; } = TimeProvider.System;

    public async Task<(int ExitCode, string Out, string Error)> RunAsync(CancellationToken cancellationToken, params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        using var raw = new MemoryStream();
        using var text = new MemoryStream(System.Text.Encoding.UTF8.GetBytes(Input));
        var input = InputStream ?? (InputIsPipe ? new PeekableStream(text) : text);
        var surroundings = new Surroundings
        {
            In = input,
            Out = TextWriter.Synchronized(output),
            OpenOut = () => raw,
            Error = TextWriter.Synchronized(error),
            ErrorIsTerminal = ErrorIsTerminal,
            Time = Time,
            Variable = Variables.GetValueOrDefault,
            WorkingFolder = Path.GetTempPath(),
            Connect = (topology, _, _) =>
            {
                Topology = topology;
                return ConnectFailure is null
                    ? Task.FromResult(new ClientConnection(OtherClient ?? client, static () => ValueTask.CompletedTask) { Links = Links })
                    : Task.FromException<ClientConnection>(ConnectFailure);
            },
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings, cancellationToken);
        RawOut = raw.ToArray();
        return (exitCode, output.ToString(), error.ToString());
    }

    public Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] arguments) => RunAsync(CancellationToken.None, arguments);
}
