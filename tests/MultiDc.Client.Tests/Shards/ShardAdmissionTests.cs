using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

/// <summary>Who may ask a shard now, who waits, and who is refused at once.</summary>
public sealed class ShardAdmissionTests
{
    private static readonly TimeSpan Prompt = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private readonly FakeTimeProvider time = new();

    [Fact]
    public async Task Whoever_finds_no_place_waits_in_order_and_is_let_in_as_others_leave()
    {
        var admission = New(least: 1, most: 2, waiting: 2);
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        var first = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        var second = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        admission.Leave(isWrite: false);
        Assert.Null(await Soon(first));
        Assert.False(second.IsCompleted);
        admission.Leave(isWrite: false);
        Assert.Null(await Soon(second));
    }

    [Fact]
    public async Task Whoever_finds_no_place_to_wait_is_refused_at_once_and_told_when_to_come_again()
    {
        var admission = New(least: 1, most: 1, waiting: 1);
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        for (var i = 0; i < 200; i++)
        {
            admission.Answered(TimeSpan.FromMilliseconds(300), Prompt);
        }

        var waiting = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        var retryAfter = await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default));
        Assert.InRange(retryAfter!.Value.TotalMilliseconds, 590, 610);
        Assert.False(waiting.IsCompleted);
    }

    [Fact]
    public async Task Nobody_waits_longer_than_half_of_its_patience_and_whoever_gave_up_takes_no_place()
    {
        var admission = New(least: 1, most: 1, waiting: 1);
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        var tooLong = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        time.Advance(Patience / 2);
        Assert.NotNull(await Soon(tooLong));

        using var stop = new CancellationTokenSource();
        var cancelled = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, stop.Token).AsTask();
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Soon(cancelled));

        var next = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        admission.Leave(isWrite: false);
        Assert.Null(await Soon(next));
    }

    [Fact]
    public async Task The_limit_shrinks_once_for_all_that_were_late_and_not_below_the_least()
    {
        var admission = New(least: 10, most: 1_000, waiting: 0);
        var before = admission.Limit;
        admission.Answered(Prompt * 2, Prompt);
        admission.Overloaded();
        admission.Overloaded();
        Assert.Equal(before * 8 / 10, admission.Limit);
        for (var i = 0; i < 100; i++)
        {
            time.Advance(TimeSpan.FromMilliseconds(200));
            admission.Overloaded();
        }

        Assert.Equal(10, admission.Limit);
        await FillAsync(admission, 10);
        Assert.NotNull(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
    }

    [Fact]
    public async Task The_limit_grows_by_one_with_a_round_of_prompt_answers_while_it_is_reached_and_lets_in_who_waits()
    {
        var admission = New(least: 1, most: 130, waiting: 10);
        var before = admission.Limit;
        for (var i = 0; i < 10 * before; i++)
        {
            admission.Answered(Prompt / 2, Prompt);
        }

        Assert.Equal(before, admission.Limit);
        await FillAsync(admission, before);
        var waiting = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        for (var i = 0; i < before + 1; i++)
        {
            admission.Answered(Prompt / 2, Prompt);
        }

        Assert.Equal(before + 1, admission.Limit);
        Assert.Null(await Soon(waiting));
        for (var i = 0; i < 10 * before; i++)
        {
            admission.Answered(Prompt / 2, Prompt);
        }

        Assert.Equal(130, admission.Limit);
    }

    [Fact]
    public async Task Writes_beyond_their_own_limit_wait_without_keeping_reads_out()
    {
        var admission = New(least: 1, most: 3, waiting: 1, writes: 1);
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: true, 0, Patience, default)));

        // One may wait in any case, and two more while two reads could still start.
        var writes = Enumerable.Range(0, 3)
            .Select(_ => admission.EnterOrRefuseAsync(isWrite: true, 0, Patience, default).AsTask()).ToArray();
        Assert.NotNull(await Soon(admission.EnterOrRefuseAsync(isWrite: true, 0, Patience, default)));
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        Assert.All(writes, static write => Assert.False(write.IsCompleted));
        foreach (var write in writes)
        {
            admission.Leave(isWrite: true);
            Assert.Null(await Soon(write));
        }
    }

    [Fact]
    public async Task Reads_and_writes_that_wait_start_in_the_order_in_which_they_came()
    {
        var admission = New(least: 1, most: 1, waiting: 4);
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        var before = false;
        foreach (var (isWrite, entering) in new[] { true, false, false, true }
            .Select(isWrite => (isWrite, admission.EnterOrRefuseAsync(isWrite, 0, Patience, default).AsTask())).ToArray())
        {
            Assert.False(entering.IsCompleted);
            admission.Leave(before);
            Assert.Null(await Soon(entering));
            before = isWrite;
        }
    }

    [Fact]
    public async Task Reads_and_writes_beyond_are_refused_as_overloaded_without_being_sent()
    {
        var world = new FakeDatacenters { Read = static (_, _) => Never<ReadResult>() };
        using var router = new ShardRouter(
            world,
            new() { MinConcurrentRequestsPerShard = 1, MaxConcurrentRequestsPerShard = 1, MaxWaitingRequestsPerShard = 0 },
            time,
            static () => 0.5,
            NullLogger<ShardRouter>.Instance);
        var shard = new ShardId("orders", 3);
        _ = router.ReadAsync(shard, world.Places, "k"u8.ToArray(), Patience);
        var read = Assert.IsType<ReadRejected>(await Soon(router.ReadAsync(shard, world.Places, "k"u8.ToArray(), Patience)));
        var delete = new Grains.DeleteOperation("k"u8.ToArray());
        var write = Assert.IsType<Rejected>(await Soon(router.WriteAsync(shard, world.Places, delete, Patience)));
        Assert.Equal((RejectionReason.Overloaded, RejectionReason.Overloaded), (read.Reason, write.Reason));
        Assert.NotNull(read.RetryAfter);
        Assert.NotNull(write.RetryAfter);
        Assert.Equal((1, 0), (world.Reads.Count, world.Opens.Count));

        // Another shard is not concerned.
        Assert.IsType<Applied>(await router.WriteAsync(new("orders", 4), world.Places, delete, Patience));
    }

    // What never comes should fail one test and not hold up all.
    private static Task<T> Soon<T>(Task<T> task) => task.WaitAsync(TimeSpan.FromMinutes(2));

    private static Task<T> Soon<T>(ValueTask<T> task) => Soon(task.AsTask());

    [Fact]
    public async Task Waiting_writes_take_no_room_from_waiting_reads()
    {
        var admission = New(least: 1, most: 3, waiting: 1, writes: 1);
        Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: true, 0, Patience, default)));
        var writes = Enumerable.Range(0, 3)
            .Select(_ => admission.EnterOrRefuseAsync(isWrite: true, 0, Patience, default).AsTask()).ToArray();
        await FillAsync(admission, 2);

        var read = admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default).AsTask();
        Assert.False(read.IsCompleted);
        Assert.NotNull(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        admission.Leave(isWrite: false);
        Assert.Null(await Soon(read));
        Assert.All(writes, static write => Assert.False(write.IsCompleted));
    }

    private ShardAdmission New(int least, int most, int waiting, int writes = 256) => new(
        new()
        {
            MinConcurrentRequestsPerShard = least,
            MaxConcurrentRequestsPerShard = most,
            MaxWaitingRequestsPerShard = waiting,
            MaxConcurrentWritesPerShard = writes,
        },
        time);

    private static async Task FillAsync(ShardAdmission admission, int count)
    {
        for (var i = 0; i < count; i++)
        {
            Assert.Null(await Soon(admission.EnterOrRefuseAsync(isWrite: false, 0, Patience, default)));
        }
    }
}
