using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Linearizability;
using MultiDc.Raft;
using MultiDc.Trials.Drills.Checks;
using MultiDc.Trials.Drills.Soak;
using MultiDc.Trials.Histories;

namespace MultiDc.Host.Tests.Drills;

/// <summary>Each check of the soak accepts what is right, and finds a planted violation.</summary>
public sealed class SoakCheckTests : IDisposable
{
    private const string Keyspace = "default";

    private static readonly TimeSpan TooLong = SoakClient.Patience + TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider time = new();
    private readonly InMemoryMultiDc system = new(new FakeTimeProvider());
    private readonly ClientFaults faults = new();
    private readonly SoakClient soak;

    public SoakCheckTests() => soak = new(system.CreateClient(faults), Keyspace, "dc1", time);

    public void Dispose() => system.Dispose();

    [Theory]
    [InlineData(OperationResult.Unknown, "new new", true)]
    [InlineData(OperationResult.Unknown, "old old", true)]
    [InlineData(OperationResult.Unknown, "old new", true)]
    [InlineData(OperationResult.Unknown, "new old", false)]
    [InlineData(OperationResult.Ok, "old new", false)]
    [InlineData(OperationResult.Fail, "old new", false)]
    public void A_write_is_judged_with_reads_that_come_in_later_notes(OperationResult result, string reads, bool isLegal)
    {
        var history = new RollingHistory();
        var put = Put(1);
        var second = put with { Value = "new", Start = 2, End = result == OperationResult.Unknown ? null : 3, Result = result };
        Assert.Null(history.Add([Put(0), put, second], 0));
        foreach (var (at, read) in reads.Split(' ').Index())
        {
            Assert.Null(history.Add([put with { Kind = OperationKind.Get, Value = null, Output = read, Start = 9 + at, End = 9 + at }], 1));
        }

        Assert.Equal(isLegal ? 0 : 4, history.Add([], 2)?.Evidence.Length ?? 0);
    }

    [Fact]
    public void Unknown_writes_do_not_pile_up()
    {
        var history = new RollingHistory();
        for (var generation = 0; generation < 1000; generation++)
        {
            Assert.Null(history.Add([Put(generation) with { Result = OperationResult.Unknown, End = null }], generation - 6));
        }

        Assert.Equal((8, 993), (history.MostHeld, history.Checked[OperationResult.Unknown]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_last_reads_find_a_lost_write_and_leave_no_key(bool isLost)
    {
        time.AutoAdvanceAmount = TimeSpan.FromMicroseconds(10);
        var recorder = new HistoryRecorder(time, Keyspace, time.GetTimestamp());
        var workers = new HistoryWorkers(soak, recorder, 1, 1);
        var key = RollingHistory.KeyOf(0, 5);
        await recorder.NewClient(soak.Client, TooLong).PutAsync(key, "7");
        await (isLost ? system.Client.DeleteAsync(Keyspace, key) : Task.CompletedTask);
        await workers.RetireAsync(1, CancellationToken.None);
        Assert.Equal(isLost, new RollingHistory().Add(recorder.TakeOperations(), workers.RetiredBelow) is not null);
        Assert.Equal(0, await soak.ReadAsync(key));
        Assert.Empty(recorder.Operations);
    }

    [Theory]
    [InlineData("account/03", 1, "the sum of the accounts is 24001")]
    [InlineData("transfers/dc1", -1, "is 1, but its increments make 2 to 2")]
    [InlineData("transfers/dc1", 1, "is 3, but its increments make 2 to 2")]
    public async Task A_half_lost_or_double_transfer_is_found(string key, int delta, string evidence)
    {
        var worker = new TransferWorker(soak with { Keyspace = "bank" }, new SeededRandomSource(1));
        await worker.Accounts.OpenAsync(shards: 4, CancellationToken.None);
        Assert.True(await worker.StepAsync() && await worker.AuditAsync());
        await system.Client.AddAsync("bank", key, delta);
        await AssertFoundAsync(evidence, async () => _ = await worker.StepAsync() && await worker.AuditAsync());
    }

    [Fact]
    public async Task An_unknown_increment_may_come_late_but_only_once()
    {
        var counter = new CheckedCounter(soak, "n");
        Assert.Null(await counter.CheckAsync(new Unknown("no answer")));
        Assert.Equal(1, await AddAsync(1));
        Assert.Equal(3, await AddAsync(2));
        await AssertFoundAsync("is 5", () => AddAsync(2));

        async Task<long?> AddAsync(int delta) => await counter.CheckAsync(await system.Client.AddAsync(Keyspace, "n", delta));
    }

    [Theory]
    [InlineData(1, "9223372036854775807", "found token 9223372036854775807")]
    [InlineData(1, "0", "found token 0")]
    [InlineData(2, "1", "token 1 was written while")]
    [InlineData(1, null, "was applied after")]
    public async Task A_second_holder_a_lost_token_and_a_missing_fence_are_found(int beforeRead, string? planted, string evidence)
    {
        var worker = new LockWorker(soak, system.Locks);
        Assert.True(await worker.StepAsync(CancellationToken.None) && await worker.StepAsync(CancellationToken.None));
        faults.OnRead = (_, key) =>
        {
            if (Encoding.UTF8.GetString(key.Span) == LockWorker.Key && --beforeRead == 0)
            {
                Plant(planted);
            }

            return null;
        };
        await AssertFoundAsync(evidence, () => worker.StepAsync(CancellationToken.None));
    }

    [Fact]
    public async Task A_key_that_expires_early_or_never_is_found()
    {
        var worker = new ExpiryWorker(soak);
        Assert.False(await worker.StepAsync());
        await system.Client.DeleteAsync(Keyspace, "expiring/dc1/1");
        await AssertFoundAsync("is gone after 0.000 s", worker.StepAsync);
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(await worker.StepAsync());
        time.Advance(TooLong);
        await AssertFoundAsync("is there after", worker.StepAsync);
    }

    [Theory]
    [InlineData(12, 4, "4 after 2")]
    [InlineData(12, 2, "2 after 2")]
    [InlineData(11, 3, "revision 11 of shard 0 after 11")]
    public void A_watch_that_skips_repeats_or_reorders_is_found(ulong revision, long value, string evidence)
    {
        var check = new WatchCheck(time, SoakClient.Patience);
        check.See(0, 10, "a", 1);
        check.See(1, 5, "b", 8);
        check.See(0, 11, "a", 2);
        var found = Assert.Throws<ViolationException>(() => check.See(0, revision, "a", value));
        Assert.Contains(evidence, found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_watch_that_falls_silent_is_found()
    {
        var check = new WatchCheck(time, SoakClient.Patience);
        check.Expect("a", 1);
        check.See(0, 10, "a", 1);
        Assert.True(check.HasCaughtUp);
        time.Advance(TooLong);
        check.Expect("a", 2);
        Assert.False(check.HasCaughtUp);
        time.Advance(TooLong);
        Assert.Throws<ViolationException>(() => check.Expect("a", 3));
    }

    [Fact]
    public async Task A_violation_and_a_call_that_hangs_become_problems_but_the_end_does_not()
    {
        using var stop = new CancellationTokenSource();
        var work = new PacedWork(time);
        var hanging = work.RepeatAsync("locks", TooLong, () => new TaskCompletionSource<bool>().Task.WaitAsync(stop.Token), stop.Token);
        Assert.Empty(work.Problems);
        await work.RunAsync("watch", static () => throw new ViolationException("a gap"), stop.Token);
        time.Advance(TooLong);
        await stop.CancelAsync();
        await hanging;
        Assert.Equal(["watch: a gap", "locks: nothing got through for 5 minutes"], work.Problems);
    }

    private static Operation Put(int generation) => new()
    {
        Client = 1, Kind = OperationKind.Put, Key = RollingHistory.KeyOf(generation, 0), Value = "old", Start = 0, End = 1,
        Result = OperationResult.Ok,
    };

    private static async Task AssertFoundAsync(string evidence, Func<Task> step) =>
        Assert.Contains(evidence, (await Assert.ThrowsAsync<ViolationException>(step)).Message, StringComparison.Ordinal);

    // Writes a token without the lock, or takes the fence away.
    private void Plant(string? token) => Assert.IsAssignableFrom<Applied>(Task.Run(() => token is null
        ? system.Client.ForgetGuardAsync(Keyspace, LockWorker.Key, new Guard("lock", long.MaxValue))
        : system.Client.PutAsync(Keyspace, LockWorker.Key, token)).Result);
}
