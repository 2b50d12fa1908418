using System.ComponentModel;
using System.Diagnostics;
using MultiDc.CommandLine;
using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>A job on a system without Linux's list of processes. It knows only the command, and has no watchdog.</summary>
internal sealed class PortableJob(LockedCommand command, string token) : IJob
{
    private readonly Process process = Executable.Start(
        command.Words[0], command.Words,
        words => Process.Start(new ProcessStartInfo(words[0], words[1..]) { Environment = { [LockedCommand.TokenVariable] = token } })!);

    public void Pass(int signal)
    {
        // A terminal sends the signals of its keys to the command too. Many programs take a second one as an order to hurry.
        if (!OperatingSystem.IsWindows() && !(Signals.HasKey(signal) && Posix.IsInForeground()) && !process.HasExited)
        {
            Posix.Send(process.Id, signal);
        }
    }

    public int? WaitOrKill(CancellationToken lost)
    {
        process.WaitForExitAsync(lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        if (!lost.IsCancellationRequested)
        {
            return process.ExitCode;
        }

        try
        {
            process.Kill(entireProcessTree: true);
        }
        catch (Exception exception) when (exception is AggregateException or Win32Exception)
        {
            throw new CommandException(
                ExitCode.LockLost,
                $"the lock is lost, and process {process.Id} or a child of it cannot be killed: {exception.GetBaseException().Message}",
                exception);
        }

        process.WaitForExit();
        return null;
    }

    public void Dispose() => process.Dispose();
}
