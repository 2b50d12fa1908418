using System.Buffers;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Restores chains that a silo's writer has produced under unusual conditions.</summary>
public sealed class ChainRestoreTests : IAsyncLifetime
{
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly Reporter reporter = new(null, null, TimeProvider.System);

    private ChainBench Bench { get; } = new();

    public async Task InitializeAsync()
    {
        Bench.UseKeys();
        await system.CreateKeyspaceAsync("shop", 1);
        system.Put("shop", "key", "first");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_revision_that_is_larger_than_an_object_spans_segments_and_a_successor_can_continue_within_it()
    {
        string[] keys = [.. Enumerable.Range(0, 40).Select(static number => $"large/{number}")];
        Array.ForEach(keys, key => system.Put("shop", key, new string('x', 900_000)));
        await Bench.BackUpAsync(system);
        var before = Assert.Single(await Bench.ListAsync()).Segments.Count;
        Assert.IsType<AppliedBatch>(await system.BatchAsync("shop", [], [.. keys.Select(static key => Do.Append(key, "y"))], []));
        await Bench.BackUpAsync(system);
        var chain = Assert.Single(await Bench.ListAsync());
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, new(chain, chain.Points[^1]))).Keys);
        foreach (var segment in chain.Segments.Skip(before))
        {
            Assert.InRange((await Bench.Bucket.ReadAsync(chain.Name.Log + segment, default)).Length, 1, IBackupStore.MaxObjectBytes);
        }

        Assert.All(chain.Segments.Skip(before + 2), lost => Assert.True(Bench.Objects.TryRemove(chain.Name.Log + lost, out _)));
        await Bench.BackUpAsync(system);
        chain = Assert.Single(await Bench.ListAsync());
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, new(chain, chain.Points[^1]))).Keys);
    }

    [Fact]
    public async Task An_oversized_segment_of_0_4_0_is_restored()
    {
        await Bench.BackUpAsync(system);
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
        await RestoreAsync(new(), "copy");
        Assert.Equal(41, await system.ScanAsync("copy", "").CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_after_a_clock_that_was_ahead_are_in_the_newest_point(bool beginsChain)
    {
        await Bench.BackUpAsync(system);
        system.Put("shop", "key", "ahead");
        if (beginsChain)
        {
            system.ForgetChanges();
        }

        Bench.Clock.Shift = TimeSpan.FromHours(1);
        await Bench.BackUpAsync(system);
        Bench.Clock.Shift = default;
        system.Put("shop", "key", "last");
        await Bench.BackUpAsync(system);
        await RestoreAsync(new(), "newest");
        Assert.Contains(reporter.Notices, static notice => notice.Contains("in the future", StringComparison.Ordinal));
        await RestoreAsync(new(At: DateTimeOffset.UtcNow), "timed");
        Assert.Equal(("last", "last"), (system.StateOf("newest")["key"], system.StateOf("timed")["key"]));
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
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replacement_chain_does_not_hide_that_earlier_backups_are_missing(bool mustBeComplete)
    {
        await BackUpOrdersAndDeleteTheirChainAsync();
        await Bench.BackUpAsync(system);
        var query = new PointQuery(At: DateTimeOffset.UtcNow.AddMinutes(-5)) { MustBeComplete = mustBeComplete };
        var damage = await Assert.ThrowsAsync<BackupDamagedException>(() => ChooseAsync(query));
        Assert.Contains("'orders' has no restore point", damage.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_keyspace_that_was_dropped_and_forgotten_is_no_damage()
    {
        await BackUpOrdersAndDeleteTheirChainAsync();
        await system.DropKeyspaceAsync("orders");
        await Bench.BackUpAsync(system);
        var choice = await ChooseAsync(new(At: DateTimeOffset.UtcNow.AddMinutes(-5)) { MustBeComplete = true });
        var (chain, point) = Assert.Single(choice.Points);
        await Bench.Bucket.VerifyAsync(chain, point, new(null, TimeProvider.System), default);
        Assert.Contains(reporter.Notices, static notice => notice.StartsWith("Left out: keyspace 'orders'", StringComparison.Ordinal));
    }

    private Task<PointChoice> ChooseAsync(PointQuery query) => ChainCatalog.ChooseAsync(Bench.Bucket, query, reporter, default);

    private async Task RestoreAsync(PointQuery query, string newName)
    {
        using var fetched = new TestBackups(system);
        await new ChainFetch(Bench.Bucket, fetched.Folder, reporter).RunAsync(await ChooseAsync(query), isAll: true, default);
        await fetched.RestoreAsync(new() { NewName = newName });
    }

    private async Task BackUpOrdersAndDeleteTheirChainAsync()
    {
        await system.CreateKeyspaceAsync("orders", 1);
        Bench.Clock.Shift = TimeSpan.FromMinutes(-10);
        await Bench.BackUpAsync(system);
        Bench.Clock.Shift = default;
        system.Put("shop", "key", "later");
        foreach (var name in Bench.Objects.Keys.Where(static name => name.StartsWith("chains/orders/", StringComparison.Ordinal)))
        {
            Bench.Objects.TryRemove(name, out _);
        }
    }
}
