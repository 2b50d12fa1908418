using MultiDc.Backup.Stores;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Reads the keys of one restore point, by applying the chain's changes to its full backup.</summary>
/// <param name="bucket">The bucket.</param>
/// <param name="chosen">The point.</param>
/// <param name="workFolder">For changes that do not fit into memory.</param>
internal sealed class PointReader(Bucket bucket, ChosenPoint chosen, string workFolder) : IAsyncDisposable
{
    private readonly ChangeSorter sorter = new(workFolder);
    private readonly Dictionary<LeaseOfShard, TimeSpan> leaseLengths = [];
    private IAsyncEnumerator<IReadOnlyList<BackupEntry>>? parts;
    private bool hasPart;
    private ChainPoint? point;
    private KeyspaceDescriptor? settings;

    public IReadOnlyDictionary<LeaseOfShard, TimeSpan> LeaseLengths => leaseLengths;

    /// <summary>Reads all changes, and reports the size of each segment's.</summary>
    /// <exception cref="BackupDamagedException">An object is missing, changed or foreign, or needs another key.</exception>
    public async Task<(ChainPoint Point, KeyspaceDescriptor Settings)> OpenAsync(Action<int> onBytes, CancellationToken cancellationToken)
    {
        parts = bucket.ReadPointAsync(chosen.Chain, chosen.Segment, OnSegment, cancellationToken).GetAsyncEnumerator(cancellationToken);

        // All segments come before the first part.
        hasPart = await parts.MoveNextAsync().ConfigureAwait(false);
        return (point!, settings!);

        ValueTask OnSegment(string place, Segment segment)
        {
            Add(place, segment);
            onBytes(segment.Changes.Length);
            return ValueTask.CompletedTask;
        }
    }

    /// <summary>Writes all entries in key order. Call it once, after <see cref="OpenAsync"/>.</summary>
    /// <inheritdoc cref="OpenAsync" path="/exception"/>
    public async Task ReadAsync(Action<BackupEntry> write)
    {
        using var merge = new PartMerge(sorter.Read(), write);
        for (; hasPart; hasPart = await parts.MoveNextAsync().ConfigureAwait(false))
        {
            merge.Add(parts!.Current);
        }

        merge.Finish();
    }

    public async ValueTask DisposeAsync()
    {
        if (parts is not null)
        {
            await parts.DisposeAsync().ConfigureAwait(false);
        }

        sorter.Dispose();
    }

    private void Add(string place, Segment segment)
    {
        point ??= segment.Point ?? throw new BackupDamagedException($"{place} has no restore point");
        settings ??= BackupManifest.FromJson(point.Settings);
        foreach (var (lease, length) in segment.Leases.Lengths)
        {
            leaseLengths.TryAdd(lease, length);
        }

        foreach (var change in segment.ReadChanges(place))
        {
            if (point.Cut.Contains(new(settings.ShardOf(change.Key.Span).Number, change.Revision)))
            {
                sorter.Add(change);
            }
        }
    }
}
