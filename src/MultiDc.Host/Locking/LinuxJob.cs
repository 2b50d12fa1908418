using System.ComponentModel;
using MultiDc.Client.Clocks;
using MultiDc.CommandLine;
using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>
/// A job on Linux. The command stays in our process group, so terminals, pipes and the shell's job control work as without multidc. The job
/// reaps all children of this process, which must start no others.
/// </summary>
internal sealed class LinuxJob : IJob
{
    private const int TickMilliseconds = 100;
    private const int TicksUntilNotice = 10;
    private const int MaxWatchdogs = 5;

    // The kernel merges signals that come too fast, and so does this.
    private const int MaxSignalsPerTick = 1024;

    private readonly ProcessEntry self = ProcessEntry.Of(Environment.ProcessId)!;
    private readonly string mark = $"MULTIDC_LOCK_{Guid.NewGuid():N}=1";
    private readonly TaskCompletionSource<int> exit = new();
    private readonly SignalProbe inside = new(hasOwnSession: false);
    private readonly SignalProbe outside = new(hasOwnSession: true);
    private readonly SignalRouting routing = new();
    private readonly List<int> received = [];
    private readonly LockedCommand command;
    private readonly Func<long> deadline;
    private readonly Surroundings surroundings;
    private readonly Descendants descendants;
    private readonly bool ownsChildren;
    private readonly ProcessKey process;
    private HelperProcess? watchdog;
    private int watchdogs;
    private long toldDeadline = long.MaxValue;
    private bool wasSignalled;
    private long leftoverTicks;
    private bool isRunning;

    /// <param name="command">What to start.</param>
    /// <param name="token">The fencing token.</param>
    /// <param name="deadline">The timestamp at which the watchdog must kill the job, unless the lock is renewed.</param>
    /// <param name="surroundings">This process.</param>
    /// <exception cref="CommandException">The system cannot start it.</exception>
    public LinuxJob(LockedCommand command, string token, Func<long> deadline, Surroundings surroundings)
    {
        (this.command, this.deadline, this.surroundings) = (command, deadline, surroundings);

        // A shell that has become multidc may have left it children. Their orphans are not the command's, nor are all of a container.
        ownsChildren = self.Id != 1 && !ProcessEntry.All().Any(one => one.Parent == self.Id);
        descendants = new(self.Key, ownsChildren, mark, id => id == watchdog?.Id || id == inside.Id || id == outside.Id);
        if (ownsChildren)
        {
            Linux.AdoptOrphans();
        }

        // As the first process of a container, .NET would reap the command and drop its exit code.
        Posix.RemoveHandler(Linux.ChildSignal);
        const string name = $"{LockedCommand.TokenVariable}=";
        string[] variables =
            [.. Linux.Variables().Where(static one => !one.StartsWith(name, StringComparison.Ordinal)), name + token, mark];
        try
        {
            _ = FeedWatchdog();
            _ = outside.Take() | inside.Take();
            var id = Executable.Start(RawText.ToText(command.Words[0]), command.Words, words => Linux.Start(words, variables));
            isRunning = true;
            descendants.Add(process = ProcessEntry.Of(id)?.Key ?? new(id, 0));
            _ = watchdog is not null && Watchdog.TryTell(watchdog, toldDeadline, process);
            new Thread(Reap) { IsBackground = true, Name = "reaper" }.Start();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>False on other systems, and if /proc is not that of our container.</summary>
    public static bool IsPossible => OperatingSystem.IsLinux() && new DirectoryInfo("/proc/self").LinkTarget == $"{Environment.ProcessId}";

    public void Pass(int signal)
    {
        lock (received)
        {
            if (received.Count < MaxSignalsPerTick || !received.Contains(signal))
            {
                received.Add(signal);
            }
        }
    }

    public int? WaitOrKill(CancellationToken lost)
    {
        while (true)
        {
            // Read first: a signal or the watchdog may have ended the command, and the next lines then see that.
            var hasEnded = exit.Task.IsCompleted;
            if (lost.IsCancellationRequested || !FeedWatchdog())
            {
                Kill();
                return null;
            }

            PassSignals();
            if (hasEnded && !((wasSignalled || command.WaitsForAll) && HasLeftovers()))
            {
                isRunning = false;
                return exit.Task.Result;
            }

            WaitHandle.WaitAny(
                hasEnded ? [lost.WaitHandle] : [lost.WaitHandle, ((IAsyncResult)exit.Task).AsyncWaitHandle], TickMilliseconds);
        }
    }

    public void Dispose()
    {
        if (isRunning)
        {
            descendants.Kill();
        }

        watchdog?.Dispose();
        inside.Dispose();
        outside.Dispose();
    }

    private void Reap()
    {
        while (Linux.Reap() is var (id, exitCode))
        {
            if (id == process.Id)
            {
                exit.TrySetResult(exitCode);
            }
        }
    }

    // False if it came too late, so that the watchdog may have acted.
    private bool FeedWatchdog()
    {
        var (former, next) = (toldDeadline, deadline());
        if (BootClock.Instance.GetTimestamp() >= former)
        {
            return false;
        }

        if (watchdog is not { IsRunning: true } || (next != former && !Watchdog.TryTell(watchdog, next, process)))
        {
            ReplaceWatchdog(next);
        }

        toldDeadline = next;
        return BootClock.Instance.GetTimestamp() < former;
    }

    private void ReplaceWatchdog(long next)
    {
        watchdog?.Dispose();
        watchdog = null;
        if (watchdogs > MaxWatchdogs)
        {
            return;
        }

        var reason = $"it has ended {MaxWatchdogs} times";
        try
        {
            if (watchdogs++ < MaxWatchdogs)
            {
                // If it has ended already, the next tick sees that.
                _ = Watchdog.TryTell(watchdog = Watchdog.Start(self.Key, ownsChildren, mark), next, process);
                return;
            }
        }
        catch (Win32Exception exception)
        {
            (reason, watchdogs) = (exception.Message, MaxWatchdogs + 1);
        }

        Say($"multidc: the command will continue if multidc is killed or paused, because there is no {Watchdog.Name}: {reason}");
    }

    private void PassSignals()
    {
        int[] ours;
        lock (received)
        {
            ours = [.. received];
            received.Clear();
        }

        var ofGroup = inside.Take();
        wasSignalled |= ours.Length > 0 || ofGroup != 0;
        ProcessEntry[]? running = null;
        foreach (var (signal, seen) in routing.Tick(ours, ofGroup, outside.Take()))
        {
            running ??= FindAll();
            var reach = inside.Id is null && Signals.HasKey(signal) && Posix.IsInForeground() ? SignalReach.Group : seen;
            var first = Array.Find(running, one => one.Key == process);
            foreach (var target in SignalRouting.Targets(signal, reach, running, first, self.Group, command.SignalsCommandOnly))
            {
                Posix.Send(target.Id, signal);
            }
        }
    }

    // /proc can hide a command such as sudo, which still takes our signals.
    private ProcessEntry[] FindAll()
    {
        var found = descendants.Find();
        return exit.Task.IsCompleted || found.Any(one => one.Id == process.Id) ? found : [new(process, self.Id, self.Group), .. found];
    }

    private bool HasLeftovers()
    {
        // One search misses a process that starts another and ends meanwhile.
        var left = descendants.Find() is [_, ..] found ? found : descendants.Find();
        if (left.Length > 0 && ++leftoverTicks == TicksUntilNotice && surroundings.ErrorIsTerminal)
        {
            Say($"the lock stays until these processes of the command have ended: {string.Join(' ', left.Select(static one => one.Id))}");
        }

        return left.Length > 0;
    }

    private void Kill()
    {
        var survivors = descendants.Kill();
        isRunning = false;
        while (survivors.Length == 0 && FindAll() is [_, ..] left)
        {
            survivors = [.. left.Select(static one => one.Id).Where(static id => !Posix.Send(id, Signals.Kill))];
            Thread.Sleep(TickMilliseconds);
        }

        if (survivors is [var survivor, ..])
        {
            throw new CommandException(ExitCode.LockLost, $"the lock is lost, and process {survivor} cannot be killed by this user");
        }
    }

    // A terminal can block or be gone, and the loop must go on.
    private void Say(string line) => _ = Task.Run(() => surroundings.Error.WriteLine(line));
}
