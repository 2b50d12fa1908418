using System.Security.Cryptography;
using System.Text;

namespace MultiDc.Backup;

/// <summary>
/// A folder with backups of one system: <c>backups/ID.jsonl</c> lists what belongs to a backup, <c>parts/xx/HASH</c> has the keys and
/// values, <c>unfinished</c> is what <c>create</c> needs to go on after it was ended, and <c>format</c> shows that the folder is one of
/// these.
/// </summary>
internal sealed class BackupFolder(string path)
{
    /// <summary>How the names of <see cref="PartList"/> files in <see cref="Unfinished"/> end.</summary>
    public const string PartListEnding = ".parts";

    private const string Format = "multidc-backup 1\n";
    private const string TemporaryEnding = ".new";
    private const string ManifestEnding = ".jsonl";

    public string Path => path;

    /// <summary>What an unfinished backup needs.</summary>
    public string Unfinished => System.IO.Path.Combine(path, "unfinished");

    private string Manifests => System.IO.Path.Combine(path, "backups");

    private string Parts => System.IO.Path.Combine(path, "parts");

    private string FormatFile => System.IO.Path.Combine(path, "format");

    /// <summary>Creates the folder if necessary, and keeps other processes from writing to it until the result is disposed.</summary>
    /// <exception cref="BackupException">The folder cannot be used.</exception>
    public IDisposable Open()
    {
        try
        {
            if (!File.Exists(FormatFile))
            {
                Begin();
            }
            else if (File.ReadAllText(FormatFile) is var format && format != Format)
            {
                throw new BackupException(
                    BackupError.FolderUnusable,
                    $"{FormatFile} has {Shown.Quoted(format.Trim())}, and this version of multidc writes {Shown.Quoted(Format.Trim())}");
            }

            PrivateFolder.Create(Manifests);
            PrivateFolder.Create(Parts);
            DurableFolder.Sync(path);
            return new FileStream(System.IO.Path.Combine(path, "lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new BackupException(
                BackupError.FolderUnusable,
                $"the folder {path} cannot be used, or another backup is being written to it: {exception.Message}",
                exception);
        }
    }

    /// <summary>The ids of all complete backups, oldest first.</summary>
    /// <exception cref="BackupException">The folder has no backups.</exception>
    public IReadOnlyList<string> List()
    {
        if (!Directory.Exists(Manifests))
        {
            throw new BackupException(
                BackupError.FolderUnusable,
                Directory.Exists(path) ? $"{path} is not a folder of 'multidc backup create': it has no folder 'backups'"
                    : $"there is no folder {path}");
        }

        return
        [
            .. Directory.EnumerateFiles(Manifests, $"*{ManifestEnding}")
                .Select(static file => System.IO.Path.GetFileNameWithoutExtension(file))
                .Where(name => BackupIds.IsId(name) || BeginsAsBackup(ManifestOf(name)))

                // A renamed backup keeps its parts, but its name does not say that it is the newest.
                .OrderBy(BackupIds.IsId)

                // Several backups of the same second have numbers.
                .ThenBy(static id => id.Split('Z')[0], StringComparer.Ordinal)
                .ThenBy(static id => id.Length)
                .ThenBy(static id => id, StringComparer.Ordinal),
        ];
    }

    /// <summary>The path of the file that lists what belongs to a backup.</summary>
    public string ManifestOf(string id) => System.IO.Path.Combine(Manifests, id + ManifestEnding);

    /// <summary>Lists a backup, which makes it complete. Its parts and the list survive a loss of power.</summary>
    public void Add(string id, IEnumerable<BackupPart> parts, ReadOnlySpan<byte> manifest)
    {
        foreach (var folder in parts.Select(part => System.IO.Path.GetDirectoryName(FileOf(part))!).Distinct())
        {
            DurableFolder.Sync(folder);
        }

        DurableFolder.Sync(Parts);
        WriteWhole(ManifestOf(id), manifest);
        DurableFolder.Sync(Manifests);
    }

    /// <summary>
    /// Writes a file that either has all its content or does not exist, even after a loss of power. Until its folder is synced, it may not
    /// exist.
    /// </summary>
    public static void WriteWhole(string file, ReadOnlySpan<byte> content, string temporaryEnding = TemporaryEnding)
    {
        var unfinished = file + temporaryEnding;
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.Write, Share = FileShare.None, BufferSize = 0, Options = FileOptions.WriteThrough,
        };

        // The folders are private. If the owner opens them to a group, its members can copy the backups.
        using (var stream = PrivateFile.Open(unfinished, options, PrivateFile.OwnerOnly | UnixFileMode.GroupRead))
        {
            stream.Write(content);
        }

        DurableFolder.SyncWritten(unfinished);
        File.Move(unfinished, file, overwrite: true);
    }

    /// <summary>Stores a part, unless the folder has it. A damaged file of an earlier backup is replaced.</summary>
    public void Store(BackupPart part, ReadOnlySpan<byte> content)
    {
        var file = FileOf(part);
        if (!File.Exists(file) || !File.ReadAllBytes(file).AsSpan().SequenceEqual(content))
        {
            Directory.CreateDirectory(System.IO.Path.GetDirectoryName(file)!);
            WriteWhole(file, content);
        }
    }

    /// <summary>Calls <see cref="Store"/> on a thread of its own, because a sync would block a thread of the pool.</summary>
    public Task StoreAsync(BackupPart part, byte[] content) => Task.Factory.StartNew(
        () => Store(part, content), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Reads and checks a part.</summary>
    /// <param name="part">The part.</param>
    /// <param name="after">The last key of the part before it. Null: there is none, or it does not matter.</param>
    /// <exception cref="BackupDamagedException">It is missing or damaged.</exception>
    public IReadOnlyList<BackupEntry> Read(BackupPart part, byte[]? after = null)
    {
        var file = FileOf(part);
        byte[] content;
        try
        {
            using var stream = File.OpenRead(file);
            if (stream.Length != part.Bytes)
            {
                throw new BackupDamagedException($"{file} has {stream.Length} bytes instead of {part.Bytes}");
            }

            content = new byte[part.Bytes];
            stream.ReadExactly(content);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new BackupDamagedException($"{file} cannot be read: {exception.Message}");
        }

        return Parse(file, content, part, after);
    }

    /// <summary>Checks the content of a part, and returns its entries.</summary>
    /// <exception cref="BackupDamagedException">It is damaged.</exception>
    public static IReadOnlyList<BackupEntry> Parse(string file, byte[] content, BackupPart part, byte[]? after)
    {
        var isWhole = Convert.ToHexStringLower(SHA256.HashData(content)) == part.Sha256;
        if (!content.AsSpan().StartsWith(PartCutter.Format))
        {
            throw new BackupDamagedException($"{file} is damaged in its first {PartCutter.Format.Length} bytes, which name its format");
        }

        var entries = new List<BackupEntry>(Math.Min(part.Keys, part.Bytes / EntryCodec.HeaderBytes));
        for (var at = PartCutter.Format.Length; at < content.Length;)
        {
            if (!EntryCodec.TryRead(content.AsMemory(at), out var entry, out var length) || entry.Value is null)
            {
                var where = entries.Count == 0 ? "in its first entry" : $"in the entry after key {Shown.Quoted(entries[^1].Key.Span)}";
                throw new BackupDamagedException($"{file} is damaged between byte {at} and byte {at + length}, {where}");
            }

            if ((entries.Count > 0 ? entries[^1].Key.Span : after).SequenceCompareTo(entry.Key.Span) >= 0)
            {
                throw new BackupDamagedException($"{file} has keys that are not in order, at byte {at}");
            }

            entries.Add(entry);
            at += length;
        }

        return isWhole && entries.Count == part.Keys && entries[^1].Key.Span.SequenceEqual(part.Last) ? entries
            : throw new BackupDamagedException(
                $"{file} is not the part that belongs here: its SHA-256, its last key or its number of keys does not match");
    }

    /// <summary>The names of all parts that belong to a complete backup.</summary>
    /// <exception cref="BackupDamagedException">The list of a backup cannot be read.</exception>
    public HashSet<string> UsedParts() => List()
        .SelectMany(id => BackupManifest.Read(this, id).Keyspaces)
        .SelectMany(static keyspace => keyspace.Parts.Select(static part => part.Sha256))
        .ToHashSet(StringComparer.Ordinal);

    /// <summary>The names of all parts that an unfinished backup has.</summary>
    /// <exception cref="BackupDamagedException">One of its lists cannot be read.</exception>
    public IEnumerable<string> UnfinishedParts() => !Directory.Exists(Unfinished) ? []
        : Directory.EnumerateFiles(Unfinished, $"*{PartListEnding}")
            .Where(static file => !System.IO.Path.GetFileName(file).StartsWith("._", StringComparison.Ordinal))
            .SelectMany(static file => PartList.Read(file).Parts).Select(static part => part.Sha256);

    /// <summary>Deletes all other parts. Files that are no parts stay, and links are not followed.</summary>
    public void DeletePartsExcept(IReadOnlySet<string> used)
    {
        var ownOnly = new EnumerationOptions { AttributesToSkip = FileAttributes.ReparsePoint, IgnoreInaccessible = false };
        foreach (var folder in Directory.EnumerateDirectories(Parts, "??", ownOnly))
        {
            foreach (var file in Directory.EnumerateFiles(folder, "*", ownOnly))
            {
                // One with the ending is from a process that was ended there.
                var name = System.IO.Path.GetFileName(file);
                var part = name.EndsWith(TemporaryEnding, StringComparison.Ordinal) ? name[..^TemporaryEnding.Length] : name;
                if (BackupPart.IsName(part) && !used.Contains(name))
                {
                    File.Delete(file);
                }
            }
        }
    }

    // Other programs add files of their own, such as the ._NAME of macOS.
    private static bool BeginsAsBackup(string file)
    {
        var expected = """{"type":"backup","""u8;
        var beginning = new byte[expected.Length];
        using var stream = File.OpenRead(file);
        stream.ReadAtLeast(beginning, beginning.Length, throwOnEndOfStream: false);
        return expected.SequenceEqual(beginning);
    }

    // The file is what allows later calls to delete parts here. So the folder must be empty before.
    private void Begin()
    {
        if (EmptyFolder.ContentsOf(path).Any(entry => entry != FormatFile + TemporaryEnding))
        {
            throw new BackupException(
                BackupError.FolderUnusable, $"{path} has other files and no backups. Name an empty folder, or one that does not exist");
        }

        PrivateFolder.Create(path);
        WriteWhole(FormatFile, Encoding.ASCII.GetBytes(Format));
        if (System.IO.Path.GetDirectoryName(System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(path))) is { } above)
        {
            DurableFolder.Sync(above);
        }
    }

    private string FileOf(BackupPart part) => System.IO.Path.Combine(Parts, part.Sha256[..2], part.Sha256);
}
