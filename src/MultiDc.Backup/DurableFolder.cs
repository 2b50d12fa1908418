using System.Runtime.InteropServices;

namespace MultiDc.Backup;

/// <summary>
/// Makes new names in a folder durable. Without this, a loss of power can take a file whose content was written long ago, and .NET cannot
/// sync a folder.
/// </summary>
internal static partial class DurableFolder
{
    private const int BadDescriptor = 9;
    private const int PermissionDenied = 13;
    private const int InvalidArgument = 22;

    // Of macOS.
    private const int NoSuchControl = 25;
    private const int NotSupported = 45;
    private const int FullSync = 51;

    /// <exception cref="IOException">The disk has failed.</exception>
    public static void Sync(string path)
    {
        // Windows has no such call. NTFS keeps new names in its journal.
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var descriptor = Open(path, 0);
        if (descriptor < 0)
        {
            // A user may write to the folder above the backups, but not read it. Then only the folder's own name is at risk.
            if (Marshal.GetLastPInvokeError() != PermissionDenied)
            {
                throw Failed("open", path, Marshal.GetLastPInvokeError());
            }

            return;
        }

        try
        {
            Sync(path, OperatingSystem.IsMacOS() ? () => ErrorOf(Control(descriptor, FullSync)) : null, () => ErrorOf(FSync(descriptor)));
        }
        finally
        {
            // The descriptor was only read, so nothing is lost if close fails.
            _ = Close(descriptor);
        }
    }

    /// <summary>Makes the content of a file durable that was written with <see cref="FileOptions.WriteThrough"/>.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    public static void SyncWritten(string file)
    {
        // Only there it may still be in the drive's cache.
        if (OperatingSystem.IsMacOS())
        {
            Sync(file);
        }
    }

    /// <summary>On macOS, fsync leaves data in the drive's cache. F_FULLFSYNC empties it, but not every file system has that.</summary>
    /// <param name="path">For messages.</param>
    /// <param name="fullSync">Calls F_FULLFSYNC, and returns the error number or 0. Null on other systems.</param>
    /// <param name="sync">The same for fsync.</param>
    internal static void Sync(string path, Func<int>? fullSync, Func<int> sync)
    {
        // After an error of the disk there is no second call: it could succeed although data is lost.
        var (call, error) = ("F_FULLFSYNC", fullSync?.Invoke() ?? NotSupported);
        if (error is NotSupported or NoSuchControl or InvalidArgument or BadDescriptor)
        {
            (call, error) = ("fsync", sync());
        }

        // Some network file systems cannot sync folders, and say so with one of the two.
        if (error is not (0 or BadDescriptor or InvalidArgument))
        {
            throw Failed(call, path, error);
        }
    }

    private static int ErrorOf(int result) => result == -1 ? Marshal.GetLastPInvokeError() : 0;

    private static IOException Failed(string call, string path, int error) =>
        new($"{call} of {path} failed: {Marshal.GetPInvokeErrorMessage(error)}");

    // Without a third argument, which Apple's processors would expect on the stack.
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(int descriptor, int command);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(int descriptor);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    private static partial int Close(int descriptor);
}
