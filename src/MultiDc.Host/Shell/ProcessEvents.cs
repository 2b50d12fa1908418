using System.Runtime.InteropServices;
using MultiDc.Host.Locking;

namespace MultiDc.Host.Shell;

/// <summary>Reasons to end a command that .NET does not act on by itself.</summary>
internal static class ProcessEvents
{
    /// <summary>Until the result is disposed of, SIGHUP is SIGTERM. Under nohup the signal stays ignored.</summary>
    public static IDisposable? TreatHangUpAsTermination() => OperatingSystem.IsWindows() ? null
        : PosixSignalRegistration.Create(PosixSignal.SIGHUP, static signal =>
        {
            signal.Cancel = true;
            Posix.Send(Environment.ProcessId, Signals.Terminate);
        });

    /// <summary>Cancelled when the reader of standard output has gone, as <c>head</c> does. .NET would go on writing to nobody.</summary>
    public static CancellationToken WatchReader()
    {
        if (OperatingSystem.IsWindows() || !Console.IsOutputRedirected)
        {
            return CancellationToken.None;
        }

        var gone = new CancellationTokenSource();
        new Thread(Watch) { IsBackground = true, Name = "reader of output" }.Start();
        return gone.Token;

        void Watch()
        {
            if (Posix.WaitUntilOutputIsUnread())
            {
                gone.Cancel();
            }
        }
    }
}
