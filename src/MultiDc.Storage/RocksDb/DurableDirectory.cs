using System.Runtime.InteropServices;

namespace MultiDc.Storage;

/// <summary>
/// Creates the data folder durably. A new name in a directory can be lost until the directory itself is synced. RocksDB syncs its folder,
/// but not the parents of the folder, and .NET cannot sync a directory.
/// </summary>
internal static partial class DurableDirectory
{
    private const int PermissionDenied = 13;

    // Tests preload a library that simulates a faulty disk. A function that is looked up in libc itself would bypass that library.
    static DurableDirectory() => NativeLibrary.SetDllImportResolver(
        typeof(DurableDirectory).Assembly, static (library, _, _) => library == "libc" ? NativeLibrary.GetMainProgramHandle() : 0);

    /// <summary>
    /// Creates the missing directories of the path, and syncs the parent of each. Also syncs the parent of an empty directory, because an
    /// earlier creation may have crashed before its sync.
    /// </summary>
    public static void Create(string path)
    {
        var missing = new Stack<string>();
        var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        for (var next = folder; !Directory.Exists(next); next = Path.GetDirectoryName(next)!)
        {
            missing.Push(next);
        }

        if (missing.Count == 0
            && !Directory.EnumerateFileSystemEntries(path).Any()
            && Path.GetDirectoryName(Path.GetFullPath(path)) is { } parent)
        {
            SyncIfReadable(parent);
        }

        foreach (var directory in missing)
        {
            if (directory == folder && !OperatingSystem.IsWindows())
            {
                // RocksDB creates its files with the process's umask, so the folder protects them.
                Directory.CreateDirectory(directory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            }
            else
            {
                Directory.CreateDirectory(directory);
            }

            Sync(Path.GetDirectoryName(directory)!);
        }
    }

    /// <summary>
    /// Syncs a directory, unless this user has no right to read it. Then this program has not created anything in it.
    /// </summary>
    private static void SyncIfReadable(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var descriptor = Open(directory, 0);
        if (descriptor >= 0)
        {
            SyncAndClose(descriptor, directory);
        }
        else if (Marshal.GetLastPInvokeError() != PermissionDenied)
        {
            throw Failed("open", directory);
        }
    }

    private static void Sync(string directory)
    {
        // Windows has no such call. NTFS keeps new names in its journal.
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var descriptor = Open(directory, 0);
        if (descriptor < 0)
        {
            throw Failed("open", directory);
        }

        SyncAndClose(descriptor, directory);
    }

    private static void SyncAndClose(int descriptor, string directory)
    {
        try
        {
            if (FSync(descriptor) != 0)
            {
                throw Failed("fsync", directory);
            }
        }
        finally
        {
            // The descriptor was only read, so nothing is lost if close fails.
            _ = Close(descriptor);
        }
    }

    private static IOException Failed(string call, string directory) =>
        new($"{call} of directory {directory} failed: {Marshal.GetLastPInvokeErrorMessage()}");

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(int descriptor);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    internal static partial int Close(int descriptor);
}
