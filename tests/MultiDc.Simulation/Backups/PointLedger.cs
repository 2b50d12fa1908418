using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;

namespace MultiDc.Simulation.Backups;

/// <summary>A segment in the bucket.</summary>
internal sealed class StoredSegment(ChainName chain, SegmentName segment, ModelSystem writer, TimeSpan storedAt)
{
    public ChainName Chain => chain;

    public SegmentName Segment => segment;

    /// <summary>The system that has stored it.</summary>
    public ModelSystem Writer => writer;

    /// <summary>In true time.</summary>
    public TimeSpan StoredAt => storedAt;

    public string Name { get; } = chain.Log + segment;

    /// <summary>When the last write in its point was committed. Null until the point has been restored.</summary>
    public TimeSpan? LastWrite { get; set; }

    /// <summary>The revisions of its point. Null until the point has been restored.</summary>
    public WatchToken? Revisions { get; set; }

    /// <summary>When its point was found to be unreadable, after damage to its chain.</summary>
    public TimeSpan? UnreadableSince { get; set; }
}

/// <summary>Restores every point that the bucket lists, and compares it with the model.</summary>
internal sealed class PointLedger(BackupWorld world)
{
    private const string Check = "PointsRestore";

    private readonly Dictionary<string, StoredSegment> segments = [];
    private readonly HashSet<ChainName> damaged = [];
    private readonly List<StoredSegment> due = [];

    /// <summary>The segments that are in the bucket now.</summary>
    public IEnumerable<StoredSegment> Segments => segments.Values.Where(one => world.Bucket.Objects.ContainsKey(one.Name));

    public IEnumerable<StoredSegment> Points => Segments.Where(static one => one.Segment.HasPoint);

    public IReadOnlyCollection<ChainName> Damaged => damaged;

    public static ChainName? ChainOf(string name) =>
        name.Split('/') is ["chains", var keyspace, var chain, ..] ? ChainName.Parse(keyspace, chain) : null;

    /// <summary>Returns how a restore differs from a state, or null if they are equal.</summary>
    public static string? DescribeDifference(List<BackupEntry> restored, IDictionary<string, KeyValueEntry> state)
    {
        foreach (var entry in restored)
        {
            var key = ModelKeyspace.TextOf(entry.Key);
            if (!state.TryGetValue(key, out var expected) || !expected.Value.Span.SequenceEqual(entry.Value!.Value.Span))
            {
                return $"key {key} should be absent, or have another value";
            }
        }

        var keys = restored.DistinctBy(static entry => ModelKeyspace.TextOf(entry.Key)).Count();
        return keys == state.Count && keys == restored.Count ? null : $"it has {restored.Count} keys instead of {state.Count}";
    }

    /// <exception cref="BackupDamagedException">It cannot be read.</exception>
    public static async Task<(ChainPoint Point, List<BackupEntry> Entries)> RestoreAsync(Bucket bucket, ChosenPoint chosen)
    {
        await using var reader = new PointReader(bucket, chosen, Path.GetTempPath());
        var (point, _) = await reader.OpenAsync(static _ => { }, default);
        var entries = new List<BackupEntry>();
        await reader.ReadAsync(entries.Add);
        return (point, entries);
    }

    /// <summary>True if a message is about a chain that the run itself has damaged or forgotten.</summary>
    public bool NamesDamagedChain(string message) => damaged.Any(chain => message.Contains($"{chain}", StringComparison.Ordinal));

    public StoredSegment? Find(string name) => segments.GetValueOrDefault(name);

    /// <summary>Somebody other than a writer has changed or deleted an object of a chain, so its points may be unreadable.</summary>
    public void NoteDamage(ChainName chain)
    {
        damaged.Add(chain);
        CheckAgain(chain);
    }

    public void NoteStored(string name, ModelSystem writer)
    {
        if (ChainOf(name) is not { } chain || SegmentName.Parse(name[(name.LastIndexOf('/') + 1)..]) is not { } segment)
        {
            return;
        }

        var stored = segments[name] = new(chain, segment, writer, world.Events.Now);
        if (segment.HasPoint)
        {
            due.Add(stored);
        }
    }

    /// <summary>The points that a deletion leaves must still be whole.</summary>
    public void NoteDeleted(string name)
    {
        if (ChainOf(name) is { } chain)
        {
            CheckAgain(chain);
        }
    }

    /// <summary>Restores the points that were stored, or whose chain has lost an object, since the last call.</summary>
    public async Task CheckAsync()
    {
        var points = due.FindAll(one => world.Bucket.Objects.ContainsKey(one.Name));
        due.Clear();
        foreach (var stored in points)
        {
            try
            {
                var (point, entries) = await RestoreAsync(world.Reader, new(new(stored.Chain, []), stored.Segment));
                Compare(stored, point, entries);
                world.Counts.Hit("PointRestored");
            }
            catch (BackupDamagedException) when (damaged.Contains(stored.Chain))
            {
                stored.UnreadableSince ??= world.Events.Now;
            }
            catch (BackupDamagedException exception)
            {
                world.Report(Check, $"{stored.Name} is listed, but {exception.Message}");
            }
        }
    }

    private void CheckAgain(ChainName chain) => due.AddRange(Points.Where(one => one.Chain == chain && !due.Contains(one)).ToArray());

    private void Compare(StoredSegment stored, ChainPoint point, List<BackupEntry> entries)
    {
        var revisions = point.Cut.Revisions;
        if (stored.Writer.FindGroup(revisions.Keyspace) is not { } keyspace || keyspace.StateAt(revisions) is not { } state)
        {
            world.Report(Check, $"{stored.Name} has the revisions {revisions}, which {stored.Writer} has never had");
            return;
        }

        if (DescribeDifference(entries, state) is { } difference)
        {
            world.Report(Check, $"{stored.Name} is not the state of {stored.Writer} at {revisions}: {difference}");
        }

        stored.Revisions = revisions;
        stored.LastWrite = keyspace.LastWriteIn(revisions);
        var lacksEarlierWrite = keyspace.FirstWriteAfter(revisions) is { } lacking && world.TimeOf(lacking) < point.From;
        if (!world.Faults.HasSteppedClock && (lacksEarlierWrite || world.TimeOf(stored.LastWrite.Value) > point.To))
        {
            world.Report("PointTimes", $"{stored.Name} is not a state between {point.From:O} and {point.To:O}");
        }
    }
}
