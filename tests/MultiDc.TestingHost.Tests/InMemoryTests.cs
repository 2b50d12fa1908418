using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Ring;

namespace MultiDc.TestingHost.Tests;

/// <summary>The system in memory follows the test's clock, and forgets on demand.</summary>
public sealed class InMemoryTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider time = new();
    private readonly InMemoryMultiDc multiDc;

    public InMemoryTests() => multiDc = new(time);

    private IMultiDcClient Client => multiDc.Client;

    public void Dispose() => multiDc.Dispose();

    [Fact]
    public Task It_answers_as_a_real_system_does() => Conversation.HaveAsync(Client);

    [Fact]
    public async Task A_key_lives_for_its_time_by_the_clock_of_the_test_and_a_watch_sees_it_end()
    {
        Assert.IsType<Applied>(await Client.PutAsync("default", "k", "v", new TimeToLive(10 * Minute)));
        await using var watch = Client.WatchKeyAsync("default", "k").GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());

        time.Advance(10 * Minute);
        Assert.Equal("v", await Client.ValueAsync("k"));
        time.Advance(Minute);

        Assert.Equal("k=", await watch.NextChangeAsync());
        Assert.Null(await Client.ValueAsync("k"));
    }

    [Fact]
    public async Task A_counter_counts_one_window_and_the_batch_of_a_lock_takes_a_value_for_a_year()
    {
        var shop = Client.Keyspace("default");
        await using (var held = await multiDc.Locks.AcquireAsync("default", "order", Minute))
        {
            Assert.IsType<AppliedBatch>(await held.BatchAsync(null, [Do.PutValue("{order}/total", 7, TimeToLive.MaxLength)]));
        }

        Assert.Equal(1, await shop.AddAsync("requests", 1, new TimeToLive(Minute)));
        time.Advance(Minute);
        Assert.Equal(2, await shop.AddAsync("requests", 1, new TimeToLive(Minute)));
        time.Advance(Minute / 100);
        Assert.Equal(1, await shop.AddAsync("requests", 1, new TimeToLive(Minute)));

        time.Advance(TimeToLive.MaxLength - (2 * Minute));
        Assert.Equal(7, await shop.GetValueAsync<int?>("{order}/total"));
        time.Advance(72 * Minute);
        Assert.Null(await shop.GetValueAsync<int?>("{order}/total"));
    }

    [Fact]
    public async Task A_lease_tells_its_time_and_lives_on_when_it_is_renewed()
    {
        var lease = Assert.IsType<Applied>(await Client.GrantLeaseAsync("default", "k", 2 * Minute)).LeaseOf();
        await Client.PutAsync("default", "k", "v", lease);
        time.Advance(Minute);
        Assert.Equal(Minute, (await Client.GetLeaseAsync("default", "k", lease)).Lease?.Remaining);

        await Client.KeepAliveAsync("default", "k", [lease]);
        time.Advance((2 * Minute) - TimeSpan.FromMilliseconds(1));
        Assert.Equal("v", await Client.ValueAsync("k"));
        time.Advance(TimeSpan.FromMilliseconds(1));

        Assert.Null(await Client.ValueAsync("k"));
        Assert.Null((await Client.GetLeaseAsync("default", "k", lease)).Lease);
    }

    [Fact]
    public async Task A_holder_that_is_cut_off_loses_its_lock_to_another_process_and_is_fenced()
    {
        using var others = new MultiDcLocks(multiDc.CreateClient(), time, static () => 0);
        var first = await multiDc.Locks.AcquireAsync("default", "job", Minute);
        Assert.Null(await others.TryAcquireAsync("default", "job", Minute, TimeSpan.Zero));

        multiDc.Faults.IsUnavailable = true;
        time.Advance(Minute);
        await using var second = await others.TryAcquireAsync("default", "job", Minute, TimeSpan.Zero);
        multiDc.Faults.IsUnavailable = false;

        Assert.NotNull(second);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Patience, first.Lost));
        var late = await Client.PutAsync("default", "{job}/result", "stale", first.Guard);
        Assert.Equal(RejectionReason.FencingTokenStale, Assert.IsType<Rejected>(late).Reason);
    }

    [Fact]
    public async Task A_lock_of_a_dropped_keyspace_does_not_write_to_its_successor()
    {
        await Client.CreateKeyspaceAsync("jobs", 1);
        var held = await multiDc.Locks.AcquireAsync("jobs", "job", Minute);
        await Client.DropKeyspaceAsync("jobs");
        await Client.CreateKeyspaceAsync("jobs", 1);

        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>(await held.PutAsync("{job}/result", "stale")).Reason);
    }

    [Fact]
    public async Task A_watch_survives_a_jump_of_the_clock()
    {
        await using var watch = Client.WatchPrefixAsync("default", "", timeout: 10 * Minute).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        var next = watch.NextChangeAsync();

        time.Advance(TimeSpan.FromDays(400));
        await Client.PutAsync("default", "k", "v");

        Assert.Equal("k=v", await next);
    }

    [Fact]
    public async Task A_watch_behind_forgotten_changes_is_told_so()
    {
        var first = Assert.IsType<Applied>(await Client.PutAsync("default", "k", "1"));
        await Client.PutAsync("default", "k", "2");
        multiDc.ForgetChanges();

        await using var watch = Client.WatchKeyAsync("default", "k", WatchStart.After(first.Revision)).GetAsyncEnumerator();

        await Assert.ThrowsAsync<WatchCompactedException>(watch.NextChangeAsync);
    }

    [Fact]
    public async Task A_full_shard_refuses_to_grow_until_keys_are_deleted()
    {
        var small = new KeyspaceDescriptor("small", 1, default) { MaxShardBytes = 1024 * 1024 };
        Assert.IsType<Applied>(await Client.CreateKeyspaceAsync(small));
        Assert.IsType<Applied>(await Client.PutAsync("small", "a", new string('x', 1024 * 1024)));

        Assert.Equal(RejectionReason.QuotaExceeded, Assert.IsType<Rejected>(await Client.PutAsync("small", "b", "x")).Reason);
        Assert.IsType<Applied>(await Client.DeleteAsync("small", "a"));
        Assert.IsType<Applied>(await Client.PutAsync("small", "b", "x"));
    }

    [Fact]
    public async Task Concurrent_writers_lose_nothing()
    {
        await Parallel.ForAsync(0, 2000, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, stop) =>
            Assert.IsType<AppliedNumber>(await Client.AddAsync("default", $"counter-{i % 2}", 1, cancellationToken: stop)));

        Assert.Equal(("1000", "1000"), (await Client.ValueAsync("counter-0"), await Client.ValueAsync("counter-1")));
    }

    [Fact]
    public async Task It_replaces_the_client_of_an_application_and_all_its_replicas_run()
    {
        using var other = new InMemoryMultiDc();
        var application = other.AddTo(new ServiceCollection().AddMultiDcClient(new ConfigurationBuilder().Build()), "other");
        await using var services = multiDc.AddTo(application).BuildServiceProvider();

        Assert.Same(Client, Assert.Single(services.GetServices<IMultiDcClient>()));
        Assert.Same(multiDc.Locks, services.GetRequiredService<MultiDcLocks>());
        Assert.Same(other.Client, services.GetRequiredKeyedService<IMultiDcClient>("other"));
        await using var held = await services.GetRequiredService<IMultiDcLocks>().AcquireAsync("job");
        Assert.NotNull(await multiDc.Locks.WithoutGuards().GetHolderAsync("job"));
        var replicas = await Client.GetStatusAsync();
        Assert.Equal((27, 9), (replicas.Count(static one => one.State == "running"), replicas.Count(static one => one.Role == "Leader")));
    }

    [Fact]
    public async Task After_disposal_calls_and_watches_end()
    {
        await using var watch = Client.WatchKeyAsync("default", "k").GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        var next = watch.NextChangeAsync();

        multiDc.Dispose();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => next);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Client.PutAsync("default", "k", "v"));
    }

    [Fact]
    public void A_wrong_number_of_shards_is_refused() => Assert.Throws<ArgumentException>(static () => new InMemoryMultiDc(shardCount: 0));
}
