using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Backup.Undelete;
using MultiDc.Client;
using MultiDc.Host.Tests.Loading;

namespace MultiDc.Host.Tests.Backups;

/// <summary><c>multidc backup restore --missing-only</c></summary>
public sealed class MissingKeysTests : IAsyncLifetime, IDisposable
{
    private const string State = "shop/state/{cart/ada}/cart";
    private const string Parts = State + "/0123456789abcdef0123456789abcdef/";
    private const string Head = """2:{"id":"01234567-89ab-cdef-0123-456789abcdef","bytes":1048577,"sha256":"00"}""";

    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly BusySystem system;
    private readonly InterceptedClient client;
    private readonly BackupRun run;

    public MissingKeysTests()
    {
        system = new(time);
        client = InterceptedClient.Around(system);
        run = new(client.Proxy, time);
    }

    private SortedDictionary<string, string> Live => system.StateOf("live");

    public Task InitializeAsync() => system.CreateKeyspaceAsync("live", 2);

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => run.Dispose();

    [Fact]
    public async Task Only_missing_keys_with_the_prefix_come_back_and_a_dry_run_lists_them()
    {
        Put("open", "order", "order/1", "order/2", "order0");
        await run.DoAsync("create");
        Put(null, "order", "order/1", "order0");
        Put("paid", "order/2", "order/3");

        Assert.Equal(
            "order/1\nkeyspace live: 1 missing key would be restored from backup 2026-12-22T14-00-00Z, 1 existing key left unchanged\n",
            await RestoreAsync("order/", "--dry-run"));
        Assert.Equal(["order/2", "order/3"], Live.Keys);

        Assert.Contains(": 1 missing key restored", await RestoreAsync("order/"));
        Assert.Equal(["order/1=open", "order/2=paid", "order/3=paid"], Live.Select(static one => $"{one.Key}={one.Value}"));
        Assert.Contains(": 0 missing keys restored", await RestoreAsync("order/"));
    }

    [Theory]
    [InlineData("k1")]
    [InlineData("k35")]
    [InlineData("k5")]
    [InlineData("")]
    public async Task A_prefix_can_begin_and_end_in_any_part_of_the_backup(string prefix)
    {
        string[] keys = [.. Enumerable.Range(10, 50).Select(static i => $"k{i}")];
        Put(new('x', 150_000), keys);
        await BackUpAndDeleteAsync();
        await RestoreAsync(prefix);
        Assert.Equal(keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)), Live.Keys);
    }

    [Fact]
    public async Task Binary_values_and_expiry_times_are_kept()
    {
        byte[] binary = [0xFF, 0, 0xC0];
        await client.Proxy.WriteAsync("live", Do.PutBytes("long", binary, TimeSpan.FromMinutes(20)));
        await client.Proxy.WriteAsync("live", Do.PutBytes("short", binary, TimeSpan.FromMinutes(5)));
        await run.DoAsync("create");
        Put(null, "long", "short");
        time.Advance(TimeSpan.FromMinutes(10));

        Assert.Matches(": 1 missing key restored .*, 1 expired", await RestoreAsync(""));
        Assert.Equal(binary, (await client.Proxy.ScanAsync("live", "").SingleAsync()).Value.ToArray());
        Assert.InRange((await system.RemainingOfAsync("live", "long"))!.Value.TotalMinutes, 10, 11);
    }

    [Theory]
    [InlineData(0, "--missing-only")]
    [InlineData(3, "--allow-lower-revisions")]
    public async Task A_concurrent_write_wins_at_any_position_in_a_batch(int expectedExitCode, string option)
    {
        Put("open", [.. Enumerable.Range(0, 500).Select(static i => $"order/{i}")]);
        await BackUpAndDeleteAsync();
        var paid = new SortedSet<string>(StringComparer.Ordinal);
        client.OnBatch = (batch, send) =>
        {
            var key = Encoding.UTF8.GetString(batch.Then[batch.Then.Length / 2].Key.Span);
            lock (paid)
            {
                if (paid.Count < 10 && paid.Add(key))
                {
                    Put("paid", key);
                }
            }

            return send();
        };

        var (exitCode, output, error) = await run.RunAsync("restore", option);

        Assert.Equal((expectedExitCode, 500), (exitCode, Live.Count));
        Assert.Equal(paid.ToArray(), Live.Where(static one => one.Value == "paid").Select(static one => one.Key));
        Assert.Contains(": 490 ", output);
        Assert.All(paid, key => Assert.Contains($"'{key}'", error));
    }

    [Fact]
    public async Task Locks_and_claims_stay_released_but_data_with_similar_names_comes_back()
    {
        Put("1:{}", "shop/state/{cart/ada}/holder", "shop/global/{shop}/settings");
        Put("data", "shop/owners/{7}", "session/7", "lock/door", "kv/plain");
        var data = Live;
        Put(
            "1:{}", "multidc.lock/{a}", "multidc.semaphore/{a}/0", "shop/owners/{cart/ada}", $"{State}/holder", $"{Parts}open",
            "shop/uploads/{cart/ada}/cart/1", "shop/clusters/{one}/table", "shop/directory/one/cart/ada", "shop/global/{shop}/status/1");
        Put("1:{}", "shop/ticks/{cart/ada}/bill");
        Put("""{"format":1,"name":"a"}""", "session/8", "lock/leader");
        system.Put("live", "leader", "me", system.Grant("live", "leader", TimeSpan.FromHours(1)));
        string[] keys = [.. Live.Keys, "kv/leader"];
        byte[] held = [0xC0, 0x4B, 0x56, 1, .. new byte[31], 8];
        await client.Proxy.WriteAsync("live", Do.PutBytes("kv/leader", held));
        await run.DoAsync("create");
        Put(null, keys);

        Assert.Contains("14 skipped", await RestoreAsync(""));
        Assert.Equal(data, Live);
    }

    [Fact]
    public async Task Keys_that_streams_have_deleted_stay_deleted()
    {
        Put("data", "shop/streams/events/7");
        var data = Live;
        Put("1:{}", "shop/streams/outbox/events/0a/{cart/ada}/1", "shop/streams/events/{a}/1", "shop/streams/due/events/0/{a}");
        await run.DoAsync("create");
        Put(null, [.. Live.Keys]);

        Assert.Contains("skipping 3 keys of streams", await RestoreAsync("shop/"));
        Assert.Equal(data, Live);
    }

    [Theory]
    [InlineData(State, Parts + "00", Parts + "01")]
    [InlineData(State)]
    [InlineData(Parts + "01")]
    public async Task A_large_state_is_written_only_after_its_parts(params string[] deleted)
    {
        await BackUpLargeStateAsync("00", "01");
        var whole = Live;
        Put(null, deleted);
        client.OnBatch = (batch, send) =>
        {
            var hasHead = batch.Then.Any(static put => Encoding.UTF8.GetString(put.Key.Span) == State);
            Assert.True(!hasHead || Live.Count == 2, "the state was written before its parts");
            return send();
        };
        await RestoreAsync(State);
        Assert.Equal(whole, Live);
    }

    [Fact]
    public async Task The_parts_of_a_replaced_state_stay_deleted()
    {
        await BackUpLargeStateAsync("00", "01");
        Put(null, [.. Live.Keys]);
        Put("1:new", State);
        await RestoreAsync("shop/");
        Assert.Equal("1:new", Assert.Single(Live).Value);
    }

    [Fact]
    public async Task A_state_that_lacks_a_part_is_named_and_not_restored()
    {
        await BackUpLargeStateAsync("00");
        Put(null, [.. Live.Keys]);
        var (exitCode, _, error) = await run.RunAsync("restore", "--missing-only");
        Assert.Equal((3, false), (exitCode, Live.ContainsKey(State)));
        Assert.Contains($"'{State}' is not restored", error);
    }

    [Fact]
    public void A_damaged_value_names_no_parts_of_another_state()
    {
        var random = new Random(1);
        var key = Encoding.UTF8.GetBytes(State);
        for (var i = 0; i < 2000; i++)
        {
            var value = Encoding.UTF8.GetBytes(Head);
            value[random.Next(value.Length)] = (byte)random.Next(256);
            Assert.All(LargeGrainState.PartsOf(key, value), part => Assert.Equal(key, LargeGrainState.StateOf(part.Span)));
        }
    }

    [Theory]
    [InlineData("--prefix order/", 2, "require --missing-only")]
    [InlineData("--dry-run --overwrite", 2, "require --missing-only")]
    [InlineData("--missing-only --overwrite", 2, "cannot be combined with --overwrite")]
    [InlineData("--missing-only --only-rights", 2, "cannot be combined with --only-rights")]
    [InlineData("--missing-only --prefix order/", 2, "live, other. Choose one with --keyspace")]
    [InlineData("--missing-only --prefix orders/", 3, "has no keys with the prefix 'orders/'")]
    [InlineData("--missing-only -k live --as none", 3, "there is no keyspace 'none'")]
    public async Task An_unclear_request_writes_nothing(string options, int expectedExitCode, string message)
    {
        await system.CreateKeyspaceAsync("other", 1);
        system.Put("other", "order/1", "open");
        Put("open", "order/1");
        await BackUpAndDeleteAsync();
        var (exitCode, _, error) = await run.RunAsync("restore", options.Split(' '));
        Assert.Contains(message, error);
        Assert.Equal((expectedExitCode, 0), (exitCode, Live.Count));
    }

    private void Put(string? value, params string[] keys) => Array.ForEach(keys, key => system.Put("live", key, value));

    private Task<string> RestoreAsync(string prefix, params string[] more) =>
        run.DoAsync("restore", ["--missing-only", "--prefix", prefix, .. more]);

    private Task<string> BackUpLargeStateAsync(params string[] parts)
    {
        Put(Head, State);
        Put("part", [.. parts.Select(static number => Parts + number)]);
        return run.DoAsync("create");
    }

    private async Task BackUpAndDeleteAsync()
    {
        await run.DoAsync("create");
        Put(null, [.. Live.Keys]);
    }
}
