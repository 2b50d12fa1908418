using System.Runtime.InteropServices;

namespace MultiDc.Host.Shell;

/// <summary>What .NET lacks of signals and pipes. The numbers are the same on Linux and macOS. Not for Windows.</summary>
internal static partial class Posix
{
    private const int Interrupted = 4;
    private const int BrokenPipe = 13;

    // POLLRDBAND, which no pipe, file or terminal has. So poll returns only for an error or a hang-up.
    private const short PriorityData = 0x80;

    /// <summary>Sends a signal. A process that has just ended needs none, so that is no error.</summary>
    public static void Send(int processId, PosixSignal signal) => _ = Kill(processId, signal switch
    {
        PosixSignal.SIGHUP => 1,
        PosixSignal.SIGINT => 2,
        PosixSignal.SIGQUIT => 3,
        PosixSignal.SIGTERM => 15,
        _ => throw new ArgumentOutOfRangeException(nameof(signal), signal, "this signal has no number here"),
    });

    /// <summary>Sends SIGKILL.</summary>
    public static void Kill(int processId) => _ = Kill(processId, 9);

    /// <summary>
    /// .NET ignores SIGPIPE, and children would inherit that: <c>yes | head</c> would fail in them. They do not inherit a handler. So this
    /// sets one that has no effect.
    /// </summary>
    public static void LetChildrenEndAtBrokenPipes() =>
        _ = Signal(BrokenPipe, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid"));

    /// <summary>Blocks until standard output has no reader any more. For a file that is never. False if the system cannot tell.</summary>
    public static bool WaitUntilOutputIsUnread()
    {
        const short errorOrHangUp = 0x08 | 0x10;
        var output = new Descriptor { Number = 1, Wanted = PriorityData };
        while (Poll(ref output, 1, -1) < 0)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
            {
                return false;
            }
        }

        return (output.Happened & errorOrHangUp) != 0;
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int processId, int signal);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint Signal(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "poll", SetLastError = true)]
    private static partial int Poll(ref Descriptor descriptors, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct Descriptor
    {
        public int Number;
        public short Wanted;
        public short Happened;
    }
}
