using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>
/// The command of <c>multidc lock</c>. It has our standard streams. Signals cancel <see cref="Stop"/> until it starts, and then go to it
/// and its descendants. This process must hold the lock until all of these have ended.
/// </summary>
internal sealed class ChildProcess : IDisposable
{
    private static readonly PosixSignal[] Signals = [PosixSignal.SIGHUP, PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGTERM];

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(100);

    private readonly Descendants signalled = new();
    private readonly Surroundings surroundings;
    private readonly CancellationToken cancellationToken;
    private readonly CancellationTokenSource stop;
    private readonly PosixSignalRegistration[] registrations;
    private readonly Lock gate = new();
    private Process? process;
    private bool isDisposed;

    /// <param name="surroundings">This process.</param>
    /// <param name="cancellationToken">Kills the command.</param>
    public ChildProcess(Surroundings surroundings, CancellationToken cancellationToken)
    {
        (this.surroundings, this.cancellationToken) = (surroundings, cancellationToken);
        stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        registrations = [.. Signals.Select(signal => PosixSignalRegistration.Create(signal, OnSignal))];
    }

    /// <summary>Cancelled if the command shall not start any more.</summary>
    public CancellationToken Stop => stop.Token;

    /// <summary>Finds a program as a shell does. .NET would look beside multidc and in the working folder first.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public static string Find(string program, Surroundings surroundings)
    {
        if (OperatingSystem.IsWindows())
        {
            return program;
        }

        const UnixFileMode executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        string[] folders = program.Contains('/') ? [""] : (surroundings.Variable("PATH") ?? "/usr/bin:/bin").Split(':');
        foreach (var path in folders.Select(folder => Path.Combine(surroundings.WorkingFolder, folder, program)))
        {
            if (File.Exists(path) && (File.GetUnixFileMode(path) & executable) != 0)
            {
                return path;
            }
        }

        var hint = program.Contains(' ') ? ". For a line of the shell, write: -- sh -c LINE" : "";
        throw new CommandException(ExitCode.ProgramNotStarted, $"there is no executable program {Shown.Quoted(program)}{hint}");
    }

    /// <exception cref="OperationCanceledException">A signal came first.</exception>
    /// <exception cref="CommandException">The system cannot start it.</exception>
    public void Start(string program, IEnumerable<string> arguments, (string Name, string Value) variable)
    {
        if (!OperatingSystem.IsWindows())
        {
            Posix.LetChildrenEndAtBrokenPipes();
        }

        var start = new ProcessStartInfo(program, arguments) { WorkingDirectory = surroundings.WorkingFolder };
        start.Environment[variable.Name] = variable.Value;
        lock (gate)
        {
            Stop.ThrowIfCancellationRequested();
            try
            {
                process = Process.Start(start);
            }
            catch (Win32Exception exception)
            {
                var reason = Marshal.GetPInvokeErrorMessage(exception.NativeErrorCode);
                throw new CommandException(ExitCode.ProgramNotStarted, $"{Shown.Quoted(program)} cannot be started: {reason}", exception);
            }
        }
    }

    /// <summary>Waits for the command's end, and returns its exit code. Null if the lock was lost first: then it was killed.</summary>
    public async Task<int?> WaitOrKillAsync(CancellationToken lost)
    {
        var running = process ?? throw new InvalidOperationException("the command was not started");
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, cancellationToken);
        await running.WaitForExitAsync(either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!either.IsCancellationRequested)
        {
            lock (gate)
            {
                signalled.Refresh(null);
                if (signalled.IsEmpty)
                {
                    return running.ExitCode;
                }
            }

            await Task.Delay(PollPeriod, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lock (gate)
        {
            signalled.Refresh(null);
            signalled.Kill();
        }

        try
        {
            running.Kill(entireProcessTree: true);
        }
        catch (Exception exception) when (exception is AggregateException or Win32Exception)
        {
            throw new CommandException(
                ExitCode.LockLost,
                $"the lock is lost, and process {running.Id} or a child of it cannot be killed: {exception.GetBaseException().Message}",
                exception);
        }

        await running.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return null;
    }

    public void Dispose()
    {
        Array.ForEach(registrations, static one => one.Dispose());
        lock (gate)
        {
            isDisposed = true;
            process?.Dispose();
            stop.Dispose();
        }
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;

        // A terminal sends the signals of its keys to the command too. Many programs take a second one as an order to hurry.
        var hasGotIt = surroundings.ErrorIsTerminal && context.Signal is PosixSignal.SIGINT or PosixSignal.SIGQUIT;
        lock (gate)
        {
            if (isDisposed)
            {
                return;
            }

            if (process is null)
            {
                _ = stop.CancelAsync();
                return;
            }

            signalled.Refresh(process.HasExited ? null : process.Id);
            if (!OperatingSystem.IsWindows() && !hasGotIt)
            {
                if (!process.HasExited)
                {
                    Posix.Send(process.Id, context.Signal);
                }

                signalled.Send(context.Signal);
            }
        }
    }
}
