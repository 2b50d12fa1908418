using System.Runtime.InteropServices;
using MultiDc.CommandLine;
using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>Runs the command of <c>multidc lock</c>. Signals cancel <see cref="Stop"/> until it starts, and then go to its job.</summary>
internal sealed class ChildProcess : IDisposable
{
    private readonly CancellationToken cancellationToken;
    private readonly CancellationTokenSource stop;
    private readonly PosixSignalRegistration[] registrations;
    private readonly Lock gate = new();
    private IJob? job;
    private bool isDisposed;

    /// <param name="cancellationToken">Kills the command.</param>
    public ChildProcess(CancellationToken cancellationToken)
    {
        this.cancellationToken = cancellationToken;
        stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (!OperatingSystem.IsWindows())
        {
            Posix.LetChildrenEndAtBrokenPipes();

            // The runtime's handler would end the process before ours runs. A real abort() still ends it.
            Posix.RemoveHandler(Signals.Abort);
        }

        registrations = [.. Signals.Passed.Select(signal => PosixSignalRegistration.Create(NameOf(signal), got => OnSignal(got, signal)))];
    }

    /// <summary>Cancelled if the command shall not start any more.</summary>
    public CancellationToken Stop => stop.Token;

    /// <summary>Starts the job, and returns the command's exit code. Null if the lock was lost first: then it was killed.</summary>
    /// <exception cref="OperationCanceledException">A signal came first.</exception>
    /// <exception cref="CommandException">The system cannot start or kill it.</exception>
    public Task<int?> RunAsync(Func<IJob> start, CancellationToken lost) =>
        Task.Factory.StartNew(() => Run(start, lost), Stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Dispose()
    {
        Array.ForEach(registrations, static one => one.Dispose());
        lock (gate)
        {
            isDisposed = true;
            stop.Dispose();
        }
    }

    // Windows takes no numbers.
    private static PosixSignal NameOf(int signal) => signal switch
    {
        Signals.HangUp => PosixSignal.SIGHUP,
        Signals.Interrupt => PosixSignal.SIGINT,
        Signals.Quit => PosixSignal.SIGQUIT,
        Signals.Terminate => PosixSignal.SIGTERM,
        _ => (PosixSignal)signal,
    };

    private int? Run(Func<IJob> start, CancellationToken lost)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, cancellationToken);
        IJob started;
        lock (gate)
        {
            Stop.ThrowIfCancellationRequested();
            if (lost.IsCancellationRequested)
            {
                return null;
            }

            job = started = start();
        }

        try
        {
            var exitCode = started.WaitOrKill(either.Token);
            cancellationToken.ThrowIfCancellationRequested();
            return exitCode;
        }
        finally
        {
            lock (gate)
            {
                job = null;
            }

            started.Dispose();
        }
    }

    private void OnSignal(PosixSignalContext context, int signal)
    {
        context.Cancel = true;
        lock (gate)
        {
            if (job is not null)
            {
                job.Pass(signal);
            }
            else if (!isDisposed)
            {
                _ = stop.CancelAsync();
            }
        }
    }
}
