using Microsoft.Extensions.Logging;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>An open database, the lock on its folder, the identity of the store, and the first slot that no replica has had.</summary>
internal sealed record OpenedFolder(StoreDatabase Database, FolderLock Lock, StoreIdentity Identity, uint NextSlot);

/// <summary>Opens the data folder. A folder that is refused stays as it is, and the exception says what to do.</summary>
internal static class StoreFolder
{
    /// <param name="options">The options of the store.</param>
    /// <param name="backgroundFailed">Called for every error of RocksDB's own threads, on such a thread.</param>
    /// <param name="logger">The log of the store.</param>
    public static OpenedFolder Open(RocksDbReplicaStoreOptions options, Action<RocksDbException> backgroundFailed, ILogger logger)
    {
        CreateFolder(options.Folder);
        var held = FolderLock.Take(options.Folder);
        try
        {
            return Open(options, held, Examine(options), backgroundFailed, logger);
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    private static OpenedFolder Open(
        RocksDbReplicaStoreOptions options, FolderLock held, StoreIdentity? known, Action<RocksDbException> backgroundFailed,
        ILogger logger)
    {
        var native = OpenDatabase(options, backgroundFailed);
        try
        {
            var database = new StoreDatabase(native);
            var identity = known ?? Create(database, options, logger);
            var nextSlot = NextSlot(database);
            database.Mark = new(options.Folder, identity.StoreId, logger);
            database.Mark.NoteManifest();
            ShutOutOthers(options.Folder, logger);
            StoreLog.Opened(logger, identity.StoreId, identity.ClusterId, options.Folder);
            return new OpenedFolder(database, held, identity, nextSlot);
        }
        catch (RocksDbException exception)
        {
            native.Dispose();
            throw new StoreOpenException(Explain(options.Folder, exception.Message), exception);
        }
        catch
        {
            native.Dispose();
            throw;
        }
    }

    // The group keeps its access, because Kubernetes gives a volume to a pod through the group.
    private static void ShutOutOthers(string folder, ILogger logger)
    {
        const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        try
        {
            var mode = File.GetUnixFileMode(folder);
            if ((mode & Others) != 0)
            {
                File.SetUnixFileMode(folder, mode & ~Others);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Only the owner can change the mode, and a mounted volume often belongs to root.
            StoreLog.OpenToOthers(logger, folder, exception.Message);
        }
    }

    private static void CreateFolder(string folder)
    {
        if (File.Exists(folder))
        {
            throw new StoreOpenException($"data folder {folder} is a file: name a folder, or move the file away");
        }

        try
        {
            DurableDirectory.Create(folder);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StoreOpenException(
                $"data folder {folder} cannot be created: give this user permission to write there, or name another folder "
                + $"({exception.Message})",
                exception);
        }
    }

    /// <summary>
    /// Returns the identity of the store, or null if the folder has none yet, and so nothing to lose. Only reads, because RocksDB writes to
    /// a folder even when it refuses it, and deletes the files that it does not know when it accepts it.
    /// </summary>
    private static StoreIdentity? Examine(RocksDbReplicaStoreOptions options)
    {
        var folder = options.Folder;
        try
        {
            var files = new StoreFiles(folder);
            if (!files.HasCurrent)
            {
                return files.HadCurrent ? throw new StoreOpenException(Damaged(folder, files.MissingCurrent)) : null;
            }

            RequireUndamagedTails(files, folder);
            if (!HasFamilies(folder))
            {
                // A first start was killed before it had created them.
                return !files.HadIdentity && !files.HasLoggedWrites && !files.LacksLog ? null
                    : throw new StoreOpenException(Damaged(folder, "its manifest is truncated, or belongs to another program's database"));
            }

            using var native = StoreDatabaseOptions.OpenReadOnly(folder);
            var identity = Identify(new StoreDatabase(native), options);
            var loss = files.DescribeLoss(native, identity?.StoreId ?? Guid.Empty)
                ?? (identity is null && files.HadIdentity ? "its identity is missing: a file is gone or cut short" : null);
            return loss is null ? identity : throw new StoreOpenException(Damaged(folder, loss));
        }
        catch (RocksDbException exception)
        {
            throw new StoreOpenException(
                exception.Message.Contains("No such file", StringComparison.Ordinal)
                    ? Damaged(folder, exception.Message)
                    : Explain(folder, exception.Message),
                exception);
        }
        catch (Exception exception) when (exception is UnauthorizedAccessException or IOException and not StoreOpenException)
        {
            throw new StoreOpenException(
                $"data folder {folder} cannot be written or read: check its permissions and the disk ({exception.Message})", exception);
        }
    }

    /// <summary>Whether the database has all our column families. Throws if it has others, or if its manifest cannot be read.</summary>
    private static bool HasFamilies(string folder)
    {
        string[] known = [StoreDatabaseOptions.LogFamily, StoreDatabaseOptions.HardFamily, StoreDatabaseOptions.StateFamily];
        var present = StoreDatabaseOptions.FamiliesOf(folder).ToArray();
        if (present.Length == 0)
        {
            // The list is also empty after an error. This throws the error.
            var options = new DbOptions();
            RocksDb.OpenReadOnly(options, folder, errorIfLogFileExists: false).Dispose();
            GC.KeepAlive(options);
        }

        return present.Except(known).FirstOrDefault() is { } unknown
            ? throw new StoreOpenException(
                $"data folder {folder} was written by a newer program: open it with that one (it has the column family '{unknown}')")
            : present.Length == known.Length;
    }

    private static void RequireUndamagedTails(StoreFiles files, string folder)
    {
        foreach (var file in files.LogsAndManifests)
        {
            if (Read(file, folder) is { } offset)
            {
                throw new StoreOpenException(
                    Damaged(folder, $"{Path.GetFileName(file)} at {offset}: acknowledged records follow a broken one"));
            }
        }
    }

    private static long? Read(string file, string folder)
    {
        try
        {
            return DamagedTail.Find(file);
        }
        catch (FileNotFoundException)
        {
            // Another process has the folder open, and has just deleted the file. Opening the database will fail with the right message.
            return null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StoreOpenException(
                $"data folder {folder} cannot be written or read: check its permissions and the disk ({exception.Message})", exception);
        }
    }

    private static RocksDb OpenDatabase(RocksDbReplicaStoreOptions options, Action<RocksDbException> backgroundFailed)
    {
        try
        {
            return StoreDatabaseOptions.Open(options, backgroundFailed);
        }
        catch (RocksDbException exception)
        {
            throw new StoreOpenException(Explain(options.Folder, exception.Message), exception);
        }
    }

    /// <summary>Returns our message for an error of RocksDB. Its errors differ only in their texts.</summary>
    private static string Explain(string folder, string problem) => problem switch
    {
        _ when problem.Contains("lock hold by current process", StringComparison.Ordinal) =>
            $"data folder {folder} is already open in this process: open one store per folder",
        _ when problem.Contains("lock file", StringComparison.Ordinal) =>
            $"data folder {folder} is in use by another process: stop that one, or name another folder ({problem})",
        _ when problem.StartsWith("Corruption", StringComparison.Ordinal) =>
            Damaged(folder, problem),
        _ when problem.Contains("No space left on device", StringComparison.Ordinal) =>
            $"data folder {folder} cannot be opened on a full disk: make room and start again, nothing in it is lost ({problem})",
        _ when problem.StartsWith("IO error", StringComparison.Ordinal) =>
            $"data folder {folder} cannot be written or read: check its permissions and the disk ({problem})",
        _ => $"data folder {folder} cannot be opened: {problem}",
    };

    private static string Damaged(string folder, string problem) =>
        $"data folder {folder} is damaged, and stays as it is ({problem}). If other datacenters have its replicas, move it away, start "
        + "with an empty folder and let them be rebuilt from snapshots. Otherwise keep it, and see docs/operate/disaster.md";

    private static StoreIdentity? Identify(StoreDatabase database, RocksDbReplicaStoreOptions options)
    {
        if (database.Get(database.Hard, StoreKeys.Identity) is not { } record)
        {
            return database.FirstKeyFrom(database.Hard, []) is null && database.FirstKeyFrom(database.Log, []) is null ? null
                : throw new StoreOpenException(
                    $"data folder {options.Folder} holds replicas, but not whose store it is: it is damaged, or not this program's");
        }

        if (record.Length > 0 && record[0] > StoreRecords.LayoutVersion)
        {
            throw new StoreOpenException(
                $"data folder {options.Folder} has layout version {record[0]}, this program knows up to {StoreRecords.LayoutVersion}: "
                + "open it with the newer program that wrote it");
        }

        var identity = Decode(record, options.Folder);
        return identity.ClusterId == options.ClusterId
            ? identity
            : throw new StoreOpenException(
                $"data folder {options.Folder} belongs to cluster '{identity.ClusterId}', not to '{options.ClusterId}': "
                + "correct the cluster id, or name another folder");
    }

    private static StoreIdentity Decode(byte[] record, string folder)
    {
        try
        {
            return StoreRecords.DecodeIdentity(record);
        }
        catch (CodecException exception)
        {
            throw new StoreOpenException(Damaged(folder, exception.Message), exception);
        }
    }

    private static StoreIdentity Create(StoreDatabase database, RocksDbReplicaStoreOptions options, ILogger logger)
    {
        var identity = new StoreIdentity(options.ClusterId, Guid.NewGuid());
        using var batch = new WriteBatch();
        batch.Put(StoreKeys.Identity, StoreRecords.EncodeIdentity(identity), database.Hard.Handle);
        database.WriteSynced(batch);
        StoreLog.Created(logger, identity.StoreId, identity.ClusterId, options.Folder);
        return identity;
    }

    private static uint NextSlot(StoreDatabase database) =>
        database.LastKeyTo(database.Hard, StoreKeys.AfterReplicas) is { } key && StoreKeys.SlotOfReplica(key) is { } last
            ? checked(last + 1)
            : 0;
}
