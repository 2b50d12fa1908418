using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Connecting;
using MultiDc.Routing;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>
/// A command of <c>multidc</c> that runs in this process, and connects only once. A process for each attempt would take the processors from
/// the silos that it waits for.
/// </summary>
internal sealed class RepeatedCommand(string[] arguments) : IAsyncDisposable
{
    private ClientConnection? connection;

    /// <summary>Runs it once more.</summary>
    public async Task<(int ExitCode, string Said)> RunAsync(CancellationToken stop)
    {
        using var said = new StringWriter();
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = said, Error = said, ErrorIsTerminal = false, WorkingFolder = ".", Connect = ConnectAsync,
        };
        var root = new RootCommand
        {
            new Option<bool>("--verbose") { Recursive = true },
            PutCommand.Create(surroundings),
            BalanceCommand.Create(surroundings),
            DatacenterCommand.Create(surroundings),
            KeyspaceCommand.Create(surroundings),
        };
        try
        {
            var exitCode = await root.Parse(arguments).InvokeAsync(
                new() { Output = said, Error = said, EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, stop);
            return (exitCode, said.ToString());
        }
        catch (CommandException exception)
        {
            return ((int)exception.ExitCode, exception.Message);
        }
        catch (Exception exception)
        {
            stop.ThrowIfCancellationRequested();
            return ((int)ExitCode.InternalError, exception.ToString());
        }
    }

    public ValueTask DisposeAsync() => connection?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<ClientConnection> ConnectAsync(MultiDcTopologyOptions topology, ConnectRequest request, CancellationToken stop)
    {
        connection ??= await ClientConnector.ConnectAsync(topology, request, stop);
        return new(connection.Client, static () => ValueTask.CompletedTask) { Links = connection.Links };
    }
}
