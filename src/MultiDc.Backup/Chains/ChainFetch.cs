using System.Globalization;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>Makes an ordinary backup in a folder from points.</summary>
internal sealed class ChainFetch(Bucket bucket, BackupFolder folder, Reporter progress)
{
    /// <summary>Such a backup is named by its newest point, so its name leads to the same points again.</summary>
    private const string IdFormat = "yyyy-MM-dd'T'HH-mm-ss.fff'Z'";

    /// <summary>The time of the newest point in the backup with this id. Null if the id is not that of such a backup.</summary>
    public static DateTimeOffset? TimeOf(string id) =>
        DateTimeOffset.TryParseExact(id, IdFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var at) ? at : null;

    /// <exception cref="BackupDamagedException">An object is missing, changed or foreign, or needs another key.</exception>
    public async Task<BackupManifest> RunAsync(PointChoice choice, bool isAll, CancellationToken cancellationToken)
    {
        using var opened = folder.Open();
        var fetched = new List<(ChainPoint Point, KeyspaceBackup Keyspace)>();
        foreach (var chosen in choice.Points)
        {
            fetched.Add(await FetchAsync(chosen, cancellationToken).ConfigureAwait(false));
        }

        var (from, to) = (fetched.Min(static one => one.Point.From), fetched.Select(static one => one.Point.To).Max());
        var stamp = to.UtcDateTime.ToString(IdFormat, CultureInfo.InvariantCulture);
        var id = Enumerable.Range(1, int.MaxValue).Select(number => number == 1 ? stamp : $"{stamp}-{number}")
            .First(candidate => !File.Exists(folder.ManifestOf(candidate)));
        var manifest = new BackupManifest(
            id, choice.Newest.ClusterId, from, choice.Instant ?? from, to, choice.Instant is not null,
            fetched.ConvertAll(static one => one.Keyspace))
        {
            Access = choice.Newest.Roles?.Where(role => isAll || fetched.Exists(one => one.Keyspace.Settings.Name == role.Keyspace))
                .ToArray(),
            Identity = choice.Newest.Identity,
        };
        manifest.Write(folder);
        return manifest;
    }

    /// <summary>Stores the parts of one point.</summary>
    public async Task<(ChainPoint Point, KeyspaceBackup Keyspace)> FetchAsync(ChosenPoint chosen, CancellationToken cancellationToken)
    {
        var name = chosen.Chain.Name.Keyspace;
        var parts = new List<BackupPart>();
        var keys = 0L;
        var bytes = 0L;
        await using var reader = new PointReader(bucket, chosen, folder.Path);
        var (point, settings) = await reader
            .OpenAsync(read => progress.Report(BackupStep.Reading, name, 0, bytes += read), cancellationToken).ConfigureAwait(false);
        using var writer = new PartWriter(folder, settings, part =>
        {
            parts.Add(part);
            progress.Report(BackupStep.Reading, name, keys += part.Keys, bytes += part.Bytes);
        });
        await reader.ReadAsync(entry => writer.Add(entry)).ConfigureAwait(false);
        writer.Finish();
        var ends = ChainLeases.EndsOf(parts.SelectMany(static part => part.Leases), point, reader.LeaseLengths);
        var keyspace = new KeyspaceBackup(settings, point.Cut.Revisions, keys, ends, parts);
        return (point, keyspace with { IsStaggered = !point.IsOneMoment, IsOneMoment = point.IsOneMoment });
    }
}
