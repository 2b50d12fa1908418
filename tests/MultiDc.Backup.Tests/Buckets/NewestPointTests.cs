using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Backups;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Which point a restore takes, if clocks, drops or rollbacks make that hard to tell.</summary>
public sealed class NewestPointTests
{
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly ChainBench bench = new() { SystemId = "0123456789ab" };

    [Fact]
    public async Task A_keyspace_that_was_created_again_while_the_clock_was_behind_is_the_newest()
    {
        await CreateAsync("shop", "former");
        await BackUpAsync();
        await system.DropKeyspaceAsync("shop");
        await CreateAsync("shop", "present");
        bench.Clock.Shift = TimeSpan.FromDays(-20_000);
        await BackUpAsync();
        Assert.Equal("present", (await FetchAsync(bench.Bucket, (await ChooseAsync()).Points.Single())).Keys["key"]);
    }

    [Fact]
    public async Task The_future_point_of_a_dropped_keyspace_does_not_hide_a_later_keyspace()
    {
        await CreateAsync("dropped", "1");
        bench.Clock.Shift = TimeSpan.FromHours(1);
        await BackUpAsync();
        bench.Clock.Shift = default;
        await system.DropKeyspaceAsync("dropped");
        await CreateAsync("shop", "2");
        await BackUpAsync();
        Assert.Equal("shop", (await ChooseAsync()).Points.Single().Chain.Name.Keyspace);
    }

    [Fact]
    public void Revisions_from_before_a_rollback_do_not_count_if_all_clocks_agree()
    {
        var now = DateTimeOffset.UnixEpoch.AddDays(9);
        ListedChain[] nightly = [Chain(now.AddDays(-2)), Chain(now.AddDays(-1))];
        Assert.Empty(CatalogEntry.Of(nightly, new(), now).Rivals);
        Assert.NotEmpty(CatalogEntry.Of(nightly, new(), now.AddDays(-1.5)).Rivals);

        static ListedChain Chain(DateTimeOffset at) =>
            new(new("shop", at, "system", "origin", ChainKind.Manual, ""), [new(0, at, "", true) { StoredAt = at }]);
    }

    [Fact]
    public async Task Without_the_ring_a_backup_continues_but_a_restore_does_not_guess()
    {
        await CreateAsync("shop", "1");
        await BackUpAsync();
        var identity = await SystemIdentity.FindAsync(
            bench.Bucket, bench.ClusterId, (await system.ListKeyspacesAsync())!,
            static _ => throw new BackupException(BackupError.Unavailable, "no majority"), default);
        Assert.Equal(Assert.Single(await bench.ListAsync()).Name.System, identity.System);

        var query = new PointQuery { Target = RestoreTarget.Of(identity, bench.ClusterId, isOverwritten: true) };
        var question = await Assert.ThrowsAsync<BackupException>(() => ChooseAsync(query));
        Assert.Contains($"--system {identity.System}", question.Message, StringComparison.Ordinal);
        Assert.Single((await ChooseAsync(query with { System = identity.System })).Points);
    }

    [Fact]
    public async Task A_time_does_not_select_an_earlier_chain_that_ended_while_the_clock_was_ahead()
    {
        var now = DateTimeOffset.UtcNow;
        await CreateAsync("shop", "early");
        bench.Now = now.AddHours(-1);
        bench.Clock.Shift = TimeSpan.FromMinutes(-5);
        await BackUpAsync();

        system.Put("shop", "key", "late");
        system.ForgetChanges();
        bench.Now = now.AddMinutes(-10);
        bench.Clock.Shift = TimeSpan.FromMinutes(-10);
        await using (bench.Start(system))
        {
            await UntilAsync("a second chain", () => bench.CountChainsWithPoints() == 2);
        }

        Assert.Equal("late", (await FetchAsync(bench.Bucket, (await ChooseAsync(new(now))).Points.Single())).Keys["key"]);
    }

    [Fact]
    public async Task A_second_address_keeps_the_id_that_0_4_0_gave_it_except_for_a_clone()
    {
        await CreateAsync("shop", "1");
        await BackUpAsync();
        var original = new WriterClaim("ffffffffffff", 1, "aaaaaaaaaaaaaaaa");
        var clone = original.Resolve([original.Next("bbbbbbbbbbbbbbbb")]).Next("cccccccccccccccc");
        Assert.Equal(bench.SystemId, await FindIdAsync(original));
        Assert.Equal(clone.System, await FindIdAsync(clone));

        async Task<string> FindIdAsync(WriterClaim claim) => (await SystemIdentity.FindAsync(
            bench.Bucket, bench.ClusterId, (await system.ListKeyspacesAsync())!, _ => Task.FromResult<string?>(claim.Record),
            default)).System;
    }

    private Task<PointChoice> ChooseAsync(PointQuery? query = null) =>
        ChainCatalog.ChooseAsync(bench.Bucket, query ?? new(), new(null, null, TimeProvider.System), default);

    private async Task CreateAsync(string keyspace, string value)
    {
        await system.CreateKeyspaceAsync(keyspace, 1);
        system.Put(keyspace, "key", value);
    }

    private async Task BackUpAsync()
    {
        system.RingVersion++;
        bench.Now = bench.Now.AddMinutes(1);
        await using var writer = bench.Start(system);
        await UntilAsync("a point", () => writer.Status.Keyspaces is [{ IsVerified: true }]);
    }
}
