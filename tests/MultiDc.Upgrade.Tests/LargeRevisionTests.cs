using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Tests;

/// <summary>
/// One batch changes 36 MB. Release 0.4.0 stores that in one segment, which it cannot read. Later releases spread it over several, in the
/// same format.
/// </summary>
[Trait("Group", "compatibility")]
public sealed class LargeRevisionTests : IAsyncLifetime
{
    private const int Values = 40;
    private const int ValueBytes = 900_000;
    private const int MaxObjectBytes = 32 * 1024 * 1024;
    private const int Damaged = 7;

    private readonly ThreeDatacenters system = new()
    {
        WritesBackups = true,
        BackupWriters = ["dc1", "dc2"],
        UsesPostgres = false,

        // In a smaller history, the batch can push out an earlier write before the writer has read it, and then a new chain begins.
        WatchHistoryBytesPerReplica = 96 * 1024 * 1024,
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => system.DisposeAsync().AsTask();

    [EarlierReleaseFact]
    public async Task Chains_with_a_large_revision_pass_between_0_4_0_and_today()
    {
        var earlier = await Release.EarlierAsync("0.4.0");
        await system.FoundAsync(earlier);

        var oversized = await WriteLargeRevisionAsync("oversized");
        Assert.Contains(oversized, static segment => segment.Length > MaxObjectBytes);
        await WriteAnotherKeyAsync("oversized", "by 0.4.0");
        Assert.Equal(Damaged, (await VerifyAsync(earlier, "oversized")).ExitCode);
        await RequireRestoredAsync(Release.Today, "oversized");

        // The restart of dc1 makes dc2 the writer.
        await system.ReplaceAsync("dc2", Release.Today);
        await system.StopAsync("dc1");
        await system.HearAsync("dc2", "This silo writes the backups");
        await system.StartAsync("dc1", earlier);
        Assert.All(await WriteLargeRevisionAsync("spread"), static segment => Assert.InRange(segment.Length, 1, MaxObjectBytes));
        await WriteAnotherKeyAsync("spread", "by today's");
        (await VerifyAsync(earlier, "spread")).EnsureSuccess();

        // As if the writer had died after the first segment of the revision. The silo of 0.4.0 takes over when the lock expires.
        var halfStored = await WriteLargeRevisionAsync("halved");
        await system.KillAsync("dc2");
        var lastStored = halfStored.First(static segment => segment.Length > ValueBytes);
        foreach (var lost in SegmentsOf("halved").Where(segment => string.CompareOrdinal(segment.Name, lastStored.Name) > 0))
        {
            lost.Delete();
        }

        var chains = (NewestChainOf("spread").Name, NewestChainOf("halved").Name);
        var storedBytes = BytesOf(SegmentsOf("halved"));
        await WaitForLargeRevisionAsync("halved", storedBytes);
        await WriteAnotherKeyAsync("halved", "by 0.4.0");
        await WriteAnotherKeyAsync("spread", "by 0.4.0");
        Assert.Equal(chains, (NewestChainOf("spread").Name, NewestChainOf("halved").Name));
        await RequireRestoredAsync(earlier, "spread");
        await RequireRestoredAsync(Release.Today, "halved");
        await system.DeleteAsync();
    }

    private static long BytesOf(FileInfo[] segments) => segments.Sum(static segment => segment.Length);

    private static string KeyOf(int number) => $"large/{number:00}";

    // Random values keep their size in the bucket.
    private static byte[] ValueOf(int number)
    {
        var value = new byte[ValueBytes];
        new Random(number).NextBytes(value);
        return value;
    }

    // Returns the segments that have the revision.
    private async Task<FileInfo[]> WriteLargeRevisionAsync(string keyspace)
    {
        var client = await system.ClientAsync("dc3");
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(keyspace, 1));
        string[] keys = [.. Enumerable.Range(0, Values).Select(KeyOf)];
        for (var number = 0; number < Values; number++)
        {
            var put = Do.PutBytes(KeyOf(number), ValueOf(number));
            await Until.AppliedAsync(() => client.WriteAsync(keyspace, put));
        }

        await ChainSteps.NextPointAsync(system, keyspace, "dc3");
        var before = SegmentsOf(keyspace);
        Assert.IsType<AppliedBatch>(await client.BatchAsync(keyspace, [], [.. keys.Select(static key => Do.Append(key, "y"))], []));
        await WaitForLargeRevisionAsync(keyspace, BytesOf(before));
        return SegmentsOf(keyspace)[before.Length..];
    }

    private Task<FileInfo[]> WaitForLargeRevisionAsync(string keyspace, long bytesBefore) => Until.SeenAsync(
        async () =>
        {
            // An idle keyspace may get its next restore point only after ten minutes.
            var client = await system.ClientAsync("dc3");
            await Until.AppliedAsync(() => client.AddAsync(keyspace, "ticks", 1));
            return SegmentsOf(keyspace);
        },
        all => BytesOf(all) - bytesBefore >= Values * ValueBytes && all[^1].Name.EndsWith("-point", StringComparison.Ordinal));

    private async Task WriteAnotherKeyAsync(string keyspace, string value)
    {
        var client = await system.ClientAsync("dc3");
        await Until.AppliedAsync(() => client.PutAsync(keyspace, "later", value));
        await ChainSteps.NextPointAsync(system, keyspace, "dc3");
    }

    // The copy has a single replica, because dc2 may be dead.
    private async Task RequireRestoredAsync(Release release, string keyspace)
    {
        (await VerifyAsync(release, keyspace)).EnsureSuccess();
        var client = await system.ClientAsync("dc3");
        var copy = $"{keyspace}-copy";
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(new KeyspaceDescriptor(copy, 1, [new("dc3")])));
        var restored = await system.RunAsync(
            release, "dc3", "backup", "restore", system.BackupFolder, "--key-file", system.BackupKeyFile, "--keyspace", keyspace,
            "--as", copy, "--work-folder", Directory.CreateDirectory(system.File(copy)).FullName);
        restored.EnsureSuccess();

        var large = await client.ScanAsync(copy, "large/").ToArrayAsync();
        Assert.Equal(Enumerable.Range(0, Values).Select(KeyOf), large.Select(static entry => entry.KeyText()));
        Assert.All(large, static (entry, number) => Assert.True(entry.Value.Span.SequenceEqual([.. ValueOf(number), (byte)'y'])));
        Assert.Equal("by 0.4.0", await client.Keyspace(copy).GetStringAsync("later"));
    }

    private Task<ProcessResult> VerifyAsync(Release release, string keyspace) =>
        release.Command("backup", "verify", system.BackupFolder, "--key-file", system.BackupKeyFile, "--keyspace", keyspace).RunAsync();

    // src/MultiDc.Backup/LAYOUT.md describes these names.
    private DirectoryInfo NewestChainOf(string keyspace) => new DirectoryInfo(Path.Combine(system.BackupFolder, "chains", keyspace))
        .GetDirectories().OrderBy(static chain => chain.Name, StringComparer.Ordinal).Last();

    private FileInfo[] SegmentsOf(string keyspace) =>
    [
        .. NewestChainOf(keyspace).GetDirectories("log").SelectMany(static log => log.GetFiles())
            .Where(static file => !file.Name.Contains('.', StringComparison.Ordinal))
            .OrderBy(static file => file.Name, StringComparer.Ordinal),
    ];
}
