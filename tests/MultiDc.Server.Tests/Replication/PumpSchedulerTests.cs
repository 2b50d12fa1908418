using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Pump;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Replication;

public sealed class PumpSchedulerTests
{
    private static readonly TimeSpan Guard = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_thread_commits_what_all_pumps_wrote_when_none_of_them_has_anything_left_to_do()
    {
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(2, store, new FakeTimeProvider());
        SpinWait.SpinUntil(() => scheduler.Sleeping == 2);
        var (first, second) = (new TaskCompletionSource(), new TaskCompletionSource());
        await await OnPump(scheduler, () => Task.WhenAll(OnPump(scheduler, Write(first)), OnPump(scheduler, Write(second)), OnPump(scheduler, () => Assert.Equal(0, store.Commits))));
        await Task.WhenAll(first.Task, second.Task);
        Assert.Equal(1, store.Commits);

        Action Write(TaskCompletionSource done) => () =>
        {
            Assert.True(store.CommitsHere());
            store.Queue(done);
        };
    }

    [Fact]
    public async Task One_thread_serves_all_queues_while_it_keeps_up_and_the_outbox_and_the_commit_come_after_all_of_them()
    {
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(4, store, new FakeTimeProvider());
        SpinWait.SpinUntil(() => scheduler.Sleeping == 4);
        var (pumps, outbox) = (0, Task.FromResult(0));
        Task<string?>[] threads;
        var written = new TaskCompletionSource();
        var answered = written.Task.ContinueWith(_ => scheduler.Sleeping, scheduler.NextQueue());
        using (PumpWakes.Together())
        {
            threads = [.. Enumerable.Range(0, 200).Select(_ => OnPump(scheduler.NextQueue(), Round))];
            Assert.Equal((0, 4), (scheduler.Waiting, scheduler.Sleeping));
        }

        Assert.Single((await Task.WhenAll(threads)).Distinct());
        Assert.Equal(200, await outbox);

        // The end of the flush wakes no other thread either.
        Assert.Equal(3, await answered);
        Assert.Equal(1, store.Commits);

        string? Round()
        {
            outbox = ++pumps == 1 ? OnPump(scheduler, () => pumps) : outbox;
            store.Queue(pumps == 1 ? written : new());
            return Thread.CurrentThread.Name;
        }
    }

    [Fact]
    public async Task The_work_of_many_shards_spreads_over_all_threads_when_one_does_not_keep_up_and_each_keeps_to_its_own_shards()
    {
        const int Threads = 4;
        var time = new FakeTimeProvider();
        using var scheduler = new PumpScheduler(Threads, time: time);
        PumpQueue[] shards = [.. Enumerable.Range(0, 64).Select(_ => scheduler.NextQueue())];
        SpinWait.SpinUntil(() => scheduler.Sleeping == Threads);

        // The first task takes long. Each further one holds its thread until the test goes on.
        using var inStep = new Barrier(Threads + 1);
        using (PumpWakes.Together())
        {
            _ = OnPump(shards[0], () => time.Advance(TimeSpan.FromMilliseconds(6)));
            Array.ForEach(shards[..Threads], shard => _ = OnPump(shard, () => inStep.SignalAndWait(Guard)));
        }

        Assert.True(SpinWait.SpinUntil(() => inStep.ParticipantsRemaining == 1, Guard), "not all threads have begun to work");
        Task<string?>[] threads = [.. shards.Select(shard => OnPump(shard, NameInStep))];
        inStep.RemoveParticipant();
        Assert.Equal(shards.Select(static (_, i) => $"multidc-pump-{i % Threads}"), await Task.WhenAll(threads));

        string? NameInStep() => inStep.SignalAndWait(Guard) ? Thread.CurrentThread.Name : null;
    }

    [Fact]
    public async Task Outboxes_run_while_all_threads_wait_for_the_store()
    {
        var (time, ticks) = (new FakeTimeProvider(), new ManualTicks());
        using var scheduler = new PumpScheduler(1, time: time, ticks: ticks);
        using var open = new ManualResetEventSlim();
        var stuck = OnPump(scheduler.NextQueue(), () => open.Wait(Guard));
        SpinWait.SpinUntil(() => scheduler.Waiting == 0);
        var sent = OnPump(scheduler, () => !stuck.IsCompleted);
        time.Advance(TimeSpan.FromMilliseconds(50));
        ticks.Tick!();
        Assert.True(await sent);
        open.Set();
        await stuck;
    }

    [Fact]
    public async Task The_shards_of_a_thread_that_is_stuck_are_served_though_the_other_thread_always_has_work_of_its_own()
    {
        var time = new FakeTimeProvider();
        var ticks = new ManualTicks();
        using var scheduler = new PumpScheduler(2, time: time, ticks: ticks);
        var (first, second) = (scheduler.NextQueue(), scheduler.NextQueue());
        SpinWait.SpinUntil(() => scheduler.Sleeping == 2);
        using var open = new ManualResetEventSlim();
        var stuck = OnPump(first, () => open.Wait(Guard));
        SpinWait.SpinUntil(() => scheduler.Waiting == 0);
        var heartbeat = OnPump(first, () => time.GetUtcNow() - time.Start);
        var busy = OnPump(second, () => GoOnUntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(1));
            return heartbeat.IsCompleted;
        }));
        ticks.Tick!();
        await await busy;
        Assert.Equal(TimeSpan.FromMilliseconds(10), await heartbeat);
        Assert.False(stuck.IsCompleted);
        open.Set();
        await stuck;
    }

    [Fact]
    public async Task No_task_is_left_behind_when_threads_fall_asleep_while_others_queue()
    {
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(3, store, new FakeTimeProvider());
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            var queue = scheduler.NextQueue();
            for (var i = 0; i < 2000; i++)
            {
                await await OnPump(queue, async () =>
                {
                    var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    store.Queue(written);
                    await written.Task;
                    Assert.StartsWith("multidc-pump-", Thread.CurrentThread.Name, StringComparison.Ordinal);
                });
            }
        }))).WaitAsync(Guard);
    }

    [Fact]
    public void Other_threads_do_not_commit()
    {
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(2, store);
        using var other = new PumpScheduler(2, new CountingStore());
        Assert.False(store.CommitsHere());
        Assert.False(OnPump(other, () => store.CommitsHere()).GetAwaiter().GetResult());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task What_a_pump_wakes_runs_though_no_other_thread_is_woken_for_it(int threads)
    {
        using var scheduler = new PumpScheduler(threads);
        for (var i = 0; i < 1000; i++)
        {
            Task[] woken = await OnPump(scheduler, () => Enumerable.Range(0, i % 4).Select(_ => OnPump(scheduler, () => true)).ToArray<Task>());
            await Task.WhenAll(woken);
        }
    }

    [Fact]
    public async Task Another_thread_helps_when_something_has_waited_too_long()
    {
        var time = new FakeTimeProvider();
        using var scheduler = new PumpScheduler(2, time: time);
        using var open = new ManualResetEventSlim();
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var busy = OnPump(scheduler, () =>
        {
            began.SetResult();
            open.Wait();
        });
        await began.Task;
        SpinWait.SpinUntil(() => scheduler.Sleeping == 1);
        var waiting = OnPump(scheduler, () => true);
        time.Advance(TimeSpan.FromMilliseconds(9));
        _ = OnPump(scheduler, () => true);
        Assert.Equal(2, scheduler.Waiting);

        time.Advance(TimeSpan.FromMilliseconds(2));
        _ = OnPump(scheduler, () => true);
        Assert.True(await waiting);
        Assert.False(busy.IsCompleted);
        open.Set();
        await busy;
    }

    [Fact]
    public async Task A_thread_that_is_held_up_is_helped_though_nobody_queues_anything()
    {
        var ticks = new ManualTicks();
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(2, store, new FakeTimeProvider(), ticks);
        using var open = new ManualResetEventSlim();
        var (began, written) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        var busy = OnPump(scheduler, () =>
        {
            store.Queue(written);
            began.SetResult();
            open.Wait();
        });
        await began.Task;
        SpinWait.SpinUntil(() => scheduler.Sleeping == 1);
        var waiting = OnPump(scheduler, () => true);
        Assert.Equal(1, scheduler.Waiting);
        ticks.Tick!();
        Assert.True(await waiting);
        await written.Task;
        Assert.False(busy.IsCompleted);
        open.Set();
        await busy;
    }

    [Fact]
    public async Task What_comes_while_a_thread_commits_does_not_wait_for_the_disk()
    {
        using var disk = new ManualResetEventSlim();
        var store = new CountingStore { BeforeCommit = disk.Wait };
        using var scheduler = new PumpScheduler(2, store, new FakeTimeProvider());
        var written = new TaskCompletionSource();
        await OnPump(scheduler, () => store.Queue(written));
        SpinWait.SpinUntil(() => store.IsCommitting);
        Assert.True(await OnPump(scheduler, () => true));
        Assert.True(await OnPump(scheduler, () => true));
        Assert.False(written.Task.IsCompleted);
        disk.Set();
        await written.Task;
    }

    [Fact]
    public async Task What_was_written_is_committed_though_there_is_always_more_to_do()
    {
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(2, store);
        var written = new TaskCompletionSource();
        await OnPump(scheduler, () => store.Queue(written));
        await await OnPump(scheduler, () => GoOnUntilAsync(() => written.Task.IsCompleted));
    }

    [Fact]
    public void A_single_thread_leaves_committing_to_the_store()
    {
        var store = new CountingStore();
        using var scheduler = new PumpScheduler(1, store);
        Assert.False(OnPump(scheduler, () => store.CommitsHere()).GetAwaiter().GetResult());
    }

    [Fact]
    public void What_was_written_last_is_committed_before_the_threads_end()
    {
        var store = new CountingStore();
        var done = new TaskCompletionSource();
        using (var scheduler = new PumpScheduler(2, store))
        {
            OnPump(scheduler, () => store.Queue(done)).Wait();
        }

        Assert.True(done.Task.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Methods_that_wait_for_each_other_go_on_one_after_the_other_before_anything_else_that_waits()
    {
        using var scheduler = new PumpScheduler(1);
        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var order = new List<string>();
        var pump = OnPump(scheduler, OuterAsync);
        await pump;
        await OnPump(scheduler, () =>
        {
            written.SetResult();
            _ = OnPump(scheduler, () => order.Add("another pump"));
        });
        await await pump;
        await OnPump(scheduler, () => Assert.Equal(["inner", "outer", "another pump"], order));

        async Task OuterAsync()
        {
            await InnerAsync();
            order.Add("outer");
        }

        async Task InnerAsync()
        {
            await written.Task;
            order.Add("inner");
        }
    }

    [Fact]
    public async Task What_awaits_on_a_pumps_thread_comes_back_to_one()
    {
        using var scheduler = new PumpScheduler(2);
        await await OnPump(scheduler, async () =>
        {
            await Task.Run(static () => Assert.Null(SynchronizationContext.Current));
            Assert.StartsWith("multidc-pump-", Thread.CurrentThread.Name, StringComparison.Ordinal);
            await Task.Yield();
            Assert.StartsWith("multidc-pump-", Thread.CurrentThread.Name, StringComparison.Ordinal);
        });
    }

    private static Task OnPump(TaskScheduler scheduler, Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.None, scheduler);

    private static Task<T> OnPump<T>(TaskScheduler scheduler, Func<T> function) =>
        Task.Factory.StartNew(function, CancellationToken.None, TaskCreationOptions.None, scheduler);

    // Each turn queues the next before it ends, as a pump does whose inbox is never empty.
    private static async Task GoOnUntilAsync(Func<bool> done)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (!done())
        {
            Assert.True(waited.Elapsed < Guard, "nothing was committed");
            await Task.Yield();
            Assert.StartsWith("multidc-pump-", Thread.CurrentThread.Name, StringComparison.Ordinal);
        }
    }

    private sealed class ManualTicks : ITickSource
    {
        public Action? Tick { get; private set; }

        public IDisposable Register(Action tick)
        {
            Tick = tick;
            return new CancellationTokenSource();
        }
    }

    private sealed class CountingStore : IWriterCommits
    {
        private readonly Queue<TaskCompletionSource> waiting = [];

        public int Commits { get; private set; }

        public Action BeforeCommit { get; init; } = static () => { };

        public bool IsCommitting { get; private set; }

        public Func<bool> CommitsHere { get; set; } = static () => false;

        public void Queue(TaskCompletionSource done)
        {
            lock (waiting)
            {
                waiting.Enqueue(done);
            }
        }

        public bool CommitWaiting()
        {
            TaskCompletionSource[] committed;
            lock (waiting)
            {
                if (waiting.Count == 0 || IsCommitting)
                {
                    return false;
                }

                (committed, IsCommitting) = ([.. waiting], true);
                waiting.Clear();
                Commits++;
            }

            BeforeCommit();
            lock (waiting)
            {
                IsCommitting = false;
            }

            Array.ForEach(committed, static done => done.SetResult());
            return true;
        }
    }
}
