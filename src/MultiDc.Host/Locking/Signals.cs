namespace MultiDc.Host.Locking;

/// <summary>The numbers of signals. The named ones are the same on Linux and macOS.</summary>
internal static class Signals
{
    public const int HangUp = 1;
    public const int Interrupt = 2;
    public const int Quit = 3;
    public const int Abort = 6;
    public const int Kill = 9;
    public const int Terminate = 15;

    /// <summary>
    /// Those that would end multidc, and that it can catch. .NET keeps those of faulty instructions, and the first real-time signal.
    /// </summary>
    public static IReadOnlyList<int> Passed { get; } = [HangUp, Interrupt, Quit, Terminate, .. FindOthers()];

    /// <summary>Whether it asks any program to end. The meaning of the others depends on the program.</summary>
    public static bool AsksToEnd(int signal) => signal is HangUp or Interrupt or Quit or Terminate;

    public static bool HasKey(int signal) => signal is Interrupt or Quit;

    /// <summary>Its place in the kernel's sets of signals.</summary>
    public static ulong BitOf(int signal) => 1UL << (signal - 1);

    private static int[] FindOthers()
    {
        // Also ALRM, XCPU, XFSZ, VTALRM and PROF.
        int[] common = [Abort, 14, 24, 25, 26, 27];
        if (OperatingSystem.IsLinux())
        {
            // USR1, USR2, STKFLT, IO, PWR and SYS.
            var first = Linux.FirstRealTimeSignal();
            return [.. common, 10, 12, 16, 29, 30, 31, .. Enumerable.Range(first + 1, 64 - first)];
        }

        // EMT, SYS, USR1 and USR2.
        return OperatingSystem.IsWindows() ? [] : [.. common, 7, 12, 30, 31];
    }
}
