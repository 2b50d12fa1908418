using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace MultiDc.Storage;

/// <summary>
/// Locks the data folder for one store. RocksDB locks its file <c>LOCK</c> too, but somebody could delete that file while the process is
/// paused. The folder itself cannot be deleted without its contents. The system releases the lock when the process ends.
/// </summary>
internal sealed partial class FolderLock : IDisposable
{
    private const int ReadOnly = 0;
    private const int SharedWithoutWaiting = 1 | 4;
    private const int ExclusiveWithoutWaiting = 2 | 4;
    private const int Unlocked = 8;

    private static readonly ConcurrentDictionary<string, bool> HeldHere = new();

    private readonly string folder;
    private readonly int descriptor;
    private int disposed;

    private FolderLock(string folder, int descriptor)
    {
        this.folder = folder;
        this.descriptor = descriptor;
    }

    /// <summary>Locks an existing folder for one store.</summary>
    /// <exception cref="StoreOpenException">Another store or reader has locked it.</exception>
    public static FolderLock Take(string path) => Take(path, ExclusiveWithoutWaiting);

    /// <summary>Locks an existing folder for reading. Several readers can do this at the same time.</summary>
    /// <exception cref="StoreOpenException">A store has locked it.</exception>
    public static FolderLock TakeShared(string path) => Take(path, SharedWithoutWaiting);

    private static FolderLock Take(string path, int operation)
    {
        var folder = Path.GetFullPath(path);
        if (OperatingSystem.IsWindows())
        {
            // Windows does not delete open files, so RocksDB's lock is enough.
            return new FolderLock(folder, -1);
        }

        // Child processes must not inherit the lock.
        var closeOnExec = OperatingSystem.IsMacOS() ? 0x1000000 : 0x80000;
        var descriptor = DurableDirectory.Open(folder, ReadOnly | closeOnExec);
        if (descriptor < 0)
        {
            throw new StoreOpenException(
                $"data folder {path} cannot be written or read: check its permissions and the disk "
                + $"({Marshal.GetLastPInvokeErrorMessage()})");
        }

        if (Lock(descriptor, operation) == 0)
        {
            if (operation == ExclusiveWithoutWaiting)
            {
                HeldHere[folder] = true;
            }

            return new FolderLock(folder, descriptor);
        }

        var problem = Marshal.GetLastPInvokeErrorMessage();
        _ = DurableDirectory.Close(descriptor);
        throw new StoreOpenException(HeldHere.ContainsKey(folder)
            ? $"data folder {path} is already open in this process: open one store per folder"
            : $"data folder {path} is in use by another process: stop that one, or name another folder ({problem})");
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref disposed, 1) == 0 && descriptor >= 0)
        {
            HeldHere.TryRemove(folder, out _);
            // A child process that is just starting still has a copy of the descriptor, which would keep the lock.
            _ = Lock(descriptor, Unlocked);

            // Closing ends the lock, even if close returns an error.
            _ = DurableDirectory.Close(descriptor);
        }
    }

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(int descriptor, int operation);
}
