using System.Security.Cryptography;
using CsCheck;
using MultiDc.Raft;
using RocksDbSharp;

namespace MultiDc.Storage.Tests;

/// <summary>What is left of a store is not taken for an empty folder, and a refusal changes nothing.</summary>
[Trait("Tier", "cluster")]
public sealed class RemainsTests : IDisposable
{
    private const ulong EntriesOfRun = 20;

    private readonly TemporaryFolder folders = new();

    public void Dispose() => folders.Dispose();

    [Theory]
    [InlineData(1, true)]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(2, false)]
    public async Task Any_file_missing_empty_or_cut_short_is_refused_at_every_start_or_harmless(int runs, bool isKilled)
    {
        var (image, identity) = await WriteAsync(runs, isKilled);
        foreach (var file in new DirectoryInfo(image).GetFiles())
        {
            foreach (var left in new[] { -1, 0, file.Length / 2, file.Length * 7 / 8, file.Length - 1 }.Distinct())
            {
                var copy = Copy(image);
                Cut(Path.Combine(copy, file.Name), left);
                var what = $"{file.Name} with {left} of {file.Length} bytes";
                if (await RefusalAsync(copy, what) is { } refusal)
                {
                    Assert.Contains("is damaged", refusal, StringComparison.Ordinal);
                    Assert.Equal(refusal, await RefusalAsync(copy, what));
                }
                else
                {
                    await AssertWholeAsync(copy, identity, runs, what);
                }
            }
        }
    }

    [Theory]
    [InlineData(1, "CURRENT")]
    [InlineData(2, "CURRENT")]
    [InlineData(1, "*.log")]
    [InlineData(2, "*.log")]
    [InlineData(2, "*.sst")]
    [InlineData(2, "MANIFEST-*")]
    public async Task A_store_of_a_release_without_marks_opens_whole_and_is_refused_without_these_files(int runs, string files)
    {
        var (image, identity) = await WriteAsync(runs, isKilled: true);
        File.Delete(Path.Combine(image, "MULTIDC-MARK"));
        await AssertWholeAsync(Copy(image), identity, runs, "without a mark");
        Array.ForEach(Directory.GetFiles(image, files), File.Delete);

        Assert.Contains("is damaged", await RefusalAsync(image, files), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_table_among_many_is_refused()
    {
        var folder = folders.New();
        await (await RocksDbTestStore.OpenAsync(folder)).DisposeAsync();

        // RocksDB itself looks only at the first few.
        var kept = new ColumnFamilyOptions().SetDisableAutoCompactions(1);
        using (var database = RocksDb.Open(new DbOptions(), folder, new() { { "log", new() }, { "hard", new() }, { "state", kept } }))
        {
            var (state, flush) = (database.GetColumnFamily("state"), new FlushOptions().SetWaitForFlush(true));
            for (byte i = 0; i < 24; i++)
            {
                database.Put([i], [i], state);
                Native.Instance.rocksdb_flush_cf(database.Handle, flush.Handle, state.Handle);
            }

            GC.KeepAlive(flush);
        }

        foreach (var table in Directory.GetFiles(folder, "*.sst").Select(static file => Path.GetFileName(file)))
        {
            var copy = Copy(folder);
            File.Delete(Path.Combine(copy, table));
            Assert.Contains("is damaged", await RefusalAsync(copy, table), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_remedy_for_a_missing_CURRENT_works()
    {
        var (image, identity) = await WriteAsync(2, isKilled: false);
        File.Delete(Path.Combine(image, "CURRENT"));
        var refusal = await RefusalAsync(image, "CURRENT");
        var manifest = Path.GetFileName(Directory.GetFiles(image, "MANIFEST-*").Single());

        Assert.Contains($"echo {manifest} > CURRENT", refusal, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(image, "CURRENT"), $"{manifest}\n");
        await AssertWholeAsync(image, identity, 2, "mended");
    }

    [Fact]
    public async Task The_store_of_another_cluster_and_the_database_of_another_program_stay_as_they_are()
    {
        var (other, foreign) = (folders.New(), folders.New());
        await (await RocksDbReplicaStore.OpenAsync(RocksDbTestStore.Options(other) with { ClusterId = "other" })).DisposeAsync();
        using (var database = RocksDb.Open(new DbOptions().SetCreateIfMissing(), foreign))
        {
            database.Put("theirs", "1");
        }

        Assert.Contains("belongs to cluster 'other'", await RefusalAsync(other, "other"), StringComparison.Ordinal);
        Assert.Contains("another program", await RefusalAsync(foreign, "foreign"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Files_of_others_are_no_remains()
    {
        var folder = folders.New();
        Directory.CreateDirectory(Path.Combine(folder, "lost+found"));
        await File.WriteAllTextAsync(Path.Combine(folder, "silo.log"), "started");

        Assert.Null(await RefusalAsync(folder, "new"));
    }

    [FaultyDiskTheory]
    [InlineData("write TORN .dbtmp")]
    [InlineData("write TORN MANIFEST-000001")]
    [InlineData("write TORN 000001.dbtmp")]
    [InlineData("write TORN MANIFEST-000005")]
    [InlineData("write TORN OPTIONS")]
    [InlineData("write TORN 000004.log")]
    [InlineData("write TORN MULTIDC-MARK")]
    [Trait("Tier", "system")]
    public async Task A_first_start_that_was_killed_half_way_starts(string fault)
    {
        var folder = folders.New();
        Assert.Equal(137, (await FaultyDisk.RunAsync("create", fault, folder)).Code);

        Assert.Null(await RefusalAsync(folder, fault));
        Assert.Null(await RefusalAsync(folder, fault));
    }

    [Fact]
    public void A_mark_has_these_bytes()
    {
        var mark = new StoreMark(new("00112233-4455-6677-8899-aabbccddeeff"), 7, 5, 292);
        Assert.Equal(
            "01" + "00112233445566778899aabbccddeeff" + "0700000000000000" + "0500000000000000" + "2401000000000000" + "36e18566",
            Convert.ToHexStringLower(mark.Encode()));
    }

    [Fact]
    public void A_mark_is_read_as_it_was_written_or_not_at_all() =>
        Gen.Select(Gen.Guid, Gen.ULong, Gen.ULong, Gen.Long, Gen.Int[0, 44], Gen.Byte[1, 255]).Sample(
            static (id, sequence, manifest, length, at, flip) =>
            {
                var mark = new StoreMark(id, sequence, manifest, length);
                var bytes = mark.Encode();
                Assert.Equal(mark, StoreMark.Decode(bytes));
                Assert.Null(StoreMark.Decode(bytes.AsSpan(0, at)));
                bytes[at] ^= flip;
                Assert.Null(StoreMark.Decode(bytes));
            });

    /// <summary>Starts a store. If it is refused, no file may have changed.</summary>
    private static async Task<string?> RefusalAsync(string folder, string what)
    {
        var before = Contents(folder);
        try
        {
            await (await RocksDbTestStore.OpenAsync(folder)).DisposeAsync();
            return null;
        }
        catch (StoreOpenException refusal)
        {
            Assert.True(before.SequenceEqual(Contents(folder)), $"{what}: the refusal changed the folder: {refusal.Message}");
            return refusal.Message;
        }
    }

    private static string[] Contents(string folder) =>
        [.. Directory.GetFiles(folder).Order().Select(static f => $"{f} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(f)))}")];

    private static async Task AssertWholeAsync(string folder, StoreIdentity identity, int runs, string what)
    {
        await using var store = await RocksDbTestStore.OpenAsync(folder);
        var entries = (await store.OpenReplicaAsync()).Recovered.Entries.Count;
        Assert.True(store.Identity == identity, $"{what}: it is another store");
        Assert.True(entries == runs * (int)EntriesOfRun, $"{what}: {entries} entries are left");
    }

    private static void Cut(string file, long left)
    {
        if (left < 0)
        {
            File.Delete(file);
            return;
        }

        using var stream = new FileStream(file, FileMode.Open);
        stream.SetLength(left);
    }

    /// <summary>Each run appends entries. From the second on, it also flushes rows and entries half way.</summary>
    private async Task<(string Folder, StoreIdentity Identity)> WriteAsync(int runs, bool isKilled)
    {
        var folder = folders.New();
        for (var (run, index) = (1, 1UL); ; run++)
        {
            await using var store = await RocksDbTestStore.OpenAsync(folder);
            var storage = await store.OpenReplicaAsync();
            for (var i = 1UL; i <= EntriesOfRun; i++, index++)
            {
                await storage.WriteAsync(RocksDbTestStore.Append(index, index));
                await storage.State.ApplyAsync(RocksDbTestStore.Put($"{index}", "value"), new LogIndex(index));
                if (run > 1 && i == EntriesOfRun / 2)
                {
                    await storage.State.FlushAsync();
                    store.Database.FlushLogs();
                }
            }

            if (run == runs)
            {
                var image = isKilled ? folders.New() : folder;
                if (isKilled)
                {
                    CrashImage.Take(store, folder, image);
                }

                return (image, store.Identity);
            }
        }
    }

    private string Copy(string image)
    {
        var copy = Directory.CreateDirectory(folders.New()).FullName;
        foreach (var file in Directory.GetFiles(image))
        {
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        }

        return copy;
    }
}
