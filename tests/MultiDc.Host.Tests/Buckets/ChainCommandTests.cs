using System.Buffers;
using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.Host.Tests.Backups;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Host.Tests.Buckets;

/// <summary>Runs the backup commands on chains that a silo's writer has produced under unusual conditions.</summary>
public sealed class ChainCommandTests : IAsyncLifetime, IDisposable
{
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly ShiftedClock commandClock = new();
    private readonly BackupRun run;

    public ChainCommandTests() => run = new(system, commandClock);

    private ChainBench Bench { get; } = new();

    public async Task InitializeAsync()
    {
        Bench.UseKeys();
        await system.CreateKeyspaceAsync("shop", 1);
        system.Put("shop", "key", "first");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => run.Dispose();

    [Fact]
    public async Task A_gap_does_not_select_another_system_that_shares_the_address()
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("shop", 1);
        foreach (var minutesAgo in new[] { 10, 5 })
        {
            Bench.Clock.Shift = TimeSpan.FromMinutes(-minutesAgo);
            Bench.ClusterId = "staging";
            await BackUpAsync(staging);
            system.Put("shop", "key", "real");
            system.ForgetChanges();
            Bench.ClusterId = "prod";
            await BackUpAsync(system);
        }

        Bench.CopyTo(run.Path);
        var refused = await run.RunAsync("restore", "-k", "shop", "--overwrite", "--at", "7 minutes ago");
        Assert.Equal(2, refused.ExitCode);
        Assert.Equal("real", system.StateOf("shop")["key"]);
        Assert.Contains("ClusterId 'prod'", refused.Error, StringComparison.Ordinal);
        Assert.Contains("ClusterId 'staging'", await run.DoAsync("list"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public async Task Forget_keeps_a_keyspace_that_exists_even_if_the_silos_have_stopped(int days)
    {
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);
        commandClock.Shift = TimeSpan.FromDays(days);
        Assert.Equal(2, (await run.RunAsync("forget", "-k", "shop", "--yes")).ExitCode);
        await run.DoAsync("verify");
        Assert.Contains("1 chain deleted", await run.DoAsync("forget", "-k", "shop", "--yes", "--force"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Forget_keeps_the_chain_that_is_still_written_and_deletes_nothing_when_repeated()
    {
        await system.CreateKeyspaceAsync("other", 1);
        await BackUpAsync(system);
        await system.DropKeyspaceAsync("shop");
        await system.CreateKeyspaceAsync("shop", 1);
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);

        // After 'keyspace restore', the chain that began last is the one that has fallen silent.
        var chains = await Bench.ListAsync();
        var dead = Directory.GetFiles(Path.Combine(run.Path, chains[1].Name.Log));
        Array.ForEach(dead, static file => File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddHours(-1)));
        await run.DoAsync("forget", "-k", "shop", "--yes");
        Assert.DoesNotContain(dead, File.Exists);
        Assert.Equal(2, (await run.RunAsync("forget", "-k", "shop", "--yes")).ExitCode);
        Assert.Equal(2, (await run.RunAsync("forget", "--system", chains[0].Name.System, "--yes")).ExitCode);
        await run.DoAsync("restore", "-k", "shop", "--as", "copy");
        Assert.Equal("first", system.StateOf("copy")["key"]);
    }

    [Fact]
    public async Task A_revision_that_is_larger_than_an_object_spans_segments_and_a_successor_can_continue_within_it()
    {
        string[] keys = [.. Enumerable.Range(0, 40).Select(static number => $"large/{number}")];
        Array.ForEach(keys, key => system.Put("shop", key, new string('x', 900_000)));
        await BackUpAsync(system);
        var before = Assert.Single(await Bench.ListAsync()).Segments.Count;
        Assert.IsType<AppliedBatch>(await system.BatchAsync("shop", [], [.. keys.Select(static key => Do.Append(key, "y"))], []));
        await BackUpAsync(system);
        var chain = Assert.Single(await Bench.ListAsync());
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, new(chain, chain.Points[^1]))).Keys);
        foreach (var segment in chain.Segments.Skip(before))
        {
            Assert.InRange((await Bench.Bucket.ReadAsync(chain.Name.Log + segment, default)).Length, 1, IBackupStore.MaxObjectBytes);
        }

        Assert.All(chain.Segments.Skip(before + 2), lost => Assert.True(Bench.Objects.TryRemove(chain.Name.Log + lost, out _)));
        await BackUpAsync(system);
        chain = Assert.Single(await Bench.ListAsync());
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, new(chain, chain.Points[^1]))).Keys);
    }

    [Fact]
    public async Task An_oversized_segment_of_0_4_0_is_restored()
    {
        await BackUpAsync(system);
        var chain = Assert.Single(await Bench.ListAsync());
        var name = chain.Name.Log + chain.Points[^1];
        var segment = Segment.Decode(name, await Bench.Bucket.ReadAsync(name, default));
        var (changes, random, value) = (new ArrayBufferWriter<byte>(), new Random(1), new byte[900_000]);
        for (byte key = 1; key <= 40; key++)
        {
            // Random values keep the object oversized after compression too.
            random.NextBytes(value);
            EntryCodec.Write(changes, new(new[] { key }, value, segment.Point!.Cut.Revisions.RevisionOf(0)!.Value.Value, 0));
        }

        await Bench.PutAsync(name, Bench.Bucket.Codec.Seal(name, (segment with { Changes = changes.WrittenMemory }).Encode()), default);
        Bench.CopyTo(run.Path);
        await run.DoAsync("restore", "--as", "copy");
        Assert.Equal(41, await system.ScanAsync("copy", "").CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_after_a_clock_that_was_ahead_are_in_the_newest_point(bool beginsChain)
    {
        await BackUpAsync(system);
        system.Put("shop", "key", "ahead");
        if (beginsChain)
        {
            system.ForgetChanges();
        }

        Bench.Clock.Shift = TimeSpan.FromHours(1);
        await BackUpAsync(system);
        Bench.Clock.Shift = default;
        system.Put("shop", "key", "last");
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);
        var output = await run.DoAsync("restore", "--as", "newest");
        await run.DoAsync("restore", "--as", "timed", "--at", "now");
        Assert.Equal(("last", "last"), (system.StateOf("newest")["key"], system.StateOf("timed")["key"]));
        Assert.Contains("in the future", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_clock_that_was_ahead_neither_hides_the_age_nor_postpones_the_next_chain()
    {
        Bench.Clock.Shift = TimeSpan.FromDays(365);
        await using var writer = Bench.Start(system, new() { Continuous = false });
        await UntilAsync("a point", () => writer.Status.Keyspaces is [{ HasPoint: true }]);
        Bench.Clock.Shift = default;
        await UntilAsync("a growing age", () => writer.Status.Keyspaces[0].Age > TimeSpan.Zero);
        await UntilAsync("the next chain", () =>
        {
            Bench.Clock.Shift = TimeSpan.FromDays(Math.Min(Bench.Clock.Shift.Days + 1, 300));
            return Bench.CountChainsWithPoints() > 1;
        });
    }

    [Theory]
    [InlineData("verify", "")]
    [InlineData("verify", "-point")]
    [InlineData("restore", "")]
    public async Task A_keyspace_whose_backups_are_missing_is_damage(string verb, string lostSuffix)
    {
        await system.CreateKeyspaceAsync("orders", 1);
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);
        var lost = Directory.GetFiles(Path.Combine(run.Path, "chains", "orders"), $"*{lostSuffix}", SearchOption.AllDirectories);
        Array.ForEach(lost, File.Delete);
        var ended = await run.RunAsync(verb);
        Assert.Equal(7, ended.ExitCode);
        Assert.Contains("'orders' has no restore point", ended.Error, StringComparison.Ordinal);
        await run.DoAsync("restore", "-k", "shop", "--as", "copy");
    }

    [Theory]
    [InlineData("verify")]
    [InlineData("restore")]
    public async Task A_replacement_chain_does_not_hide_that_earlier_backups_are_missing(string verb)
    {
        await BackUpOrdersAndDeleteTheirChainAsync();
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);
        var ended = await run.RunAsync(verb, "--at", "5 minutes ago");
        Assert.Equal(7, ended.ExitCode);
        Assert.Contains("'orders' has no restore point", ended.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_keyspace_that_was_dropped_and_forgotten_is_no_damage()
    {
        await BackUpOrdersAndDeleteTheirChainAsync();
        await system.DropKeyspaceAsync("orders");
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);
        Assert.Contains("Left out: keyspace 'orders'", await run.DoAsync("verify", "--at", "5 minutes ago"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restoring_permissions_succeeds_if_the_system_had_none()
    {
        await BackUpAsync(system);
        Bench.CopyTo(run.Path);
        Assert.Contains("0 roles of users restored", await run.DoAsync("restore", "--only-rights"), StringComparison.Ordinal);
    }

    private async Task BackUpOrdersAndDeleteTheirChainAsync()
    {
        await system.CreateKeyspaceAsync("orders", 1);
        Bench.Clock.Shift = TimeSpan.FromMinutes(-10);
        await BackUpAsync(system);
        Bench.Clock.Shift = default;
        system.Put("shop", "key", "later");
        foreach (var name in Bench.Objects.Keys.Where(static name => name.StartsWith("chains/orders/", StringComparison.Ordinal)))
        {
            Bench.Objects.TryRemove(name, out _);
        }
    }

    // Waits for a new point of each keyspace without consulting a clock.
    private async Task BackUpAsync(BusySystem source)
    {
        var known = Bench.Objects.Keys.ToHashSet();
        var keyspaces = (await source.ListKeyspacesAsync())!.Count;
        await using var writer = Bench.Start(source);
        await UntilAsync("new points", () => keyspaces == Bench.Objects.Keys.Except(known)
            .Where(static name => name.EndsWith("-point", StringComparison.Ordinal)).DistinctBy(static name => name.Split('/')[1]).Count());
    }
}
