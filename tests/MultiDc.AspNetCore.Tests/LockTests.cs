using System.Runtime.CompilerServices;
using Medallion.Threading;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Medallion;

namespace MultiDc.AspNetCore.Tests;

public sealed class LockTests : IDisposable
{
    private readonly MemoryFarm farm = new();
    private readonly FarmProcess process;
    private readonly IDistributedLockProvider locks;

    public LockTests()
    {
        process = Build(farm);
        locks = process.Get<IDistributedLockProvider>();
    }

    public void Dispose() => farm.Dispose();

    [Fact]
    public async Task A_lock_is_not_reentrant_and_is_free_after_its_release()
    {
        var one = locks.CreateLock("a");
        using (var handle = one.TryAcquire())
        {
            Assert.NotNull(handle);
            Assert.Null(one.TryAcquire());
            Assert.Null(await Build(farm).Get<IDistributedLockProvider>().TryAcquireLockAsync("a"));
            await using var other = await locks.TryAcquireLockAsync("b");
            Assert.NotNull(other);
        }

        await using var again = await one.TryAcquireAsync();
        Assert.NotNull(again);
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(int.MaxValue)]
    public void A_wrong_time_limit_is_refused_by_the_call_itself(int seconds)
    {
        var (one, timeout) = (locks.CreateLock("a"), TimeSpan.FromSeconds(seconds));
        Action[] calls =
        [
            () => one.Acquire(timeout), () => one.TryAcquire(timeout),
            () => one.AcquireAsync(timeout).AsTask(), () => one.TryAcquireAsync(timeout).AsTask(),
        ];
        Assert.All(calls, static call => Assert.Throws<ArgumentOutOfRangeException>(call));
        Assert.Throws<ArgumentNullException>(() => locks.CreateLock(null!));
    }

    [Fact]
    public async Task A_second_disposal_does_not_release_the_next_holder()
    {
        var first = locks.AcquireLock("a");
        first.Dispose();
        using var second = locks.AcquireLock("a");
        first.Dispose();
        await first.DisposeAsync();
        Assert.Null(locks.TryAcquireLock("a"));
    }

    [Fact]
    public async Task Time_limits_end_with_null_or_an_exception()
    {
        using var held = locks.AcquireLock("a");
        var (one, timeout) = (locks.CreateLock("a"), TimeSpan.FromMilliseconds(20));
        Assert.Null(one.TryAcquire(timeout));
        Assert.Null(await one.TryAcquireAsync(timeout));
        Assert.Throws<TimeoutException>(() => one.Acquire(timeout));
        await Assert.ThrowsAsync<TimeoutException>(() => one.AcquireAsync(timeout).AsTask());
    }

    [Fact]
    public async Task A_cancellation_throws_or_cancels_the_task()
    {
        using var held = locks.AcquireLock("a");
        using var source = new CancellationTokenSource();
        var waiting = locks.AcquireLockAsync("a", null, source.Token).AsTask();
        await source.CancelAsync();

        var free = locks.CreateLock("b");
        Task[] tasks = [waiting, free.AcquireAsync(null, source.Token).AsTask(), free.TryAcquireAsync(default, source.Token).AsTask()];
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(tasks));
        Assert.All(tasks, static task => Assert.True(task.IsCanceled));
        Assert.ThrowsAny<OperationCanceledException>(() => free.Acquire(null, source.Token));
        Assert.ThrowsAny<OperationCanceledException>(() => free.TryAcquire(default, source.Token));
    }

    [Fact]
    public async Task A_hundred_callers_take_turns_with_growing_tokens()
    {
        var (inside, lastToken) = (0, 0UL);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Task.Run(async () =>
        {
            await using var handle = await locks.AcquireLockAsync("a");
            Assert.Equal(1, Interlocked.Increment(ref inside));
            Assert.True(handle.GetMultiDcLock().Token.Value > lastToken);
            lastToken = handle.GetMultiDcLock().Token.Value;
            await Task.Yield();
            Interlocked.Decrement(ref inside);
        }))).WaitAsync(Eventually.Patience);
    }

    [Fact]
    public async Task Any_text_names_a_lock_of_its_own_and_nothing_stays_behind()
    {
        var fences = 0;
        process.Faults.OnWrite = (_, operation) =>
        {
            Interlocked.Add(ref fences, (operation as BatchOperation)?.Then.OfType<FenceOperation>().Count() ?? 0);
            return null;
        };
        var text = new string('a', 1000);
        string[] names = ["", "a", "A", "{a}", "a}", "{}", "{", "{shop/lock/a}", @"\\\", "\uD83D", "\uDE00", text + "a", text + "A"];
        var handles = names.Select(name => locks.TryAcquireLock(name)).ToArray();
        Assert.All(handles, Assert.NotNull);
        Assert.All(names, name => Assert.Null(locks.TryAcquireLock(name)));

        Assert.All(handles, static handle => handle!.Dispose());
        Assert.Empty(await farm.KeysAsync());
        Assert.Equal(0, fences);
    }

    [Fact]
    public void Names_are_stored_as_ever() => Assert.Equal(
        ["shop/lock/{order-7} 5%25", $"shop/lock/{new string('a', 457)}%%QEAI2PnyuZnOoisvlD-uxDJiXJA6JHBGOK_HEmUzifw"],
        [locks.CreateLock("{order-7} 5%").Name, locks.CreateLock(new('a', 1000)).Name]);

    [Fact]
    public async Task A_release_is_no_loss()
    {
        var handle = await locks.AcquireLockAsync("a");
        var (lost, released) = (handle.HandleLostToken, new TaskCompletionSource());

        // Callbacks run in the opposite order of their registration, so the one of a careless handle would come after this one.
        handle.GetMultiDcLock().Lost.Register(released.SetResult);
        await handle.DisposeAsync();
        await released.Task.WaitAsync(Eventually.Patience);
        await (await locks.AcquireLockAsync("a")).DisposeAsync();

        Assert.True(lost.CanBeCanceled);
        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
        Assert.Throws<ObjectDisposedException>(handle.GetMultiDcLock);
    }

    [Fact]
    public async Task A_holder_that_is_cut_off_is_told_and_cannot_write_after_its_successor_has_come()
    {
        var clock = new FakeTimeProvider();
        using var timed = new MemoryFarm(clock);
        var (first, second) = (Build(timed), Build(timed));
        await using var lost = await first.Get<IDistributedLockProvider>().AcquireLockAsync("{order}");
        var waiting = second.Get<IDistributedLockProvider>().AcquireLockAsync("{order}").AsTask();
        first.Faults.IsUnavailable = true;

        // It waits for many rounds.
        await Eventually.HoldsAsync(() => waiting.IsCompleted, clock);
        await using var held = await waiting;
        await Eventually.HoldsAsync(() => lost.HandleLostToken.IsCancellationRequested, clock);
        first.Faults.IsUnavailable = false;

        var late = Assert.IsType<Rejected>(await lost.GetMultiDcLock().PutAsync("shop/{order}/state", "late"));
        Assert.Equal(RejectionReason.FencingTokenStale, late.Reason);
        Assert.IsAssignableFrom<Applied>(await held.GetMultiDcLock().PutAsync("shop/{order}/state", "paid"));
    }

    [Fact]
    public async Task A_forgotten_handle_frees_its_lock_when_it_is_collected()
    {
        var lost = Forget();
        await Eventually.HoldsAsync(() =>
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
            return lost.IsCancellationRequested;
        });
        await using var next = await locks.TryAcquireLockAsync("a", TimeSpan.FromSeconds(30));
        Assert.NotNull(next);

        [MethodImpl(MethodImplOptions.NoInlining)]
        CancellationToken Forget() => locks.AcquireLock("a").HandleLostToken;
    }

    [Fact]
    public async Task A_wait_without_a_limit_ends_if_MultiDc_is_away_or_the_keyspace_is_missing()
    {
        var clock = new FakeTimeProvider();
        using var timed = new MemoryFarm(clock);
        var away = Build(timed);
        away.Faults.IsUnavailable = true;
        var waiting = away.Get<IDistributedLockProvider>().AcquireLockAsync("a").AsTask();
        await Eventually.HoldsAsync(() => waiting.IsCompleted, clock);
        Assert.Equal(RejectionReason.Unavailable, (await Assert.ThrowsAsync<MultiDcRejectedException>(() => waiting)).Reason);

        var wrong = farm.Build(static host => host.Services.AddMultiDcLockProvider(static o => o.Keyspace = "locks"));
        var missing = Assert.Throws<MultiDcRejectedException>(() => wrong.Get<IDistributedLockProvider>().AcquireLock("a"));
        Assert.Contains("multidc keyspace create locks", missing.Message);
    }

    private static FarmProcess Build(MemoryFarm farm) =>
        farm.Build(static host => host.Services.AddMultiDcLockProvider(static o => o.TimeToLive = TimeSpan.FromMinutes(1)));
}
