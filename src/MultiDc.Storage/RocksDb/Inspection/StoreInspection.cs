using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// Reads a stopped store, including its write-ahead log, and changes nothing in the folder. No store can open the folder meanwhile.
/// </summary>
public sealed partial class StoreInspection : IDisposable
{
    private readonly StoppedFolder stopped;
    private readonly StoreDatabase database;
    private readonly string? loss;

    private StoreInspection(string folder, StoppedFolder stopped, StoreDatabase database, StoreIdentity identity, string? loss)
    {
        (Folder, this.stopped, this.database, Identity, this.loss) = (folder, stopped, database, identity, loss);
    }

    /// <summary>The data folder.</summary>
    public string Folder { get; }

    /// <summary>The identity of the store.</summary>
    public StoreIdentity Identity { get; }

    /// <summary>The version of the layout that LAYOUT.md describes.</summary>
    public int LayoutVersion { get; } = StoreRecords.LayoutVersion;

    /// <summary>Opens a folder.</summary>
    /// <param name="folder">The data folder of a stopped store.</param>
    /// <exception cref="StoreOpenException">
    /// The folder contains no store, is in use, cannot be read, or belongs to a newer program.
    /// </exception>
    /// <exception cref="StoreCorruptedException">The folder is so damaged that nothing can be read.</exception>
    public static StoreInspection Open(string folder) => Open(folder, null);

    /// <summary>Like <see cref="Open(string)"/>, but reads a damaged write-ahead log up to the damage, as after a loss of power.</summary>
    internal static StoreInspection OpenUpToDamage(string folder)
    {
        try
        {
            return Open(folder, null);
        }
        catch (StoreCorruptedException damage)
        {
            return Open(folder, $"{damage.Key}: {damage.Problem}");
        }
    }

    private static StoreInspection Open(string folder, string? damage)
    {
        var stopped = StoppedFolder.Hold(folder);
        RocksDb? native = null;
        try
        {
            var files = new StoreFiles(folder);
            if (damage is null)
            {
                RequireUndamagedTails(files);
            }

            RequireFamilies(folder);
            native = StoreDatabaseOptions.OpenReadOnly(folder, upToDamage: damage is not null);
            var database = new StoreDatabase(native);
            var identity = Identify(database, folder);
            return new(folder, stopped, database, identity, damage ?? files.DescribeLoss(native, identity.StoreId));
        }
        catch (Exception exception)
        {
            native?.Dispose();
            stopped.Dispose();
            if (exception is RocksDbException)
            {
                throw Explain(folder, exception.Message, exception);
            }

            throw;
        }
    }

    /// <summary>Checks all records, and whether they fit together.</summary>
    /// <param name="content">Checks the contents of records, entries and rows, which the store does not understand.</param>
    /// <param name="report">Called for every problem, as soon as it is found.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    public StoreVerification Verify(
        IStoredContentCheck content, Action<StoreProblem> report, CancellationToken cancellationToken = default)
    {
        var result = new StoreVerifier(database, content, report, cancellationToken).Verify();
        if (loss is null)
        {
            return result;
        }

        report(new(null, "the files", loss));
        return result with { Problems = result.Problems + 1 };
    }

    /// <summary>The names of all replicas, in the order of their slots.</summary>
    /// <exception cref="StoreCorruptedException">The record of a name is damaged.</exception>
    public IReadOnlyList<ReplicaName> ListReplicas()
    {
        var slots = new List<(uint Slot, ReplicaName Name)>();
        ReadHard((key, value) =>
        {
            if (StoreKeys.ReplicaOfName(key) is { } name)
            {
                slots.Add((HardRecords.Decode(database.Hard, key, name, value, StoreRecords.DecodeSlot), name));
            }
        });
        return [.. slots.OrderBy(static s => s.Slot).Select(static s => s.Name)];
    }

    /// <summary>The records that belong to no replica, in the order of their names.</summary>
    /// <exception cref="StoreCorruptedException">A record is damaged.</exception>
    public IReadOnlyList<StoreRecord> ListRecords()
    {
        var records = new List<StoreRecord>();
        ReadHard((key, value) =>
        {
            if (StoreKeys.NameOfRecord(key) is { } name)
            {
                records.Add(new(name, HardRecords.Decode(database.Hard, key, null, value, StoreRecords.DecodeRecord)));
            }
        });
        return records;
    }

    /// <summary>Reads the records of a replica, but not its entries and rows.</summary>
    /// <exception cref="StoreCorruptedException">One of them is missing or damaged.</exception>
    public StoredReplica Describe(ReplicaName replica)
    {
        var slot = HardRecords.Require(database, StoreKeys.Name(replica), replica, StoreRecords.DecodeSlot);
        var record = HardRecords.Require(database, StoreKeys.Replica(slot), replica, StoreRecords.DecodeReplica);
        var hardState = HardRecords.Require(database, StoreKeys.HardState(slot), replica, static bytes => HardStateCodec.Decode(bytes));
        var start = HardRecords.Require(database, StoreKeys.LogStart(slot), replica, static bytes => SnapshotMetadataCodec.Decode(bytes));
        var (startIndex, stored) = (start.LastIncluded.Index.Value, BacklogOf(replica, slot));
        var backlog = stored?.IsCurrent(startIndex, record.Generation) == true ? stored.Bounds : null;
        var staleUpTo = backlog is null ? stored?.Bounds.Last ?? 0 : 0;
        var last = LastIndexOf(replica, slot) is { } found && found > Math.Max(startIndex, staleUpTo) ? found : startIndex;
        var appliedKey = StoreKeys.Applied(slot, record.Generation);
        var applied = HardRecords.Get(database, database.State, appliedKey, replica) is { } bytes
            ? HardRecords.Decode(database.State, appliedKey, replica, bytes, StoreRecords.DecodeApplied)
            : 0;
        return new(
            replica,
            slot,
            new(record.Epoch),
            record.Generation,
            hardState,
            start,
            new(last),
            new(applied))
        {
            BacklogEntries = backlog is null ? 0 : startIndex - backlog.Start.Index.Value,
            BacklogBytes = backlog?.SizeBytes ?? 0,
            StaleUpTo = staleUpTo,
        };
    }

    /// <summary>Calls <paramref name="entry"/> for each entry of a replica's log after its start, in order.</summary>
    /// <exception cref="StoreCorruptedException">
    /// An entry is damaged. <paramref name="entry"/> was called for all entries before it.
    /// </exception>
    public void ReadLog(StoredReplica replica, Action<LogEntry> entry) =>
        ReadEntries(replica, Math.Max(replica.LogStart.LastIncluded.Index.Value, replica.StaleUpTo) + 1, ulong.MaxValue, entry);

    /// <summary>Like <see cref="ReadLog"/>, for the backlog.</summary>
    internal void ReadBacklog(StoredReplica replica, Action<LogEntry> entry)
    {
        var end = replica.LogStart.LastIncluded.Index.Value + 1;
        ReadEntries(replica, end - replica.BacklogEntries, end, entry);
    }

    private void ReadEntries(StoredReplica replica, ulong first, ulong end, Action<LogEntry> entry) =>
        Read(database.Log, StoreKeys.Log(replica.Slot, first), StoreKeys.Log(replica.Slot, end), replica.Name, (key, value) =>
            entry(HardRecords.Decode(database.Log, key, replica.Name, value, static bytes => EntryCodec.Decode(bytes))));

    /// <summary>Calls <paramref name="row"/> for each row of a replica's state, in key order.</summary>
    /// <exception cref="StoreCorruptedException">
    /// A block of rows is damaged. <paramref name="row"/> was called for all rows before it.
    /// </exception>
    public void ReadState(StoredReplica replica, Action<StateRow> row)
    {
        var first = StoreKeys.Row(replica.Slot, replica.Generation, []);
        var end = StoreKeys.AfterRows(replica.Slot, replica.Generation);
        Read(database.State, first, end, replica.Name, (key, value) => row(new(key.AsMemory(StoreKeys.StatePrefixBytes), value)));
    }

    /// <summary>Closes the folder. Then a store can open it again.</summary>
    public void Dispose()
    {
        // This does not block, because nobody else uses the database.
        database.CloseAsync().GetAwaiter().GetResult();
        stopped.Dispose();
    }

    private BacklogRecord? BacklogOf(ReplicaName replica, uint slot)
    {
        try
        {
            return HardRecords.Get(database, database.Hard, StoreKeys.Backlog(slot), replica) is { } bytes
                ? BacklogBounds.Decode(bytes)
                : null;
        }
        catch (Exception exception) when (exception is CodecException or StoreCorruptedException)
        {
            // Verify reports it. A salvage needs no backlog, and must go on.
            return null;
        }
    }

    private ulong? LastIndexOf(ReplicaName replica, uint slot)
    {
        try
        {
            var last = database.LastKeyTo(database.Log, StoreKeys.Log(slot, ulong.MaxValue));
            return last is { Length: StoreKeys.LogKeyBytes } && StoreKeys.SlotOf(last) == slot ? StoreKeys.IndexOfLog(last) : null;
        }
        catch (RocksDbException exception)
        {
            throw HardRecords.Corrupted(database.Log, StoreKeys.Log(slot, ulong.MaxValue), replica, exception.Message, exception);
        }
    }

    private void ReadHard(Action<byte[], byte[]> row) => Read(database.Hard, [], [byte.MaxValue], null, row);

    private void Read(StoreDatabase.Family family, byte[] from, byte[] to, ReplicaName? replica, Action<byte[], byte[]> row)
    {
        var next = from;
        var snapshot = database.TakeSnapshot();
        try
        {
            database.Read(family, from, to, snapshot, (key, value) =>
            {
                row(key, value);
                next = key;
                return true;
            });
        }
        catch (RocksDbException exception)
        {
            throw HardRecords.Corrupted(family, next, replica, $"after it: {exception.Message}", exception);
        }
        finally
        {
            database.Release(snapshot);
        }
    }

    private static void RequireUndamagedTails(StoreFiles files)
    {
        foreach (var file in files.LogsAndManifests)
        {
            if (DamagedTail.Find(file) is { } offset)
            {
                throw new StoreCorruptedException(null, Path.GetFileName(file), $"at {offset}: acknowledged records follow a broken one");
            }
        }
    }

    /// <summary>Checks that the folder has exactly our column families. RocksDB itself would open any folder for reading.</summary>
    private static void RequireFamilies(string folder)
    {
        string[] known = [StoreDatabaseOptions.LogFamily, StoreDatabaseOptions.HardFamily, StoreDatabaseOptions.StateFamily];
        var present = StoreDatabaseOptions.FamiliesOf(folder).ToArray();
        if (known.Except(present).Any())
        {
            throw new StoreOpenException($"data folder {folder} holds no store: RocksDB made it, but not for this program");
        }

        if (present.Except(known).FirstOrDefault() is { } unknown)
        {
            throw new StoreOpenException(
                $"data folder {folder} was written by a newer program, which keeps '{unknown}' in it: look at it with that one");
        }
    }

    private static StoreIdentity Identify(StoreDatabase database, string folder)
    {
        var record = database.Get(database.Hard, StoreKeys.Identity);
        if (record is [> StoreRecords.LayoutVersion, ..])
        {
            throw new StoreOpenException(
                $"data folder {folder} has layout version {record[0]}, this program knows up to {StoreRecords.LayoutVersion}: "
                + "look at it with the newer program that wrote it");
        }

        return record is null
            ? throw HardRecords.Corrupted(database.Hard, StoreKeys.Identity, null, "it is missing: nobody knows whose store it is")
            : HardRecords.Decode(database.Hard, StoreKeys.Identity, null, record, StoreRecords.DecodeIdentity);
    }

    /// <summary>Returns our exception for an error of RocksDB. Its errors differ only in their texts.</summary>
    private static IOException Explain(string folder, string problem, Exception exception) => problem switch
    {
        _ when problem.StartsWith("Corruption", StringComparison.Ordinal) || problem.Contains("No such file", StringComparison.Ordinal) =>
            new StoreCorruptedException(null, "the database", problem, exception),
        _ => new StoreOpenException($"data folder {folder} cannot be read: {problem}", exception),
    };
}
