using System.Runtime.InteropServices;

namespace MultiDc.Host.Shell;

/// <summary>What .NET lacks of signals and pipes. The numbers are the same on Linux and macOS. Not for Windows.</summary>
internal static partial class Posix
{
    private const int NotPermitted = 1;
    private const int Interrupted = 4;
    private const int BrokenPipe = 13;

    // POLLRDBAND, which no pipe, file or terminal has. So poll returns only for an error or a hang-up.
    private const short PriorityData = 0x80;

    /// <summary>Sends a signal. False if this user may not. A process that has just ended needs none, so that is no error.</summary>
    public static bool Send(int processId, int signal) => Kill(processId, signal) == 0 || Marshal.GetLastPInvokeError() != NotPermitted;

    /// <summary>Gives a signal its default effect.</summary>
    public static void RemoveHandler(int signal) => _ = Signal(signal, 0);

    /// <summary>Whether this user may run the file or enter the folder. The path ends with a zero.</summary>
    public static bool MayExecute(ReadOnlySpan<byte> path) => Access(path, 1) == 0;

    /// <summary>Whether the keys of a terminal signal our process group, wherever the standard streams lead.</summary>
    public static bool IsInForeground()
    {
        var terminal = Open("/dev/tty\0"u8, 0);
        if (terminal < 0)
        {
            return false;
        }

        var foreground = ForegroundGroupOf(terminal);
        _ = Close(terminal);
        return foreground == OwnGroup();
    }

    /// <summary>True if standard input has bytes or has ended. A signal may cut the wait short.</summary>
    public static bool WaitForInput(int milliseconds)
    {
        var input = new Descriptor { Number = 0, Wanted = 1 };
        return Poll(ref input, 1, milliseconds) > 0;
    }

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

    [LibraryImport("libc", EntryPoint = "close")]
    internal static partial int Close(int descriptor);

    [LibraryImport("libc", EntryPoint = "open")]
    private static partial int Open(ReadOnlySpan<byte> path, int flags);

    [LibraryImport("libc", EntryPoint = "access")]
    private static partial int Access(ReadOnlySpan<byte> path, int mode);

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int ForegroundGroupOf(int terminal);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int OwnGroup();

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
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
