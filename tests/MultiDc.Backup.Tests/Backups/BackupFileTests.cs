using System.Text;
using MultiDc.Client;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>The files of a backup: their bytes, and what is said when they are damaged.</summary>
public sealed class BackupFileTests : IDisposable
{
    // A backup of format 1, which every version reads.
    private static readonly string Golden = Repository.PathOf("tests", "MultiDc.Backup.Tests", "Backups", "Golden");

    private readonly TestBackups backups = new(new BusySystem(TimeProvider.System));

    public BackupFileTests() => backups.Folder.Open().Dispose();

    public void Dispose() => backups.Dispose();

    [Fact]
    [Trait("Check", "true")]
    public void A_backup_has_the_same_bytes_as_ever_except_for_its_formats()
    {
        var manifest = backups.Folder.ManifestOf(Store().Id);
        var files = FilesIn(backups.Path).Where(static file => file != "lock").ToArray();
        Assert.Equal(FilesIn(Golden), files);
        Assert.All(files.Where(static file => !file.EndsWith(".jsonl", StringComparison.Ordinal)), file =>
            Assert.Equal(File.ReadAllBytes(Path.Combine(Golden, file)), File.ReadAllBytes(Path.Combine(backups.Path, file))));
        Assert.Equal(File.ReadAllBytes($"{Golden}-format-3.jsonl"), File.ReadAllBytes(manifest));
    }

    [Fact]
    public void A_backup_of_format_1_is_read_whole()
    {
        var written = Store();
        var manifest = backups.Folder.ManifestOf(written.Id);
        File.Copy(Path.Combine(Golden, Path.GetRelativePath(backups.Path, manifest)), manifest, overwrite: true);

        (backups.Newest with { Id = "2026-12-23T00-00-00Z" }).Write(backups.Folder);
        (written with { Id = "2026-12-24T00-00-00Z" }).Write(backups.Folder);

        Assert.Equal(LinesOf("2026-12-24T00-00-00Z"), LinesOf("2026-12-23T00-00-00Z"));

        // The last line is a checksum, which includes the name.
        IEnumerable<string> LinesOf(string id) =>
            File.ReadAllLines(backups.Folder.ManifestOf(id))[..^1].Select(line => line.Replace(id, "", StringComparison.Ordinal));
    }

    private static string[] FilesIn(string folder) =>
    [
        .. Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Select(file => Path.GetRelativePath(folder, file))
            .Order(StringComparer.Ordinal),
    ];

    private string PartFile() => Directory.GetFiles(Path.Combine(backups.Path, "parts"), "*", SearchOption.AllDirectories).Single();

    private BackupManifest Store()
    {
        var keyspace = KeyspaceDescriptor.OfRanges("orders", ["m"u8.ToArray()]) with
        {
            Datacenters = [new("dc1"), new("dc2"), new("dc3")],
            PreferredLeaders = [new("dc2")],
            MaxValueBytes = 4096,
            Incarnation = 17,
        };
        var parts = new List<BackupPart>();
        using var writer = new PartWriter(backups.Folder, keyspace, parts.Add);

        // A key with a lease, an empty value, and a key that is no text.
        writer.Add(new("a"u8.ToArray(), "1"u8.ToArray(), 5, 4));
        writer.Add(new("n"u8.ToArray(), Array.Empty<byte>(), 6, 0));
        writer.Add(new(new byte[] { 0xFF, 0x00 }, "3"u8.ToArray(), 7, 0));
        writer.Finish();
        var at = new DateTimeOffset(2026, 12, 22, 14, 2, 3, 100, TimeSpan.Zero);
        var leases = new Dictionary<LeaseOfShard, DateTimeOffset> { [new(0, 4)] = at.AddMinutes(20) };
        var revisions = WatchToken.OfAllShards(keyspace.Group, [new(5), new(9)]);
        var manifest = new BackupManifest(
            "2026-12-22T14-02-03Z", "shop", at.AddMinutes(-2), at, at.AddMilliseconds(4), false,
            [new(keyspace, revisions, 3, leases, parts)]);
        manifest.Write(backups.Folder);
        return manifest;
    }

    [Fact]
    public void What_was_written_is_read_and_the_settings_are_complete()
    {
        var written = Store();
        var read = backups.Newest;
        Assert.Equal(written.Keyspaces[0].Settings with { Incarnation = 0 }, read.Keyspaces[0].Settings);
        Assert.Equal(written.Keyspaces[0].Revisions, read.Keyspaces[0].Revisions);
        Assert.Equal(written.Keyspaces[0].Leases, read.Keyspaces[0].Leases);
        Assert.Equal((written.From, written.To, written.Keys), (read.From, read.To, read.Keys));
        Assert.Equal([5UL, 6UL, 7UL], backups.Folder.Read(read.Keyspaces[0].Parts.Single()).Select(static entry => entry.Revision));
    }

    [Fact]
    public async Task A_flipped_bit_anywhere_is_found_and_its_place_named()
    {
        Store();
        var file = PartFile();
        var whole = await File.ReadAllBytesAsync(file);
        for (var at = 0; at < whole.Length; at++)
        {
            var damaged = whole.ToArray();
            damaged[at] ^= (byte)(1 << (at % 8));
            await File.WriteAllBytesAsync(file, damaged);
            foreach (var read in new Func<Task>[] { () => backups.Repository.VerifyAsync(), () => backups.RestoreAsync() })
            {
                var damage = Assert.Single((await FailsAsync(BackupError.Damaged, read())).Damage);
                Assert.Empty(backups.Restored);
                Assert.StartsWith($"{file} is damaged ", damage, StringComparison.Ordinal);
                Assert.EndsWith("It has 3 keys up to base64:/wA= of keyspace 'orders'", damage, StringComparison.Ordinal);
                if (at >= PartCutter.Format.Length)
                {
                    var place = System.Text.RegularExpressions.Regex.Match(damage, "between byte ([0-9]+) and byte ([0-9]+)").Groups;
                    Assert.InRange(at, int.Parse(place[1].Value), int.Parse(place[2].Value) - 1);
                }
            }
        }

        await File.WriteAllBytesAsync(file, whole[..^1]);
        Assert.Contains($"{file} has {whole.Length - 1} bytes instead of {whole.Length}", await DamageAsync(), StringComparison.Ordinal);
        File.Delete(file);
        Assert.Contains($"{file} cannot be read: ", await DamageAsync(), StringComparison.Ordinal);

        async Task<string> DamageAsync() => Assert.Single((await FailsAsync(BackupError.Damaged, backups.Repository.VerifyAsync())).Damage);
    }

    [Fact]
    public Task A_damaged_list_is_never_taken_for_a_backup() => DamageListAsync(stepBytes: 13);

    [Fact]
    [Trait("Tier", "cluster")]
    public Task Damage_at_every_byte_of_a_list_is_found() => DamageListAsync(stepBytes: 1);

    private async Task DamageListAsync(int stepBytes)
    {
        Store();
        var file = backups.Folder.ManifestOf("2026-12-22T14-02-03Z");
        var whole = await File.ReadAllBytesAsync(file);
        for (var at = 0; at < whole.Length; at += stepBytes)
        {
            var damaged = whole.ToArray();
            damaged[at] ^= (byte)(1 << (at % 7));
            await File.WriteAllBytesAsync(file, damaged);
            var flipped = await FailsAsync(BackupError.Damaged, backups.Repository.VerifyAsync());
            Assert.True(flipped.Message.Contains(file, StringComparison.Ordinal), $"{at}: {flipped.Message}");

            await File.WriteAllBytesAsync(file, whole[..at]);
            var cut = Assert.Throws<BackupException>(() => backups.Repository.GetInfo());
            Assert.True(cut.Error == BackupError.Damaged && cut.Message.Contains(file, StringComparison.Ordinal), $"{at}: {cut}");
        }

        var later = Encoding.UTF8.GetString(whole).Replace("\"format\":3,\"id\"", "\"format\":4,\"id\"", StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, later);
        Assert.Equal(
            $"{file} has format 4, and this version of multidc reads formats 1 to 3",
            Assert.Throws<BackupException>(() => backups.Repository.GetInfo()).Message);
    }

    [Fact]
    public async Task A_foreign_folder_is_neither_read_nor_written()
    {
        Directory.Delete(backups.Path, recursive: true);
        var absent = Assert.Throws<BackupException>(backups.Repository.ListIds);
        Assert.Equal((BackupError.FolderUnusable, $"there is no folder {backups.Path}"), (absent.Error, absent.Message));
        Directory.CreateDirectory(backups.Path);
        await File.WriteAllTextAsync(Path.Combine(backups.Path, "letter.txt"), "Dear Ann");
        Assert.Equal(
            $"{backups.Path} is not a folder of 'multidc backup create': it has no folder 'backups'",
            (await FailsAsync(BackupError.FolderUnusable, backups.Repository.VerifyAsync())).Message);
        var failure = await FailsAsync(BackupError.FolderUnusable, backups.CreateAsync());
        Assert.StartsWith($"{backups.Path} has other files and no backups", failure.Message, StringComparison.Ordinal);
        Assert.Equal(["letter.txt"], Directory.GetFileSystemEntries(backups.Path).Select(Path.GetFileName));

        // Another program may keep its files in folders of the same names.
        Directory.CreateDirectory(Path.Combine(backups.Path, "backups"));
        Directory.CreateDirectory(Path.Combine(backups.Path, "parts"));
        await FailsAsync(BackupError.FolderUnusable, backups.CreateAsync());
        Assert.Equal(["backups", "letter.txt", "parts"], Directory.GetFileSystemEntries(backups.Path).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task The_root_of_a_new_volume_counts_as_empty()
    {
        var system = new BusySystem(TimeProvider.System);
        await system.CreateKeyspaceAsync("k", 1);
        using var volume = new TestBackups(system);
        Directory.CreateDirectory(Path.Combine(volume.Path, "lost+found"));

        await volume.CreateAsync();
        Assert.Single(volume.Folder.List());
    }

    [Fact]
    public async Task A_folder_of_a_later_version_is_not_written()
    {
        var file = Path.Combine(backups.Path, "format");
        await File.WriteAllTextAsync(file, "multidc-backup 2\n");
        Assert.Equal(
            $"{file} has 'multidc-backup 2', and this version of multidc writes 'multidc-backup 1'",
            (await FailsAsync(BackupError.FolderUnusable, backups.CreateAsync())).Message);
    }

    [Fact]
    public void Only_the_owner_can_read_a_new_folder() =>
        Assert.All(Directory.GetDirectories(backups.Path).Append(backups.Path), static folder => Assert.True(
            OperatingSystem.IsWindows()
            || File.GetUnixFileMode(folder) == (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute)));

    [Fact]
    public void Backups_of_the_same_second_are_listed_in_their_order()
    {
        const string First = "2026-12-22T14-02-03Z";
        string[] ids = [First, .. Enumerable.Range(2, 9).Select(static i => $"{First}-{i}"), "2026-12-22T14-02-04Z"];
        foreach (var id in ids)
        {
            File.WriteAllText(backups.Folder.ManifestOf(id), "");
        }

        Assert.Equal(ids, backups.Folder.List());
    }

    [Fact]
    public async Task Two_processes_do_not_write_to_a_folder_at_once()
    {
        using var other = backups.Folder.Open();
        var failure = await FailsAsync(BackupError.FolderUnusable, backups.CreateAsync());
        Assert.Contains("or another backup is being written to it", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(2_000)]
    [InlineData(1)]
    public void The_last_changes_come_in_order_however_little_memory_there_is(long memory)
    {
        var file = Path.Combine(backups.Path, "changes");
        var keyspace = new KeyspaceDescriptor("orders", 3, default);
        var random = new Random(5);
        var expected = new SortedDictionary<string, string?>(StringComparer.Ordinal);
        var token = WatchToken.OfAllShards("orders", [new(1), new(1), new(1)]);
        var cut = token;
        using (var log = new ChangeLog(file, keyspace))
        {
            Assert.Null(log.Position);
            log.Add(new(new("orders", 0), new(1), [], token));
            for (var i = 2UL; i < 500; i++)
            {
                var key = $"{random.Next(100)}";
                var bytes = Encoding.UTF8.GetBytes(key);
                var shard = keyspace.ShardOf(bytes);
                var entry = random.Next(4) == 0 ? null : new KeyValueEntry(bytes, Encoding.UTF8.GetBytes($"{i}"), new(i), new(i), 1);
                token = token.With(shard.Number, new(i));
                log.Add(new(shard, new(i), [new(bytes, entry, null)], token));
                if (i < 400)
                {
                    expected[key] = entry is null ? null : $"{i}";
                    cut = token;
                }
            }

            Assert.Equal(token, log.Position);
        }

        var found = ChangeLog.ReadLastChanges(file, keyspace, cut, memory).ToArray();
        Assert.Equal(
            expected.Select(static pair => (pair.Key, pair.Value)),
            found.Select(static one =>
                (Encoding.UTF8.GetString(one.Key.Span), one.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null)));

        // After damage, changes would be missing.
        var whole = File.ReadAllBytes(file);
        var damaged = whole.ToArray();
        damaged[whole.Length / 2] ^= 1;
        File.WriteAllBytes(file, damaged);
        Assert.Throws<BackupDamagedException>(() => ChangeLog.ReadLastChanges(file, keyspace, cut, memory).Count());

        // A process that was killed leaves half a batch.
        File.WriteAllBytes(file, whole[..^30]);
        using var again = new ChangeLog(file, keyspace);
        Assert.Equal(499, token.Shards.Max(shard => (int)token.RevisionOf(shard)!.Value.Value));
        Assert.Equal(498, token.Shards.Max(shard => (int)again.Position!.RevisionOf(shard)!.Value.Value));
    }
}
