using System.CommandLine;
using MultiDc.Client;
using MultiDc.CommandLine.Connecting;
using MultiDc.CommandLine.Output;
using MultiDc.Routing.Links;

namespace MultiDc.CommandLine.Commands;

/// <summary>What a command that talks to a running MultiDc works with.</summary>
/// <param name="Client">Connected.</param>
/// <param name="Results">Where results go.</param>
/// <param name="Remaining">What is left of the time-out after connecting, but always enough for an answer.</param>
/// <param name="Timeout">The whole time-out.</param>
/// <param name="Links">The client's ways to the datacenters, if it has some.</param>
internal sealed record ClientWork(IMultiDcClient Client, IResultWriter Results, TimeSpan Remaining, TimeSpan Timeout, IDatacenterLinks? Links)
{
    /// <summary>The client for a session. Null: the client without a session.</summary>
    public IMultiDcClient ClientIn(ReadSession? session) => session is null ? Client : Client.InSession(session);
}

/// <summary>Helps to write commands that first connect to a running system.</summary>
internal static class ClientCommand
{
    // On a busy machine, connecting may take nearly all of the time. To give up then, before anything was asked, would help nobody.
    private static readonly TimeSpan LeastRemaining = TimeSpan.FromSeconds(3);

    public static Option<string> KeyspaceOption() => new("--keyspace", "-k")
    {
        Description = "The keyspace.",
        HelpName = "name",
        DefaultValueFactory = static _ => "default",
    };

    public static Argument<string> KeyArgument() => new("KEY") { Description = $"The key: 1 to {KeyLimits.MaxKeyBytes} bytes of UTF-8." };

    /// <summary>Adds the options of a connection, and an action that connects, works and disconnects.</summary>
    /// <param name="command">The command.</param>
    /// <param name="surroundings">The process.</param>
    /// <param name="prepare">
    /// Runs before the connection is made, so that what is wrong locally is told at once; what it returns does the work. Null: nothing
    /// is left to do.
    /// </param>
    public static Command Connected(
        this Command command, Surroundings surroundings, Func<ParseResult, Func<ClientWork, CancellationToken, Task<ExitCode>>?> prepare) =>
        command.Connected(surroundings, new(surroundings), prepare);

    /// <summary>Adds options of a connection that the command has created, and an action that connects, works and disconnects.</summary>
    public static Command Connected(
        this Command command, Surroundings surroundings, ConnectOptions options,
        Func<ParseResult, Func<ClientWork, CancellationToken, Task<ExitCode>>?> prepare)
    {
        options.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            // "prepare" may read from a pipe that stays empty. Ctrl-C must end that too.
            var preparing = Task.Run(() => prepare(parsed), CancellationToken.None);
            if (await preparing.WaitAsync(cancellationToken).ConfigureAwait(false) is not { } work)
            {
                return (int)ExitCode.Done;
            }

            // The time-out begins here, because the program at the other end of the pipe may take longer.
            var startedAt = surroundings.Time.GetTimestamp();
            var timeout = options.TimeoutOf(parsed);
            var topology = options.TopologyOf(parsed);
            IResultWriter results = options.IsJson(parsed)
                ? new JsonResultWriter(surroundings.Out)
                : new PlainResultWriter(surroundings.Out, surroundings.Error, parsed.GetValue<bool>("--verbose"), surroundings.OutWidth);
            var request = new ConnectRequest(timeout, parsed.GetValue<bool>("--verbose"), notice =>
            {
                if (surroundings.ErrorIsTerminal)
                {
                    surroundings.Error.WriteLine(notice);
                }
            })
            { IsNameGuessed = options.NamesNoDatacenter(parsed) };
            await using var connection = await surroundings.Connect(topology, request, cancellationToken).ConfigureAwait(false);
            var left = timeout - surroundings.Time.GetElapsedTime(startedAt);
            var least = timeout < LeastRemaining ? timeout : LeastRemaining;
            var connected = new ClientWork(connection.Client, results, left > least ? left : least, timeout, connection.Links);
            return (int)await work(connected, cancellationToken).ConfigureAwait(false);
        });
        return command;
    }
}
