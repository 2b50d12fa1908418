using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>What lasts long in a client follows the ring, or ends with an error. This client does not read the ring regularly.</summary>
public sealed class FollowingTests : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(9);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);
    private static readonly ReadRejected Dropped = new(RejectionReason.UnknownKeyspace, "dropped");

    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private RingSnapshot ring = RingSnapshot.Empty.WithKeyspace(new("shop", 1, [A]));

    public FollowingTests()
    {
        world.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task A_watch_goes_on_at_replicas_that_came_after_it_began()
    {
        world.Watch = static (_, at, request) => request.After is null ? Task.FromResult(new WatchReply([], new(10), null, null))
            : at != A && request.After.Value.Value == 10 ? Task.FromResult(new WatchReply([new(new(11), [])], new(11), null, null))
            : Never<WatchReply>();
        await using var batches = client.WatchKeyAsync("shop", "k").GetAsyncEnumerator();
        Assert.True(await batches.MoveNextAsync());
        GrowAndLoseFirst();
        Assert.True(await DriveAsync(() => batches.MoveNextAsync().AsTask()));
        Assert.Equal(new(11), batches.Current.Revision);
    }

    [Fact]
    public async Task Requests_without_a_time_limit_go_on_there_too_and_share_the_reads_of_the_ring()
    {
        await client.ListKeyspacesAsync();
        world.RingCalls.Clear();
        GrowAndLoseFirst();
        var forever = Timeout.InfiniteTimeSpan;
        var results = await DriveAsync(() => Task.WhenAll(Enumerable.Range(0, 10).SelectMany(_ => new[]
        {
            Boxed(client.PutAsync("shop", "k", "v", forever)),
            Boxed(client.GetAsync("shop", "k", forever)),
            Boxed(client.GetAsync("shop", "k", ReadLevel.Local, forever)),
            Boxed(client.CountAsync("shop", KeyInterval.OfPrefix("k"), forever)),
        })));
        Assert.All(results, static result => Assert.True(result is Applied or ReadServed or 0L, $"{result}"));
        Assert.Single(world.RingCalls);

        static async Task<object> Boxed<T>(Task<T> task) => (await task.ConfigureAwait(false))!;
    }

    [Fact]
    public async Task What_waits_for_a_dropped_keyspace_ends_although_no_replica_answers()
    {
        await client.ListKeyspacesAsync();
        world.NotConnected.Add(A);
        ring = ring.WithoutKeyspace("shop", null);
        var (watch, put) = await DriveAsync(async () =>
        {
            var putting = client.PutAsync("shop", "k", "v", Timeout.InfiniteTimeSpan);
            var ended = await Record.ExceptionAsync(() => client.WatchKeyAsync("shop", "k").FirstAsync().AsTask()).ConfigureAwait(false);
            return (ended, await putting.ConfigureAwait(false));
        });
        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<MultiDcUnavailableException>(watch).Reason);
        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>(put).Reason);
    }

    [Fact]
    public async Task Scans_and_watches_begin_in_a_keyspace_that_was_created_again_unless_they_name_a_revision()
    {
        world.Scan = (shard, _, _) => Task.FromResult(Exists(shard)
            ? new ScanReply([new("k"u8.ToArray(), default, new(1), new(1), 1)], false, null)
            : new([], false, Dropped));
        world.Watch = (shard, _, _) => Task.FromResult(new WatchReply([], new(10), null, Exists(shard) ? null : Dropped));
        await client.ListKeyspacesAsync();
        CreateAgain(1);
        Assert.Single(await client.ScanAsync("shop", "k").ToArrayAsync());
        CreateAgain(1);
        Assert.Equal(1, await client.CountAsync("shop", KeyInterval.OfPrefix("k")));
        CreateAgain(1);
        Assert.True(Exists((await client.WatchKeyAsync("shop", "k").FirstAsync()).Shard));
        CreateAgain(1);
        var ended = await Assert.ThrowsAsync<MultiDcUnavailableException>(
            () => client.WatchKeyAsync("shop", "k", WatchStart.After(new Revision(5))).FirstAsync().AsTask());
        Assert.Equal(RejectionReason.UnknownKeyspace, ended.Reason);
    }

    /// <summary>Every lease has the number 5.</summary>
    [Fact]
    public async Task A_lock_of_a_dropped_keyspace_is_lost_and_touches_no_lease_of_the_new_one()
    {
        DrivenTime.Begin();
        var done = new List<(ShardId Shard, WriteOperation Operation)>();
        world.Read = static (_, _) => Task.FromResult<ReadResult>(new ReadServed(null));
        world.WriteToShard = (shard, request) =>
        {
            if (!Exists(shard))
            {
                return new Rejected(Dropped.Reason, Dropped.Detail);
            }

            done.Add((shard, request.Operation));
            return request.Operation switch
            {
                BatchOperation => new AppliedBatch(new(6), true, []),
                KeepAliveOperation => new AppliedKeepAlive(new(7), []),
                _ => new Applied(new(5)),
            };
        };
        using var locks = new MultiDcLocks(client, time, static () => 0.5);
        var old = await locks.AcquireAsync("shop", "l", Ttl);
        CreateAgain(16);
        done.Clear();
        time.Pass((Ttl / 3) + Step, Step);
        Assert.True(old.Lost.IsCancellationRequested);
        Assert.IsType<Rejected>(await old.PutAsync("{l}/k", "late"));
        Assert.IsType<Rejected>(await old.ReleaseAsync());
        Assert.Empty(done);

        // New locks are renewed where they are now, also if the client learns of the new keyspace in the middle of an attempt.
        CreateAgain(8);
        string[] names = ["l", "m", "n", "o"];
        foreach (var name in names)
        {
            await time.DriveAsync(() => locks.AcquireAsync("shop", name, Ttl));
        }

        time.Pass((Ttl / 3) + Step, Step);
        var shards = done.Where(static one => one.Operation is BatchOperation).Select(static one => one.Shard).ToHashSet();
        Assert.True(shards.Count > 1);
        Assert.Equal(shards, done.Where(static one => one.Operation is KeepAliveOperation).Select(static one => one.Shard).ToHashSet());
    }

    private bool Exists(ShardId shard) => ring.TryGetGroup(shard.Keyspace, out _);

    private void CreateAgain(int shards) => ring = ring.WithoutKeyspace("shop", null).WithKeyspace(new("shop", shards, [A]));

    private void GrowAndLoseFirst()
    {
        ring = ring.WithKeyspace(new("other", 1, [A])) with { Keyspaces = [ring.Keyspaces[0] with { Datacenters = [A, B, C] }] };
        world.NotConnected.Add(A);
        world.Down.Add(A);
    }

    // Watches pass through a channel, and so through the thread pool.
    private async Task<T> DriveAsync<T>(Func<Task<T>> begin)
    {
        DrivenTime.Begin();
        var task = begin();
        for (var i = 0; i < 600 && !task.IsCompleted; i++)
        {
            time.Advance(Step);
        }

        return await task.WaitAsync(TimeSpan.FromMinutes(2));
    }
}
