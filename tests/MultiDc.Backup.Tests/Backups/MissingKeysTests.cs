using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Undelete;
using MultiDc.Client;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Restores of only the keys that a live keyspace lacks.</summary>
public sealed class MissingKeysTests : IAsyncLifetime, IDisposable
{
    private const string State = "shop/state/{cart/ada}/cart";
    private const string Parts = State + "/0123456789abcdef0123456789abcdef/";
    private const string Head = """2:{"id":"01234567-89ab-cdef-0123-456789abcdef","bytes":1048577,"sha256":"00"}""";

    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly BusySystem system;
    private readonly InterceptedClient client;
    private readonly TestBackups backups;

    public MissingKeysTests()
    {
        system = new(time);
        client = InterceptedClient.Around(system);
        backups = new(client.Proxy, time);
    }

    private SortedDictionary<string, string> Live => system.StateOf("live");

    public Task InitializeAsync() => system.CreateKeyspaceAsync("live", 2);

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => backups.Dispose();

    [Fact]
    public async Task Only_missing_keys_with_the_prefix_come_back_and_a_dry_run_lists_them()
    {
        Put("open", "order", "order/1", "order/2", "order0");
        await backups.CreateAsync();
        Put(null, "order", "order/1", "order0");
        Put("paid", "order/2", "order/3");

        var listed = new List<string>();
        var dry = await backups.RestoreMissingAsync(new("order/"u8.ToArray(), key => listed.Add(Encoding.UTF8.GetString(key.Span))));
        Assert.Equal(["order/1"], listed);
        Assert.Equal(("live", 1, 1, 0, 0, 0), (dry.Name, dry.Written, dry.Existing, dry.Expired, dry.DeletedMeanwhile, dry.Skipped));
        Assert.Empty(backups.Notices);
        Assert.Equal(["order/2", "order/3"], Live.Keys);

        Assert.Equal(1, (await RestoreAsync("order/")).Written);
        Assert.Equal(["order/1=open", "order/2=paid", "order/3=paid"], Live.Select(static one => $"{one.Key}={one.Value}"));
        Assert.Equal(0, (await RestoreAsync("order/")).Written);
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
        await backups.CreateAsync();
        Put(null, "long", "short");
        time.Advance(TimeSpan.FromMinutes(10));

        var result = await RestoreAsync("");
        Assert.Equal((1, 1), (result.Written, result.Expired));
        Assert.Equal(binary, (await client.Proxy.ScanAsync("live", "").SingleAsync()).Value.ToArray());
        Assert.InRange((await system.RemainingOfAsync("live", "long"))!.Value.TotalMinutes, 10, 11);
    }

    [Fact]
    public async Task A_concurrent_write_wins_at_any_position_in_a_batch()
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

        Assert.Equal(490, (await backups.RestoreMissingAsync()).Written);
        Assert.Equal(500, Live.Count);
        Assert.Equal(paid.ToArray(), Live.Where(static one => one.Value == "paid").Select(static one => one.Key));
        Assert.All(paid, key => Assert.Contains($"'{key}'", backups.Notices));
    }

    [Fact]
    public async Task Locks_and_claims_stay_released_but_data_with_similar_names_comes_back()
    {
        Put("1:{}", "shop/state/{cart/ada}/holder");
        Put("""{"format":1,"name":"a"}""", "session/8", "lock/leader");
        Put("data", "shop/owners/{7}", "session/7", "lock/door", "kv/plain");
        var data = Live;
        Put(
            "1:{}", "multidc.lock/{a}", "multidc.semaphore/{a}/0", "shop/owners/{cart/ada}", $"{State}/holder", $"{Parts}open",
            "shop/uploads/{cart/ada}/cart/1", "shop/clusters/{one}/table", "shop/directory/one/cart/ada", "shop/global/{shop}/status/1");
        Put("1:{}", "shop/ticks/{cart/ada}/bill", "shop/global/{shop}/settings");
        system.Put("live", "leader", "me", system.Grant("live", "leader", TimeSpan.FromHours(1)));
        string[] keys = [.. Live.Keys];
        await backups.CreateAsync();
        Put(null, keys);

        Assert.Equal(12, (await RestoreAsync("")).Skipped);
        Assert.Equal(data, Live);
    }

    [Fact]
    public async Task Keys_that_streams_have_deleted_stay_deleted()
    {
        Put("data", "shop/streams/events/7");
        var data = Live;
        Put("1:{}", "shop/streams/outbox/events/0a/{cart/ada}/1", "shop/streams/events/{a}/1", "shop/streams/due/events/0/{a}");
        await backups.CreateAsync();
        Put(null, [.. Live.Keys]);

        await RestoreAsync("shop/");
        Assert.Contains("skipping 3 keys of streams", backups.Notices);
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
            var parts = Live.Keys.Count(static key => key.StartsWith(Parts, StringComparison.Ordinal));
            Assert.True(!hasHead || parts == 2, "the state was written before its parts");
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
        var result = await backups.TryRestoreMissingAsync();
        Assert.Equal((1, false), (result.Incomplete, Live.ContainsKey(State)));
        Assert.Contains($"'{State}' is not restored", backups.Notices);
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
    [InlineData("order/", null, BackupError.InvalidArgument, "live, other. Choose one with Keyspaces")]
    [InlineData("orders/", null, BackupError.Rejected, "has no keys with the prefix 'orders/'")]
    [InlineData("", "none", BackupError.Rejected, "there is no keyspace 'none'")]
    public async Task An_unclear_request_writes_nothing(string prefix, string? newName, BackupError expected, string message)
    {
        await system.CreateKeyspaceAsync("other", 1);
        system.Put("other", "order/1", "open");
        Put("open", "order/1");
        await BackUpAndDeleteAsync();
        var options = newName is null ? null : new RestoreOptions { Keyspaces = ["live"], NewName = newName };
        Assert.Contains(message, (await FailsAsync(expected, RestoreAsync(prefix, options))).Message);
        Assert.Empty(Live);
    }

    private void Put(string? value, params string[] keys) => Array.ForEach(keys, key => system.Put("live", key, value));

    private Task<MissingKeysResult> RestoreAsync(string prefix, RestoreOptions? options = null) =>
        backups.RestoreMissingAsync(new(Encoding.UTF8.GetBytes(prefix), DryRun: null), options);

    private Task<CreatedBackup> BackUpLargeStateAsync(params string[] parts)
    {
        Put(Head, State);
        Put("part", [.. parts.Select(static number => Parts + number)]);
        return backups.CreateAsync();
    }

    private async Task BackUpAndDeleteAsync()
    {
        await backups.CreateAsync();
        Put(null, [.. Live.Keys]);
    }
}
