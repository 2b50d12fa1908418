using System.Runtime.InteropServices;
using System.Text;
using MultiDc.Client.Clocks;
using MultiDc.CommandLine;
using MultiDc.Host.Shell;
using MultiDc.Trials;

namespace MultiDc.Host.Locking;

/// <summary>
/// A process that kills the job if multidc cannot: when its input ends, or when the last deadline that it has read is over. It has a
/// session of its own, so what stops or kills the job's process group does not reach it.
/// </summary>
internal static class Watchdog
{
    public const string Name = "lock-watchdog";

    // An upgrade may replace the program's files while multidc waits for the lock.
    private const string Version = "2";

    /// <summary>Starts it with the arguments of <see cref="Descendants"/>.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The system refuses.</exception>
    public static HelperProcess Start(ProcessKey holder, bool ownsChildren, string mark)
    {
        var program = Array.ConvertAll(ThisProgram.Command, RawText.Of);
        return new(
            program[0], [Name, .. program[1..], Name, Version, $"{holder.Id}", $"{holder.Start}", $"{ownsChildren}", mark],
            hasOwnSession: true);
    }

    /// <summary>Sets the deadline. It is a timestamp of the <see cref="BootClock"/>, which all processes share.</summary>
    public static bool TryTell(HelperProcess watchdog, long deadline, ProcessKey command) =>
        watchdog.TryWrite(MemoryMarshal.AsBytes<long>([deadline, command.Id, command.Start]));

    /// <summary>The program of the process.</summary>
    public static int Run(string[] arguments)
    {
        if (arguments is not [Name, Version, var id, var start, var ownsChildren, var mark])
        {
            Say($"only 'multidc lock' of the same release can start {Name}");
            return (int)ExitCode.WrongUsage;
        }

        Linux.Rename(Name);
        var job = new Descendants(
            new(int.Parse(id), long.Parse(start)), bool.Parse(ownsChildren), mark, static one => one == Environment.ProcessId);
        Watch(job);
        Say("the lock is not renewed any more, "
            + (job.Kill() is [var survivor, ..] ? $"and process {survivor} cannot be killed" : "so its command was killed"));
        return (int)ExitCode.LockLost;
    }

    private static void Watch(Descendants job)
    {
        Span<long> message = stackalloc long[3];
        var bytes = MemoryMarshal.AsBytes(message);
        for (var deadline = long.MaxValue; ;)
        {
            // The clock comes before the input. So a pause of this process does not kill a job whose lock was renewed.
            var left = BootClock.Instance.GetElapsedTime(BootClock.Instance.GetTimestamp(), deadline);
            if (Posix.WaitForInput((int)Math.Clamp(Math.Ceiling(left.TotalMilliseconds), 0, int.MaxValue)))
            {
                if (Linux.Read(0, bytes, bytes.Length) != bytes.Length)
                {
                    return;
                }

                // It remembers the orphans of multidc, which get another parent if that dies.
                deadline = message[0];
                job.Add(new((int)message[1], message[2]));
                job.Find();
            }
            else if (left <= TimeSpan.Zero)
            {
                return;
            }
        }
    }

    // Console would set up the terminal, which belongs to the shell again.
    private static void Say(string line)
    {
        var bytes = Encoding.UTF8.GetBytes($"multidc: {line}\n");
        _ = Linux.Write(2, bytes, bytes.Length);
    }
}
