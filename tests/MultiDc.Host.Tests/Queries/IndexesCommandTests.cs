using System.Text.Json.Nodes;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.TestingHost;

namespace MultiDc.Host.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class IndexesCommandTests : IDisposable
{
    private const string Drop = "indexes shop --drop by.1";

    private readonly InMemoryMultiDc store = new(shardCount: 3);
    private readonly IndexedShop shop;

    public IndexesCommandTests() => shop = new(store.Client);

    public void Dispose() => store.Dispose();

    [Fact]
    public async Task It_lists_indexes_in_every_state()
    {
        await shop.BuildAsync("trackers.1");
        await shop.PutOrdersAsync(200);
        await shop.BuildAsync("ready.1");
        await shop.DeclareAsync("ready.1");
        await shop.BuildShardAsync("half.1", 0);
        await shop.DeclareAsync("new.1", "no \e answer");
        await shop.Keyspace.PutAsync("shop/index/keys.2/e/61/{order/1}", "");
        await shop.Keyspace.PutAsync("shop/index/workers/keys.2", "restored, so it does not expire");
        await shop.Keyspace.PutAsync("shop/index/unrelated/key", "");
        await new IndexedShop(store.Client, "shop2").BuildAsync("other.1");

        var (exitCode, output, error) = await shop.RunAsync("indexes shop");

        Assert.Matches(
            """
            ^INDEX +STATE +SHARDS +ENTRIES +MARKS +SILO +PROGRESS
            half.1 +incomplete +1/3 +[1-9]\d +0 +no silo declares it +0 states in unfinished shards
            keys.2 +leftover +0/3 +1 +0 +no silo declares it
            new.1 +building +0/3 +0 +0 +eu/one +0 states in unfinished shards
            ready.1 +ready +3/3 +200 +0 +eu/one
            trackers.1 +ready +3/3 +0 +200 +no silo declares it
            $
            """.ReplaceLineEndings("\n"),
            output.ReplaceLineEndings("\n"));
        Assert.Equal((0, @"warning: new.1: $'no \x1b answer'"), (exitCode, error.Trim()));
    }

    [Fact]
    public async Task It_shows_the_progress_of_the_current_build_only()
    {
        await shop.PutOrdersAsync(3600);
        await shop.DeclareAsync("by.1");
        store.Faults.OnWrite = static (_, write) =>
            write is TrackOperation { Step: TrackerStep.Complete } ? WriteFault.Reject(RejectionReason.Unavailable) : null;
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => shop.BuildShardAsync("by.1", 1));
        store.Faults.OnWrite = null;
        await shop.BuildShardAsync("by.1", 0);
        Assert.Matches("""state":"building","shards":3,"completeShards":1,"statesDone":1000,""", await ListAsync());

        await shop.Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix("shop/index/by.1/e/"));
        Assert.Matches("""completeShards":0,"statesDone":0,"entries":0,""", await ListAsync());
    }

    [Fact]
    public async Task A_handover_between_silos_is_not_reported_as_undeclared()
    {
        await shop.BuildAsync("by.1");
        shop.Time.DuringPause = pause => pause == 4 ? shop.DeclareAsync("by.1") : Task.CompletedTask;

        Assert.Contains("""silo":"eu/one""", await ListAsync());
    }

    [Fact]
    public async Task A_drop_removes_everything_of_one_index_and_nothing_else()
    {
        await shop.PutOrdersAsync(50);
        await shop.BuildAsync("by.10");
        await shop.DeclareAsync("by.10");
        await shop.PutOrdersAsync(5);
        var before = await ListKeysAsync();
        await shop.BuildAsync("by.1");
        await shop.PutOrdersAsync(5);
        await shop.Keyspace.PutAsync("shop/index/audits/by.1", """1:{"missing":0,"obsolete":0}""");
        await shop.Keyspace.PutAsync("shop/index/workers/by.1", "restored, so it does not expire");

        var dropped = await shop.RunAsync($"{Drop} --json");

        Assert.Equal((0, """{"dropped":"by.1","deletedKeys":55}"""), (dropped.ExitCode, dropped.Out.Trim()));
        await shop.PutOrdersAsync(5);
        Assert.Equal(before, await ListKeysAsync());
        Assert.Equal(Enumerable.Repeat("shop/index/by.10/", 3), await shop.ListTrackersAsync());
    }

    [Fact]
    public async Task A_drop_removes_one_copy_or_all_of_them()
    {
        await shop.BuildAsync("by.1");
        await shop.BuildAsync("by.1.0123456789ab");
        await shop.BuildAsync("by.1.ba9876543210");
        await shop.DeclareAsync("by.1.ba9876543210");
        Assert.Equal(3, (await shop.RunAsync(Drop)).ExitCode);
        Assert.Equal(0, (await shop.RunAsync($"{Drop}.0123456789ab")).ExitCode);
        Assert.Equal(2 * 3, (await shop.ListTrackersAsync()).Count);

        await shop.Keyspace.DeleteAsync("shop/index/workers/by.1.ba9876543210");
        Assert.Equal(0, (await shop.RunAsync(Drop)).ExitCode);
        Assert.Empty(await shop.ListTrackersAsync());
    }

    [Theory]
    [InlineData("indexes shop --drop by", 2)]
    [InlineData("indexes shop --drop by.01", 2)]
    [InlineData("indexes shop --drop by.1/e", 2)]
    [InlineData("indexes shop --drop ", 2)]
    [InlineData("indexes shop --drop BY.1", 1)]
    [InlineData("indexes shop --drop by.2", 1)]
    [InlineData("indexes shop2 --drop by.1", 1)]
    [InlineData("indexes shop2", 1)]
    public async Task It_does_not_guess_its_target(string line, int exitCode)
    {
        await shop.BuildAsync("by.1");

        Assert.Equal(exitCode, (await shop.RunAsync(line)).ExitCode);
        Assert.Equal(3, (await shop.ListTrackersAsync()).Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(11)]
    public async Task A_drop_is_refused_if_a_silo_takes_over_meanwhile(int second)
    {
        await shop.BuildAsync("by.1");
        shop.Time.DuringPause = pause => pause == second ? shop.DeclareAsync("by.1") : Task.CompletedTask;

        var (exitCode, _, error) = await shop.RunAsync(Drop);

        Assert.Contains("silo 'eu/one' declares the index", error);
        Assert.Equal((3, 3), (exitCode, (await shop.ListTrackersAsync()).Count));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task An_interrupted_drop_can_be_repeated(int appliedWrites)
    {
        await shop.PutOrdersAsync(50);
        await shop.BuildAsync("by.1");
        store.Faults.OnWrite = (_, _) =>
            Interlocked.Decrement(ref appliedWrites) < 0 ? WriteFault.Reject(RejectionReason.Unavailable) : null;
        var interrupted = await shop.RunAsync(Drop);
        Assert.Contains("It is safe to rerun", interrupted.Error);
        Assert.Equal(4, interrupted.ExitCode);
        store.Faults.OnWrite = null;

        Assert.Equal(0, (await shop.RunAsync(Drop)).ExitCode);

        Assert.Empty(await shop.ListTrackersAsync());
        Assert.Equal(0, await shop.Keyspace.CountAsync("shop/index/"));
    }

    [Fact]
    public async Task An_index_is_not_dropped_while_a_full_shard_refuses_the_key_of_its_worker()
    {
        await shop.PutOrdersAsync(50);
        await shop.BuildAsync("by.1");
        await store.Client.AlterKeyspaceAsync("default", new() { MaxShardBytes = 1 });

        var (exitCode, _, error) = await shop.RunAsync(Drop);

        Assert.Contains("a silo that declares it could not report that", error);
        Assert.Equal((3, 3), (exitCode, (await shop.ListTrackersAsync()).Count));
    }

    private async Task<string> ListAsync() => (await shop.RunAsync("indexes shop --json")).Out;

    private ValueTask<List<string>> ListKeysAsync() => shop.Keyspace.ScanAsync("").Select(static one => one.KeyText()).ToListAsync();
}
