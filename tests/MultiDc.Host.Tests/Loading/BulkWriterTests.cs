using System.Collections.Concurrent;
using System.Text;
using MultiDc.Backup.Shared;
using MultiDc.Client;
using MultiDc.CommandLine.Loading;
using MultiDc.Grains;
using MultiDc.Host.Tests.Commands;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Loading;

public sealed class BulkWriterTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private readonly InMemoryMultiDc memory = new(shardCount: 2);
    private readonly InterceptedClient client;

    public BulkWriterTests() => client = InterceptedClient.Around(memory.Client);

    public void Dispose() => memory.Dispose();

    [Theory]
    [InlineData(1, 50, false)]
    [InlineData(2, 1500, false)]
    [InlineData(3, 700, true)]
    public async Task The_last_row_of_a_key_wins_over_lost_answers_and_late_batches(int seed, int keys, bool hasRanges)
    {
        await memory.Client.CreateKeyspaceAsync(
            hasRanges ? KeyspaceDescriptor.OfRanges("rows", ["k4"u8.ToArray()]) : new("rows", 3, default));
        var (random, calls) = (new Random(seed), 0);
        var late = new ConcurrentDictionary<WriteOperation, Func<Task<WriteResult>>>(ReferenceEqualityComparer.Instance);
        client.OnBatch = async (batch, send) =>
        {
            var call = Interlocked.Increment(ref calls);
            if (call % 3 == 0 || !late.TryAdd(batch.Then[0], send))
            {
                return await send();
            }

            await (call % 3 == 1 ? send() : Task.CompletedTask);
            return new Unknown("no answer");
        };
        var rows = Enumerable.Range(0, 3000).Select(i => (Key: $"k{random.Next(keys)}", Value: $"{i}")).ToArray();

        var writer = await WriteAsync(rows.Select(static row => Do.Put(row.Key, row.Value)), "rows");
        foreach (var send in late.Values)
        {
            Assert.False(Assert.IsType<AppliedBatch>(await send()).Succeeded);
        }

        Assert.Equal((3000, 0, 0), writer.Counts);
        Assert.Equal(
            rows.GroupBy(static row => row.Key, static (_, all) => all.Last()).OrderBy(static row => row.Key, StringComparer.Ordinal),
            await memory.Client.ScanAsync("rows", "").Select(static one => (one.KeyText(), one.ValueText())).ToArrayAsync());
    }

    [Fact]
    public async Task A_late_batch_of_deletions_leaves_a_new_key_alone()
    {
        var request = BulkRow.Fenced([new(Do.Delete("{a}1")), new(Do.Delete("{a}2"))], default, conflicts: 0);
        await memory.Client.PutAsync("default", "{a}2", "new");
        Assert.False(Assert.IsType<AppliedBatch>(await memory.Client.WriteAsync("default", request)).Succeeded);
    }

    [Fact]
    public async Task Overload_is_waited_for_by_one_batch_at_a_time()
    {
        var (attempts, refusals) = (new ConcurrentDictionary<WriteOperation, int>(ReferenceEqualityComparer.Instance), 0);
        client.OnBatch = async (batch, send) =>
        {
            if (Interlocked.Increment(ref refusals) > 100)
            {
                return await send();
            }

            attempts.AddOrUpdate(batch.Then[0], 1, static (_, count) => count + 1);
            return new Rejected(RejectionReason.Overloaded, "slow down");
        };

        Assert.Equal((3000, 0, 0), (await WriteAsync(Puts(3000))).Counts);
        Assert.InRange(attempts.Count, 1, 4);
        Assert.Single(attempts.Values, static count => count > 1);
    }

    [Fact]
    public void The_window_halves_once_for_a_burst_and_grows_back()
    {
        var window = new BulkWindow(32);
        Grow(100);
        window.Shrink(batch: 70, lastStarted: 100);
        window.Shrink(batch: 100, lastStarted: 100);
        Assert.Equal(16, window.Size);
        window.Shrink(batch: 101, lastStarted: 110);
        Grow(8);
        Assert.Equal(9, window.Size);
        Assert.False(BulkWindow.IsLate(TimeSpan.FromMilliseconds(900), quickest: TimeSpan.FromMilliseconds(600)));
        Assert.True(BulkWindow.IsLate(TimeSpan.FromMilliseconds(400), quickest: TimeSpan.FromMilliseconds(10)));

        void Grow(int answers) => Enumerable.Range(0, answers).ToList().ForEach(_ => window.Grow());
    }

    [Theory]
    [InlineData(10, null, 32)]
    [InlineData(300, null, 128)]
    [InlineData(300, 32, 32)]
    public async Task More_batches_are_under_way_to_far_leaders(int milliseconds, int? concurrency, int expected)
    {
        var (calls, end) = (0, new TaskCompletionSource<WriteResult>());
        var applied = Task.FromResult<WriteResult>(new AppliedBatch(new(1), true, []));
        client.OnBatch = (_, _) => Interlocked.Increment(ref calls) <= 200 ? applied : end.Task;
        await using var writer = new BulkWriter(client.Proxy, "default", new("default", 1, default), Limit, concurrency, default)
        {
            BatchBytes = 1, Time = new SteppingTime(milliseconds),
        };
        foreach (var put in Puts(500))
        {
            await writer.AddAsync(new(put));
        }

        await Record.ExceptionAsync(() => Testing.Cluster.Poll.UntilAsync(
            "a full window", () => Task.FromResult(Volatile.Read(ref calls)), count => count >= 200 + expected, static count => $"{count}",
            Limit / 3));
        var underWay = calls - 200;
        end.SetResult(await applied);
        Assert.Equal(expected, underWay);
    }

    [Fact]
    public async Task A_refused_batch_names_its_row()
    {
        await memory.Client.CreateKeyspaceAsync(new KeyspaceDescriptor("small", 1, default) { MaxValueBytes = 10 });
        var writer = await WriteAsync([.. Puts(69), Do.Put("large", new string('x', 11)), Do.Put("after", "1")], "small");

        Assert.Equal(70, writer.Failure?.Row.Line);
        Assert.Equal((69, 1, 0), writer.Counts);
    }

    [Fact]
    public async Task A_refusal_after_a_lost_answer_is_unknown()
    {
        var calls = 0;
        client.OnBatch = (_, _) =>
            Task.FromResult<WriteResult>(++calls == 1 ? new Unknown("lost") : new Rejected(RejectionReason.QuotaExceeded, "full"));
        Assert.Equal((0, 0, 1), (await WriteAsync(Puts(1))).Counts);
    }

    [Fact]
    public async Task A_key_that_others_keep_writing_is_written()
    {
        client.OnBatch = async (_, send) =>
        {
            await memory.Client.PutAsync("default", "k0", "theirs");
            return await send();
        };
        await WriteAsync(Puts(1));
        Assert.Equal("0", await memory.Client.Keyspace("default").GetStringAsync("k0"));
    }

    [Fact]
    public async Task Rows_fill_their_batches_and_the_largest_values_fit()
    {
        var batches = 0;
        client.OnBatch = (_, send) =>
        {
            Interlocked.Increment(ref batches);
            return send();
        };
        var large = new string('x', KeyLimits.MaxValueBytes);
        Assert.Equal((1283, 0, 0), (await WriteAsync([.. Puts(1280), .. "abc".Select(key => Do.Put($"{{t}}{key}", large))])).Counts);
        Assert.InRange(batches, 12, 15);
    }

    [Fact]
    public async Task Rows_with_a_time_to_live_share_batches()
    {
        var batched = 0;
        client.OnBatch = (batch, send) =>
        {
            Interlocked.Add(ref batched, batch.Then.Length);
            return send();
        };
        var life = new TimeToLive(TimeSpan.FromHours(1));
        await WriteAsync(Puts(500).Select(put => new ExpiringPutOperation(put.Key, "v"u8.ToArray(), life)));
        Assert.InRange(batched, 496, 500);
        Assert.Equal(500, await memory.Client.ScanAsync("default", "").CountAsync(static one => !one.Lease.IsNone));
    }

    [Theory]
    [InlineData(1, 8192)]
    [InlineData(1024, 8192)]
    [InlineData(1024, 256)]
    public async Task Memory_is_bounded_while_silos_do_not_answer(int shards, int valueBytes)
    {
        using var stop = new CancellationTokenSource();
        var silent = new FakeClient { Gate = new TaskCompletionSource().Task };
        await using var writer = new BulkWriter(silent, "default", new("default", shards, default), Limit, 32, stop.Token);
        var (value, adding) = (new byte[valueBytes], Task.FromResult(true));
        for (var i = 0; adding.IsCompleted && i < BulkWriter.MaxHeldBytes / valueBytes; i++)
        {
            adding = writer.AddAsync(new(new PutOperation(Encoding.UTF8.GetBytes($"k{i}"), value))).AsTask();
        }

        await stop.CancelAsync();
        Assert.False(await adding);
        Assert.Equal(0, writer.WrittenWithoutGap);
    }

    private static IEnumerable<WriteOperation> Puts(int count) => Enumerable.Range(0, count).Select(static i => Do.Put($"k{i}", $"{i}"));

    // No answer comes before all rows are added. So the batches are the same on every machine.
    private async Task<BulkWriter> WriteAsync(IEnumerable<WriteOperation> rows, string name = "default")
    {
        var (added, onBatch, line) = (new TaskCompletionSource(), client.OnBatch, 0);
        client.OnBatch = async (batch, send) =>
        {
            await added.Task;
            return await onBatch(batch, send);
        };
        var keyspace = (await memory.Client.ListKeyspacesAsync())!.Single(one => one.Name == name);
        await using var writer = new BulkWriter(client.Proxy, name, keyspace, Limit, 32, default) { Time = new ShortPauses() };
        foreach (var row in rows)
        {
            await writer.AddAsync(new(row, ++line));
        }

        added.SetResult();
        await writer.CompleteAsync();
        return writer;
    }

    // Each thread has a clock of its own. So an answer that comes at once has taken exactly one step.
    private sealed class SteppingTime(int stepMilliseconds) : TimeProvider
    {
        private readonly ConcurrentDictionary<int, long> clocks = new();

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() =>
            clocks.AddOrUpdate(Environment.CurrentManagedThreadId, 0, (_, now) => now + stepMilliseconds);
    }

    private sealed class ShortPauses : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, TimeSpan.FromMilliseconds(1), period);
    }
}
