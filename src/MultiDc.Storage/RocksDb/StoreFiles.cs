using System.Text.RegularExpressions;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>The files of a store in a folder. Other files, and folders such as <c>lost+found</c>, do not count.</summary>
internal sealed partial class StoreFiles
{
    private const string Current = "CURRENT";
    private const string FirstManifest = "MANIFEST-000001";

    private readonly string folder;
    private readonly Dictionary<string, long> lengths;

    /// <summary>Lists the files that the folder has now.</summary>
    public StoreFiles(string folder)
    {
        this.folder = folder;
        lengths = new DirectoryInfo(folder).EnumerateFiles().Where(static file => OwnName().IsMatch(file.Name))
            .ToDictionary(static file => file.Name, LengthOf, StringComparer.Ordinal);
    }

    public bool HasCurrent => lengths.ContainsKey(Current);

    /// <summary>The paths of the write-ahead logs and the manifests.</summary>
    public IEnumerable<string> LogsAndManifests => Logs.Concat(Manifests).Select(name => Path.Combine(folder, name));

    /// <summary>Whether RocksDB got beyond the files that it writes before its first <c>CURRENT</c>.</summary>
    public bool HadCurrent => lengths.Keys.Any(static name => name != FirstManifest);

    /// <summary>Whether an identity was written here: there is a table, or the mark that follows the identity.</summary>
    public bool HadIdentity =>
        lengths.Keys.Any(static name => name == StoreMark.FileName || name.EndsWith(".sst", StringComparison.Ordinal));

    /// <summary>Whether a write-ahead log has content.</summary>
    public bool HasLoggedWrites => Logs.Any(name => lengths[name] > 0);

    /// <summary>Whether all write-ahead logs are gone. RocksDB creates one before its options, and keeps one from then on.</summary>
    public bool LacksLog => !Logs.Any() && lengths.Keys.Any(static name => name.StartsWith("OPTIONS-", StringComparison.Ordinal));

    /// <summary>What is wrong if there is no <c>CURRENT</c>, and how to write it again if that is possible.</summary>
    public string MissingCurrent => Manifests.ToArray() is [var only]
        ? $"its file {Current} is missing. If no other file is, run this command in the folder to fix it: echo {only} > {Current}"
        : $"its file {Current} is missing";

    private IEnumerable<string> Logs => lengths.Keys.Where(static name => name.EndsWith(".log", StringComparison.Ordinal));

    private IEnumerable<string> Manifests => lengths.Keys.Where(static name => name.StartsWith("MANIFEST-", StringComparison.Ordinal));

    /// <summary>The number and the length of the manifest that <c>CURRENT</c> names.</summary>
    public static (ulong Number, long Bytes) ManifestOf(string folder)
    {
        var name = File.ReadAllText(Path.Combine(folder, Current)).TrimEnd();
        return name.Split('-') is ["MANIFEST", var digits] && ulong.TryParse(digits, out var number)
            ? (number, LengthOf(new(Path.Combine(folder, name))))
            : throw new IOException($"{Current} names no manifest");
    }

    /// <summary>
    /// Describes what the files have lost although RocksDB opens them. It takes a shortened log or manifest for the end of its writes, and
    /// looks at most tables only when it reads them. Null if no loss is known.
    /// </summary>
    /// <param name="opened">The database, opened for reading.</param>
    /// <param name="storeId">The id of the store.</param>
    public string? DescribeLoss(RocksDb opened, Guid storeId)
    {
        foreach (var table in opened.GetLiveFilesMetadata() ?? [])
        {
            var name = Path.GetFileName(table.FileMetadata.FileName);
            if (!lengths.TryGetValue(name, out var bytes) || (ulong)bytes != table.FileMetadata.FileSize)
            {
                return $"its file {name} is missing, or does not have {table.FileMetadata.FileSize} bytes";
            }
        }

        var mark = StoreMark.Read(folder) is { } found && found.StoreId == storeId ? found : default;
        var manifest = ManifestOf(folder);
        return LacksLog ? "its write-ahead log, a file such as 000004.log, is missing"
            : opened.GetLatestSequenceNumber() < mark.Sequence
                ? "acknowledged writes are missing: its newest write-ahead log (*.log) is gone or cut short"
            : manifest.Number < mark.Manifest || (manifest.Number == mark.Manifest && manifest.Bytes < mark.ManifestBytes)
                ? $"its file MANIFEST-{mark.Manifest:D6} had {mark.ManifestBytes} bytes, and is gone or cut short"
            : null;
    }

    // A link has a length of its own.
    private static long LengthOf(FileInfo file) => (file.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? file).Length;

    [GeneratedRegex($"^(?:[0-9]{{6,}}\\.(?:log|sst)|(?:MANIFEST|OPTIONS)-[0-9]{{6,}}|{Current}|{StoreMark.FileName})$")]
    private static partial Regex OwnName();
}
