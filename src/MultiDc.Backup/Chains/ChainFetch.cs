using System.Globalization;
using MultiDc.Backup.Stores;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Makes an ordinary backup in a folder from points.</summary>
internal sealed class ChainFetch(Bucket bucket, BackupFolder folder, Reporter progress)
{
    /// <summary>Such a backup is named by its newest point, so its name leads to the same points again.</summary>
    public const string IdFormat = "yyyy-MM-dd'T'HH-mm-ss.fff'Z'";

    /// <exception cref="BackupDamagedException">An object is missing, changed or foreign, or needs another key.</exception>
    public async Task<BackupManifest> RunAsync(PointChoice choice, bool isAll, CancellationToken cancellationToken)
    {
        using var opened = folder.Open();
        var fetched = new List<(ChainPoint Point, KeyspaceBackup Keyspace)>();
        foreach (var chosen in choice.Points)
        {
            fetched.Add(await FetchAsync(chosen, cancellationToken).ConfigureAwait(false));
        }

        var (from, to) = (fetched.Min(static one => one.Point.From), choice.Newest.To);
        var stamp = to.UtcDateTime.ToString(IdFormat, CultureInfo.InvariantCulture);
        var id = Enumerable.Range(1, int.MaxValue).Select(number => number == 1 ? stamp : $"{stamp}-{number}")
            .First(candidate => !File.Exists(folder.ManifestOf(candidate)));
        var manifest =
            new BackupManifest(id, choice.Newest.ClusterId, from, from, to, false, fetched.ConvertAll(static one => one.Keyspace))
        {
            Access = choice.Newest.Roles?.Where(role => isAll || fetched.Exists(one => one.Keyspace.Settings.Name == role.Keyspace))
                .ToArray(),
        };
        manifest.Write(folder);
        return manifest;
    }

    /// <summary>Stores the parts of one point.</summary>
    public async Task<(ChainPoint Point, KeyspaceBackup Keyspace)> FetchAsync(ChosenPoint chosen, CancellationToken cancellationToken)
    {
        using var sorter = new ChangeSorter(folder.Path);
        var (lengths, parts, name) = (new Dictionary<LeaseOfShard, TimeSpan>(), new List<BackupPart>(), chosen.Chain.Name.Keyspace);
        var (point, settings, keys, bytes) = ((ChainPoint?)null, (KeyspaceDescriptor?)null, 0L, 0L);
        await using var scanned = bucket.ReadPointAsync(chosen.Chain, chosen.Segment, Add, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);

        // All segments come before the first part.
        var hasMore = await scanned.MoveNextAsync().ConfigureAwait(false);
        using var writer = new PartWriter(folder, settings!, part =>
        {
            parts.Add(part);
            progress.Report(BackupStep.Reading, name, keys += part.Keys, bytes += part.Bytes);
        });
        using var merge = new PartMerge(sorter.Read(), writer);
        for (; hasMore; hasMore = await scanned.MoveNextAsync().ConfigureAwait(false))
        {
            merge.Add(scanned.Current);
        }

        merge.Finish();
        var ends = ChainLeases.EndsOf(parts.SelectMany(static part => part.Leases), point!, lengths);
        return (point!, new(settings!, point!.Cut.Revisions, keys, ends, parts));

        void Add(string place, Segment segment)
        {
            point ??= segment.Point ?? throw new BackupDamagedException($"{place} has no restore point");
            settings ??= BackupManifest.FromJson(point.Settings);
            foreach (var (lease, length) in segment.Leases.Lengths)
            {
                lengths.TryAdd(lease, length);
            }

            foreach (var change in segment.ReadChanges(place))
            {
                if (point.Cut.Contains(new(settings.ShardOf(change.Key.Span).Number, change.Revision)))
                {
                    sorter.Add(change);
                }
            }

            progress.Report(BackupStep.Reading, name, 0, bytes += segment.Changes.Length);
        }
    }
}
