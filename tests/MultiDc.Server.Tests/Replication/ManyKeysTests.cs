using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Pump;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.Replication.Writes;

namespace MultiDc.Server.Tests.Replication;

/// <summary>What concerns all keys of a shard: their expiry, their size and their number.</summary>
public sealed class ManyKeysTests : IDisposable
{
    private const int EntryBytes = 7;
    private static readonly LeaseId Second = KeyExpiry.OfLength(TimeSpan.FromSeconds(1));

    private readonly PumpGroup group = new(options: new() { CompactAfterBytes = 100_000, KeepEntries = 1 });
    private readonly Dictionary<Replica, ObservedStorage> stores = [];
    private readonly CountLanes lanes = new();
    private readonly SessionId session;
    private ulong sequence;
    private int keys;
    private int saves;

    public ManyKeysTests()
    {
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Stop(replica);
            ReadOnlyMemory<byte>? record = null;
            replica.Sizes = new(lanes, () => new(record), Save, static () => 1 << 20);
            replica.Storage = stores[replica] = new(PumpGroup.Take(replica.Store.OpenAsync(replica.Name, null))!);
            group.StartPump(replica, replica.Storage);

            ValueTask Save(ReadOnlyMemory<byte> size)
            {
                (record, saves) = (size, saves + 1);
                return default;
            }
        }

        // No replica counts unless a test lets it.
        Assert.True(lanes.Paced.Wait(0) && lanes.Small.Wait(0) && lanes.Large.Wait(0));
        session = group.OpenSession(group.ElectLeader());
    }

    private ReplicaPump Leader => group.Leader.Pump!;

    private long Keys => Leader.Size.Current!.Value.Keys;

    public void Dispose() => group.Dispose();

    [Fact]
    public void Keys_that_expire_at_once_go_at_the_silos_pace_and_are_readable_until_then()
    {
        using var waits = new MeterReadings(group.Metrics.ExpiryWaits);
        Fill(6000, Second);
        Pass(2000);
        Assert.InRange(waits.Sum, 0.001, 0.05);
        Assert.Equal(6000 - 2048, Keys);
        Assert.Equal("v", group.ReadNow(group.Leader, "k05999"));
        Pass(50);
        Assert.Equal(6000 - 3072, Keys);

        // New keys with a time to live let as many go at once.
        Fill(1100, Second);
        Pass(50);
        Assert.Equal(7100 - 5120, Keys);
        Pass(2000);
        Assert.Equal(0, Keys);
    }

    [Fact]
    public void Writes_go_on_while_expired_keys_are_read_and_each_row_is_read_once()
    {
        Fill(1000, Second);
        var (disk, store) = (new TaskCompletionSource(), stores[group.Leader]);
        var deadline = PumpGroup.Take(KeyValueReader.GetAsync(store, Bytes("k00000")))!.Lease;
        var before = store.Gets;
        store.Disk = disk.Task;
        Pass(2000);
        store.Disk = Task.CompletedTask;

        // The answer that waits for this key is outdated then.
        var put = Propose(new PutOperation(Bytes("k00000"), Bytes("longer")) { Lease = deadline });
        group.Run();
        var (wasWritten, readTogether) = (put.IsCompleted, store.Gets - before);
        disk.SetResult();
        group.Tick(2);
        Assert.Equal((true, 16 + 1), (wasWritten, readTogether));
        Assert.Equal(1000 + 2, store.Gets - before);
        RequireSize(0);
    }

    [Fact]
    public void The_size_is_known_after_a_stop_and_after_a_crash_and_an_idle_shard_saves_nothing()
    {
        Fill(100);
        Flush();
        Restart(crashes: false);
        RequireSize(100);

        // The record lies between the rows on disk and the end of the log.
        Fill(100);
        Pass(5000);
        Fill(100);
        Restart(crashes: true);
        RequireSize(300);

        Pass(5000);
        saves = 0;
        Pass(60_000);
        Assert.Equal(0, saves);
    }

    [Fact]
    public void A_snapshot_brings_the_size()
    {
        var away = group.Followers[0];
        PumpGroup.Stop(away);
        group.Tick(30);
        Fill(100, Second);
        Fill(100);
        for (var i = 0; i < 12; i++)
        {
            group.Settled(Propose(new PutOperation(Bytes("large"), new byte[100_000])));
        }

        Assert.True(Leader.Node.CompactedTo.Index.Value > 5);
        group.Start(away);
        group.Tick(30);
        group.Settled(Propose(new DeleteOperation(Bytes("large"))));
        RequireSize(200);
    }

    [Fact]
    public void With_rows_that_are_newer_than_the_record_writes_wait_for_the_count_or_get_a_hundredth_of_a_large_quota()
    {
        const long Large = 70_000_000;
        Fill(100);
        Pass(5000);
        Fill(100);
        Flush();
        Restart(crashes: true);

        var (size, term) = (Leader.Size, Leader.Status.Term);
        Assert.Null(size.FindUsedBytes(term, 1000));
        Assert.NotNull(size.FindUsedBytes(term, Large));
        group.Settled(Propose(new PutOperation(Bytes("x"), new byte[Large / 100])));
        Assert.Null(size.FindUsedBytes(term, Large));

        // Followers count without being asked.
        lanes.Paced.Release();
        group.Settled(Task.Run(() => SpinWait.SpinUntil(() => group.Replicas.All(static r => r.Pump!.Size.Bytes is not null), 50_000)));
        Assert.Equal((200 * EntryBytes) + 1 + (Large / 100), size.FindUsedBytes(term, 1000));
        Assert.Null(size.FindUsedBytes(new(term.Value + 1), 1000));
        group.Settled(Propose(new DeleteOperation(Bytes("x"))));
        RequireSize(200);
    }

    [Fact]
    public void The_record_of_a_size_is_written_as_ever_and_other_formats_are_ignored()
    {
        Assert.Equal("01020000000000000003000000000000000400000000000000", Convert.ToHexString(new SizeRecord(new(2), new(3, 4)).Encode()));
        var random = new Random(1);
        for (var i = 0; i < 1000; i++)
        {
            var bytes = random.GetItems<byte>([0, 1, 2, 255], random.Next(28));
            Assert.Equal(bytes is { Length: 25 } and [1, ..] ? bytes : null, SizeRecord.Decode(bytes)?.Encode());
        }
    }

    [Fact]
    public void A_count_ends_at_its_range_its_time_or_an_intent_and_is_short_on_a_busy_silo()
    {
        Fill(2000);
        var time = new FakeTimeProvider();
        var all = new ScanRequest(default, null, 10, TimeSpan.FromMilliseconds(50)) { KeysOnly = true, CountsOnly = true };
        Assert.Equal((2000, false, ""), Count(all with { After = KeyInterval.All.After, Before = KeyInterval.All.Before }));
        Assert.Equal((1000, false, "k00999"), Count(all with { Prefix = Bytes("k00") }));
        Assert.Equal((99, false, "k00199"), Count(all with { After = Bytes("k00100"), Before = Bytes("k00200") }));

        group.Settled(Propose(new PrepareOperation(new(1, 1, 1), BatchOperation.Of(null, [new DeleteOperation(Bytes("k01500"))]))));
        Assert.Equal((1500, true, "k01499"), Count(all));

        time.AutoAdvanceAmount = TimeSpan.FromSeconds(1);
        Assert.Equal((16, true, "k00015"), Count(all));
        while (lanes.Clients.CurrentCount > 0)
        {
            lanes.Clients.Wait();
        }

        using var waiting = new MeterReadings(group.Metrics.CountsWaiting);
        Assert.Equal((10, true, "k00009"), Count(all));
        Assert.Contains(waiting.All, static one => one.Value == 1);
        Assert.Contains(waiting.All, static one => one.Value == -1);

        (int Keys, bool HasMore, string Last) Count(ScanRequest request)
        {
            var (counter, state) = (new KeyCounter(Leader, time), group.Leader.Storage.State);
            var page = group.Settled(
                Task.Run(async () => await counter.CountOnAsync(request, await KeyValueReader.ScanAsync(state, request))));
            return ((int)page.KeysLeftOut + page.Entries.Count, page.HasMore, string.Concat(page.Entries.Select(static e => Text(e.Key))));
        }
    }

    private void RequireSize(int count)
    {
        group.Tick(5);
        Assert.All(group.Replicas, replica => Assert.Equal(new ShardSize(count, count * EntryBytes), replica.Pump!.Size.Current));
    }

    private void Flush() => Task.WaitAll(group.Replicas.Select(static replica => replica.Storage.State.FlushAsync().AsTask()));

    private void Restart(bool crashes)
    {
        foreach (var replica in group.Replicas)
        {
            // A process that is killed saves no record.
            var record = PumpGroup.Take(replica.Sizes!.Load());
            PumpGroup.Crash(replica);
            if (crashes)
            {
                replica.Sizes.Save(record!.Value).AsTask().Wait();
            }

            group.Start(replica);
        }

        group.ElectLeader();
    }

    private void Pass(int milliseconds)
    {
        foreach (var replica in group.Replicas)
        {
            replica.Time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        }

        group.Tick(2);
    }

    private void Fill(int count, LeaseId lease = default)
    {
        for (var end = keys + count; keys < end; keys += 100)
        {
            var puts = Enumerable.Range(keys, 100).Select(i => new PutOperation(Bytes($"k{i:00000}"), Bytes("v")) { Lease = lease });
            Assert.IsType<AppliedBatch>(group.Settled(Propose(BatchOperation.Of(null, puts))).Result);
        }

        group.Tick(5);
    }

    private Task<ApplyResult> Propose(WriteOperation operation) => PumpGroup.Propose(
        group.Leader,
        new WriteCommand(session, new(++sequence), operation) { ClockMilliseconds = KeyExpiry.IsUsedBy(operation) ? 0 : null });
}
