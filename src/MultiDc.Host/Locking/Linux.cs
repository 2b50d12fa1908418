using System.ComponentModel;
using System.Runtime.InteropServices;

namespace MultiDc.Host.Locking;

/// <summary>What .NET lacks of Linux's processes. All strings are <see cref="RawText"/>.</summary>
internal static unsafe partial class Linux
{
    public const int ChildSignal = 17;
    public const int StopSignal = 19;

    private const int Interrupted = 4;

    // More than glibc and musl need for any of their opaque types.
    private const int OpaqueWords = 128;

    public static List<string> Variables()
    {
        List<string> variables = [];
        for (var each = *(nint**)NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "environ"); *each != 0; each++)
        {
            variables.Add(RawText.At(*each));
        }

        return variables;
    }

    public static string WorkingFolder()
    {
        const int maxBytes = 4096;
        var path = stackalloc byte[maxBytes];
        return GetFolder(path, maxBytes) == 0 ? "." : RawText.At((nint)path);
    }

    /// <summary>Makes this process the parent of descendants that lose theirs (PR_SET_CHILD_SUBREAPER).</summary>
    public static void AdoptOrphans() => _ = Control(36, 1, 0, 0, 0);

    /// <summary>Sets the name by which killall finds this process (PR_SET_NAME).</summary>
    public static void Rename(string name)
    {
        fixed (byte* bytes = RawText.Terminated(name))
        {
            _ = Control(15, (nint)bytes, 0, 0, 0);
        }
    }

    /// <summary>Blocks until any child has ended. Null if there is none.</summary>
    public static (int Id, int ExitCode)? Reap()
    {
        do
        {
            if (Wait(-1, out var status, 0) is > 0 and var id)
            {
                return (id, (status & 0x7f) is > 0 and var signal ? 128 + signal : (status >> 8) & 0xff);
            }
        }
        while (Marshal.GetLastPInvokeError() == Interrupted);
        return null;
    }

    /// <summary>Starts a program with our streams and process group, and returns its id.</summary>
    /// <exception cref="Win32Exception">The system refuses.</exception>
    public static int Start(string[] words, IEnumerable<string> variables) => Start(words[0], words, variables, null, null);

    /// <summary>Starts a program that reads a pipe, and blocks <see cref="Signals.Passed"/>. Writes to the pipe never block.</summary>
    /// <exception cref="Win32Exception">The system refuses.</exception>
    public static (int Id, int Pipe) StartHelper(string path, string[] words, IEnumerable<string> variables, bool hasOwnSession)
    {
        const int closeOnExec = 0x80000, setFlags = 4, nonBlocking = 0x800, writeOnly = 1, setMask = 0x08, newSession = 0x80;
        var ends = stackalloc int[2];
        var actions = stackalloc ulong[OpaqueWords];
        var attributes = stackalloc ulong[OpaqueWords];
        var blocked = stackalloc ulong[OpaqueWords];
        blocked[0] = Signals.Passed.Aggregate(0UL, static (all, one) => all | Signals.BitOf(one));
        Require(InitAttributes(attributes));
        Require(InitActions(actions));
        Require(Pipe(ends, closeOnExec) == 0 ? 0 : Marshal.GetLastPInvokeError());
        try
        {
            Require(ControlFile(ends[1], setFlags, nonBlocking) == 0 ? 0 : Marshal.GetLastPInvokeError());
            Require(AddDuplicate(actions, ends[0], 0));
            Require(AddOpen(actions, 1, "/dev/null\0"u8, writeOnly, 0));
            Require(SetMask(attributes, blocked));
            Require(SetFlags(attributes, (short)(setMask | (hasOwnSession ? newSession : 0))));
            return (Start(path, words, variables, actions, attributes), ends[1]);
        }
        catch (Win32Exception)
        {
            _ = Shell.Posix.Close(ends[1]);
            throw;
        }
        finally
        {
            _ = Shell.Posix.Close(ends[0]);
            _ = DestroyActions(actions);
        }
    }

    [LibraryImport("libc", EntryPoint = "__libc_current_sigrtmin")]
    public static partial int FirstRealTimeSignal();

    [LibraryImport("libc", EntryPoint = "write")]
    public static partial nint Write(int descriptor, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "read")]
    public static partial nint Read(int descriptor, Span<byte> bytes, nint count);

    private static int Start(string path, string[] words, IEnumerable<string> variables, ulong* actions, ulong* attributes)
    {
        List<GCHandle> pinned = [];
        try
        {
            Require(Spawn(out var id, Pin(path), actions, attributes, [.. words.Select(Pin), 0], [.. variables.Select(Pin), 0]));
            return id;
        }
        finally
        {
            pinned.ForEach(static one => one.Free());
        }

        nint Pin(string raw)
        {
            pinned.Add(GCHandle.Alloc(RawText.Terminated(raw), GCHandleType.Pinned));
            return pinned[^1].AddrOfPinnedObject();
        }
    }

    private static void Require(int error)
    {
        if (error != 0)
        {
            throw new Win32Exception(error);
        }
    }

    [LibraryImport("libc", EntryPoint = "posix_spawn")]
    private static partial int Spawn(
        out int id, nint path, ulong* actions, ulong* attributes, ReadOnlySpan<nint> words, ReadOnlySpan<nint> variables);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static partial int InitAttributes(ulong* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    private static partial int SetMask(ulong* attributes, ulong* signals);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static partial int SetFlags(ulong* attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    private static partial int InitActions(ulong* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static partial int AddDuplicate(ulong* actions, int from, int to);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_addopen")]
    private static partial int AddOpen(ulong* actions, int descriptor, ReadOnlySpan<byte> path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    private static partial int DestroyActions(ulong* actions);

    [LibraryImport("libc", EntryPoint = "pipe2", SetLastError = true)]
    private static partial int Pipe(int* ends, int flags);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int ControlFile(int descriptor, int command, nint value);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    private static partial int Wait(int id, out int status, int options);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Control(int option, nint first, nint second, nint third, nint fourth);

    [LibraryImport("libc", EntryPoint = "getcwd")]
    private static partial nint GetFolder(byte* path, nint size);
}
