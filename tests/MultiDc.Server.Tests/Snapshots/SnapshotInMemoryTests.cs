using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Snapshots;

namespace MultiDc.Server.Tests.Snapshots;

/// <summary>Snapshots in the in-memory testing host. Its clock never advances, so no snapshot may wait for it.</summary>
public sealed class SnapshotInMemoryTests : IDisposable
{
    private readonly InMemoryMultiDc multiDc = new(new FakeTimeProvider(), transactions: true);

    private IMultiDcClient Client => multiDc.Client;

    public void Dispose() => multiDc.Dispose();

    [Fact]
    public async Task Under_eight_writers_30_of_30_snapshots_of_1000_keys_are_exact()
    {
        await using var bank = await SnapshotBank.OpenAsync(Client.Keyspace("default"), "account/");
        bank.StartWriters();
        await bank.CheckSnapshotsAsync(Client, new() { MayPauseWrites = true }, count: 30);
    }

    [Fact]
    public async Task Under_eight_writers_scans_and_counts_are_whole_and_a_prefix_is_loaded_without_a_pause()
    {
        await using var bank = await SnapshotBank.OpenAsync(Client.Keyspace("default"), "account/");
        bank.StartWriters();
        await bank.CheckScansAsync(Client, count: 100);
        await bank.CheckSnapshotsAsync(Client, new() { RequireOneInstant = false }, count: 30);
    }

    [Fact]
    public async Task A_scan_and_a_count_show_the_batches_of_one_shard_whole_across_pages()
    {
        var keyspace = Client.Keyspace("default");
        await Task.WhenAll(Enumerable.Range(1000, 3000).Select(number => keyspace.PutAsync($"{{t}}/m{number}", "1")));
        await keyspace.PutAsync("{t}/a", "1");
        using var stop = new CancellationTokenSource();
        var moving = Task.Run(async () =>
        {
            for (var (from, to) = ("{t}/a", "{t}/z"); !stop.IsCancellationRequested; (from, to) = (to, from))
            {
                await Client.WriteAsync("default", BatchOperation.Of([], [Do.Delete(from), Do.Put(to, "1")]));
                await Task.Yield();
            }
        });

        var counts = new HashSet<long>();
        for (var i = 0; i < 50; i++)
        {
            counts.Add(await keyspace.ScanAsync("{t}/").CountAsync());
            counts.Add(await keyspace.CountAsync("{t}/"));
        }

        await stop.CancelAsync();
        await moving;
        Assert.Equal([3001], counts);
    }

    [Fact]
    public async Task A_sparse_scan_transfers_only_the_values_of_one_name_and_of_the_keys_below_it()
    {
        string[] keys = ["{a}/basket", "{a}/cart", "{a}/cart-2", "{a}/cart/part"];
        await Task.WhenAll(keys.Select(key => Client.Keyspace("default").PutAsync(key, "1")));

        var some = await multiDc.RealClient.ScanSparselyAsync("default", KeyInterval.All, "}/cart"u8.ToArray(), default).ToListAsync();
        var none = await multiDc.RealClient.ScanSparselyAsync("default", KeyInterval.All, null, default).ToListAsync();
        Assert.Equal([0, 1, 0, 1], some.Select(static entry => entry.Value.Length));
        Assert.Equal([0, 0, 0, 0], none.Select(static entry => entry.Value.Length));
    }

    [Fact]
    public async Task The_example_of_the_page_loads_a_prefix_and_follows_it()
    {
        var shop = Client.Keyspace("default");
        await shop.PutAsync("price/tea", "3");
        await shop.PutAsync("price/milk", "1");

        #region snapshot
        var snapshot = await shop.ReadSnapshotAsync("price/", new() { RequireOneInstant = false });
        var prices = snapshot.Entries.ToDictionary(entry => entry.KeyText(), entry => entry.ValueText());
        #endregion

        await shop.DeleteAsync("price/milk");
        await shop.PutAsync("price/tea", "4");
        var seen = 0;

        #region follow
        await foreach (var batch in shop.WatchPrefixAsync("price/", WatchStart.After(snapshot.Token)))
        {
            foreach (var change in batch.Events)
            {
                if (change.ValueText() is { } price)
                {
                    prices[change.KeyText()] = price;
                }
                else
                {
                    prices.Remove(change.KeyText());
                }
            }
            #endregion

            seen += batch.Events.Count;
            if (seen == 2)
            {
                break;
            }
        }

        Assert.Equal(new() { ["price/tea"] = "4" }, prices);
    }

    [Theory]
    [InlineData("hash", "")]
    [InlineData("hash", "{m}")]
    [InlineData("range", "")]
    [InlineData("range", "m")]
    public async Task A_watch_accepts_the_token_in_a_keyspace_without_transactions(string partitioning, string prefix)
    {
        var plain = partitioning == "hash" ? new("plain", 4, []) : KeyspaceDescriptor.OfRanges("plain", ["g"u8.ToArray(), "t"u8.ToArray()]);
        await Client.CreateKeyspaceAsync(plain with { HasTransactions = false });
        var keyspace = Client.Keyspace("plain");
        string[] keys = ["a", "m1", "m2", "z", "{m}1", "{m}2"];
        await Task.WhenAll(keys.Select(key => keyspace.PutAsync(key, "old")));

        var snapshot = await keyspace.ReadSnapshotAsync(prefix);
        await keyspace.PutAsync($"{prefix}3", "new");

        var expected = keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal));
        Assert.Equal(expected, snapshot.Entries.Select(static one => one.KeyText()));
        var first = await keyspace.WatchPrefixAsync(prefix, WatchStart.After(snapshot.Token)).FirstAsync(static batch => !batch.IsProgress);
        Assert.Equal($"{prefix}3", Assert.Single(first.Events).KeyText());
        Assert.Null((await Client.FindCutAsync(["plain"])).Rejection);
    }

    [Fact]
    public async Task A_snapshot_may_use_exactly_its_memory_limit()
    {
        var keyspace = Client.Keyspace("default");
        await keyspace.PutAsync("k1", "12345678");
        await keyspace.PutAsync("k2", "12345678");

        Assert.Equal(2, (await keyspace.ReadSnapshotAsync("k", new() { MaxBytes = 2 * (128 + 10) })).Entries.Count);
        await AssertRefusedAsync(RejectionReason.LimitReached, "MaxBytes", keyspace.ReadSnapshotAsync("k", new() { MaxBytes = 275 }));
        Assert.Throws<ArgumentOutOfRangeException>(static () => new SnapshotOptions { MaxBytes = 0 });
    }

    [Fact]
    public async Task Registers_missing_keyspaces_long_prefixes_and_faults_are_refused()
    {
        await Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags"));
        await AssertRefusedAsync(RejectionReason.InvalidArgument, "has registers", Client.Keyspace("flags").ReadSnapshotAsync(""));
        Assert.Equal(RejectionReason.InvalidArgument, (await Client.FindCutAsync(["flags"])).Rejection?.Reason);
        await AssertRefusedAsync(RejectionReason.UnknownKeyspace, "no keyspace 'none'", Client.Keyspace("none").ReadSnapshotAsync(""));
        var tooLong = new string('k', KeyLimits.MaxKeyBytes + 1);
        await AssertRefusedAsync(RejectionReason.InvalidArgument, "the prefix has", Client.Keyspace("default").ReadSnapshotAsync(tooLong));

        multiDc.Faults.IsUnavailable = true;
        await AssertRefusedAsync(RejectionReason.Unavailable, "in keyspace 'default'", Client.Keyspace("default").ReadSnapshotAsync(""));
    }

    private static async Task AssertRefusedAsync(RejectionReason reason, string text, Task reading)
    {
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => reading);
        Assert.Equal(reason, refusal.Reason);
        Assert.Contains(text, refusal.Message, StringComparison.Ordinal);
    }
}
