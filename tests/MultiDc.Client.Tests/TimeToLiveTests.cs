using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Expiring;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Puts with a time to live, and the leases that they share while silos of release 0.2.0 run.</summary>
public sealed class TimeToLiveTests : IDisposable
{
    private static readonly TimeToLive Hour = new(TimeSpan.FromHours(1));
    private readonly MemoryWorld memory = new();
    private readonly TwoClocks time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private RingSnapshot ring = RingSnapshot.Empty.WithKeyspace(new("default", 4, [A, B, C]));

    public TimeToLiveTests()
    {
        memory.World.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(memory.World, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(memory.World, new(memory.World, time, NullLogger<RingCache>.Instance), router, new(), time, static () =>
            0.5);
    }

    private GrantLeaseOperation[] Grants => [.. memory.Written.OfType<GrantLeaseOperation>()];

    private LeaseId[] Leases => [.. memory.Written.OfType<PutOperation>().Select(static put => put.Lease)];

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task Keys_of_about_the_same_life_share_a_lease_that_none_of_them_outlives()
    {
        await PutAsync("{u}1", Hour);
        time.Advance(TimeSpan.FromMinutes(2));
        await client.InSession(new()).PutAsync("default", "{u}2"u8.ToArray(), "v"u8.ToArray(), Hour);
        await PutAsync("{u}3", new(TimeSpan.FromMinutes(58)));
        Assert.Equal(TimeSpan.FromMinutes(63), Assert.Single(Grants).Ttl);
        Assert.Single(Leases.Distinct());
        Assert.All(Leases, static lease => Assert.False(lease.IsNone));

        // From here on the lease would end before the key's time is up.
        time.Advance(TimeSpan.FromMinutes(1.1));
        await PutAsync("{u}4", Hour);
        Assert.Equal(2, Grants.Length);
        Assert.NotEqual(Leases[0], Leases[3]);

        // Much longer than the key lives, so the key would be there too long.
        await PutAsync("{u}5", new(TimeSpan.FromMinutes(10)));
        Assert.Equal(TimeSpan.FromMinutes(10.5), Grants[2].Ttl);
    }

    [Fact]
    public async Task Keys_with_the_longest_life_share_a_lease_too()
    {
        for (var i = 0; i < 60; i++)
        {
            await PutAsync($"{{u}}{i}", new(SharedLeases.MaxLength));
            time.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.Single(Grants);
    }

    [Fact]
    public async Task Keys_that_end_at_the_same_moment_share_leases_whenever_they_are_put()
    {
        var end = time.GetUtcNow() + TimeSpan.FromHours(20);
        for (var i = 0; i < 1000; i++)
        {
            await PutAsync($"{{u}}{i}", new(end - time.GetUtcNow()));
            time.Advance(TimeSpan.FromMinutes(1));
        }

        // One for each time that half of the time is over.
        Assert.InRange(Grants.Length, 1, 4);
    }

    [Fact]
    public async Task Keys_of_all_lives_together_take_a_bounded_number_of_leases()
    {
        var random = new Random(1);
        for (var i = 0; i < 5000; i++)
        {
            var seconds = Math.Exp(random.NextDouble() * Math.Log(SharedLeases.MaxLength.TotalSeconds));
            await PutAsync($"{{u}}{i}", new(TimeSpan.FromSeconds(seconds)));
        }

        Assert.InRange(Grants.Length, 100, 250);
    }

    [Fact]
    public async Task Clients_that_wrap_this_one_share_its_leases()
    {
        // As for each request of a web application.
        for (var i = 0; i < 10; i++)
        {
            IMultiDcClient wrapped = new EarlierClient(client);
            Assert.IsType<Applied>(await wrapped.InSession(new()).PutAsync("default", $"{{u}}{i}", "v", Hour));
        }

        Assert.Single(Grants);
        Assert.Equal(10, Leases.Length);
        Assert.Single(Leases.Distinct());
    }

    [Fact]
    public async Task Shards_have_leases_of_their_own_and_a_lease_has_room_for_so_many_keys()
    {
        for (var i = 0; i < LeaseLimits.MaxKeysOfLease + 1; i++)
        {
            await PutAsync($"{{u}}{i}", Hour);
        }

        Assert.Equal(2, Grants.Length);
        Assert.Equal(LeaseLimits.MaxKeysOfLease, Leases.Count(lease => lease == Leases[0]));
        for (var i = 0; i < 100; i++)
        {
            await PutAsync($"{i}", Hour);
        }

        Assert.Equal(5, Grants.Length);
    }

    [Fact]
    public async Task Many_at_once_wait_for_one_grant()
    {
        var answer = new TaskCompletionSource<WriteResult>();
        var write = memory.World.Write;
        memory.World.Write = (at, request) => request.Operation is GrantLeaseOperation ? Granted() : write(at, request);
        var puts = Enumerable.Range(0, 20).Select(i => PutAsync($"{{u}}{i}", Hour)).ToArray();
        answer.SetResult(new Applied(new(77)));
        Assert.All(await Task.WhenAll(puts), static result => Assert.IsType<Applied>(result));
        Assert.Equal(1, grants);
        Assert.Equal([new LeaseId(77)], Leases.Distinct());

        Task<WriteResult> Granted()
        {
            grants++;
            return answer.Task;
        }
    }

    private int grants;

    [Fact]
    public async Task A_lease_that_has_ended_is_replaced_once()
    {
        await PutAsync("{u}1", Hour);
        var gone = Leases[0];
        memory.Refuse = operation =>
            operation is PutOperation put && put.Lease == gone ? new Rejected(RejectionReason.LeaseNotFound, "revoked") : null;
        Assert.IsType<Applied>(await PutAsync("{u}2", Hour));
        Assert.Equal(2, Grants.Length);
        Assert.Equal("v", memory["{u}2"]);

        memory.Refuse = static operation => operation is PutOperation ? new Rejected(RejectionReason.LeaseNotFound, "always") : null;
        Assert.Equal(RejectionReason.LeaseNotFound, Assert.IsType<Rejected>(await PutAsync("{u}3", Hour)).Reason);
        Assert.Equal(3, Grants.Length);
    }

    [Fact]
    public async Task A_lease_that_ends_before_the_put_arrives_is_replaced_while_there_is_time()
    {
        var leaderAt = time.GetUtcNow() + TimeSpan.FromSeconds(2);
        memory.Refuse = operation => operation is not PutOperation put ? null
            : time.GetUtcNow() < leaderAt ? new Rejected(RejectionReason.NotLeader, "nobody leads")
            : Grants.Length == 1 ? new Rejected(RejectionReason.LeaseNotFound, "it has ended")
            : null;
        var (result, _) = await time.DriveAsync(() => client.PutAsync("default", "k", "v", new TimeToLive(TimeSpan.FromSeconds(1))));
        Assert.IsType<Applied>(result);
        Assert.Equal(2, Grants.Length);
    }

    [Fact]
    public async Task A_keyspace_that_was_created_anew_gets_leases_of_its_own()
    {
        await PutAsync("{u}1", Hour);
        var before = Leases[0];
        ring = ring.WithoutKeyspace("default", null).WithKeyspace(new("default", 4, [A, B, C]));
        var asked = 0;
        memory.Refuse = _ => asked++ == 0 ? new Rejected(RejectionReason.UnknownKeyspace, "dropped") : null;
        Assert.IsType<Applied>(await PutAsync("{u}2", Hour));
        Assert.Equal(2, Grants.Length);
        Assert.Equal([before, before], Leases[..2]);
        Assert.NotEqual(before, Leases[2]);
    }

    [Fact]
    public async Task A_lease_goes_on_to_end_while_the_machine_is_suspended_or_its_clock_is_set_back()
    {
        await PutAsync("{u}1", Hour);
        time.Ahead = TimeSpan.FromMinutes(10);
        await PutAsync("{u}2", Hour);
        Assert.Equal(2, Grants.Length);

        time.Ahead = TimeSpan.Zero;
        time.Advance(TimeSpan.FromMinutes(4));
        await PutAsync("{u}3", Hour);
        Assert.Equal(3, Grants.Length);
    }

    [Fact]
    public async Task A_shard_without_room_for_a_guard_has_good_leases_all_the_same()
    {
        await PutAsync("{u}1", Hour);
        memory.Refuse = static operation => operation.Guard is null ? null : new Rejected(RejectionReason.LimitReached, "too many guards");
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(RejectionReason.LimitReached,
                Assert.IsType<Rejected>(await client.PutValueAsync("default", "{u}2", 5, Hour, new("g", 3))).Reason);
            await PutAsync("{u}3", Hour);
        }

        Assert.Single(Grants);

        // Somebody else has bound keys to the lease.
        var full = Leases[0];
        memory.Refuse = operation =>
            operation is PutOperation put && put.Lease == full ? new Rejected(RejectionReason.LimitReached, "too many keys") : null;
        Assert.IsType<Applied>(await PutAsync("{u}4", Hour));
        Assert.Equal(2, Grants.Length);
    }

    [Fact]
    public async Task A_grant_that_ends_just_as_the_wait_for_it_does_counts()
    {
        var granted = new TaskCompletionSource<WriteResult>();
        var puts = new ExpiringPuts(
            new(memory.World, time, NullLogger<RingCache>.Instance), new EndsAtOnce(() => granted.SetResult(new Applied(new(77)))));
        var result = await puts.PutAsync(
            "default",
            new("k"u8.ToArray(), "v"u8.ToArray(), Hour),
            new(time, TimeSpan.FromSeconds(1)),
            (_, operation, _, _) => operation is GrantLeaseOperation ? granted.Task : Task.FromResult<WriteResult>(new Applied(new(78))),
            CancellationToken.None);
        Assert.Equal(new Applied(new(78)), result);
    }

    [Fact]
    public async Task Without_a_lease_nothing_is_written_and_nobody_says_that_it_may_be()
    {
        memory.Refuse = static operation => operation is GrantLeaseOperation ? new Rejected(RejectionReason.LimitReached, "full") : null;
        Assert.Equal(RejectionReason.LimitReached, Assert.IsType<Rejected>(await PutAsync("k", Hour)).Reason);

        // A grant of which nobody knows leaves at worst a lease without keys, which ends.
        memory.Refuse = static operation => operation is GrantLeaseOperation ? new Unknown("who knows") : null;
        var (result, _) = await time.DriveAsync(() => client.PutAsync("default", "k", "v", Hour, TimeSpan.FromSeconds(3)));
        Assert.Equal(RejectionReason.Unavailable, Assert.IsType<Rejected>(result).Reason);
        Assert.Empty(Leases);

        memory.Refuse = static _ => null;
        Assert.IsType<Applied>(await PutAsync("k", Hour));
    }

    [Fact]
    public async Task A_put_of_which_nobody_knows_is_told_so_and_bound_all_the_same()
    {
        memory.Refuse = static operation => operation is PutOperation ? new Unknown("who knows") : null;
        var (result, _) = await time.DriveAsync(() => client.PutAsync("default", "k", "v", Hour, TimeSpan.FromSeconds(3)));
        Assert.IsType<Unknown>(result);
        Assert.All(Leases, static lease => Assert.False(lease.IsNone));
    }

    [Fact]
    public async Task A_time_to_live_has_limits_and_nothing_beyond_them_is_sent()
    {
        foreach (var wrong in (TimeSpan[])[TimeSpan.Zero, TimeSpan.FromMilliseconds(999), TimeSpan.FromDays(366.1),
            TimeSpan.FromSeconds(-1), TimeSpan.MaxValue])
        {
            Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(await PutAsync("k", new(wrong))).Reason);
        }

        Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(await PutAsync("", Hour)).Reason);
        Assert.Empty(memory.Written);
        Assert.IsType<Applied>(await PutAsync("k", new(SharedLeases.MaxLength)));
        Assert.IsType<Applied>(await PutAsync("k", new(TimeToLive.MinLength)));
        Assert.All(Grants, static grant => Assert.Null(OperationLimits.DescribeProblem(grant)));
    }

    [Fact]
    public async Task Values_of_types_may_have_one_too()
    {
        await client.PutValueAsync("default", "k", 5, Hour, new("g", 3));
        var put = Assert.Single(memory.Written.OfType<PutOperation>());
        Assert.Equal((false, new Guard("g", 3)), (put.Lease.IsNone, put.Guard));
        Assert.Equal("5", memory["k"]);
    }

    [Fact]
    public async Task A_value_that_is_exchanged_may_keep_one()
    {
        Assert.IsType<Applied>(await client.CompareAndSetValueAsync("default", "k", null, 5, Hour, new("g", 3)));
        var written = memory.Written.OfType<BatchOperation>().Single();
        Assert.Equal((false, new Guard("g", 3)), (Assert.IsType<PutOperation>(Assert.Single(written.Then)).Lease.IsNone, written.Guard));
        var five = (await client.GetValueAsync<int>("default", "k")).Entry!;
        Assert.False(five.Stored.Lease.IsNone);
        Assert.IsType<Applied>(await client.CompareAndSetValueAsync("default", "k", five, 6, Hour));

        var late = Assert.IsType<Rejected>(await client.CompareAndSetValueAsync("default", "k", five, 7, Hour));
        Assert.Equal(RejectionReason.PreconditionFailed, late.Reason);
        Assert.NotNull(late.Revision);
        var six = (await client.GetValueAsync<int>("default", "k")).Entry!;
        Assert.Equal((6, five.Stored.Lease), (six.Value, six.Stored.Lease));

        await client.CompareAndSetValueAsync("default", "k", six, 7, guard: new("g", 3));
        Assert.Equal(new Guard("g", 3), memory.Written[^1].Guard);
        Assert.True((await client.GetValueAsync<int>("default", "k")).Entry!.Stored.Lease.IsNone);
    }

    private Task<WriteResult> PutAsync(string key, TimeToLive timeToLive) => client.PutAsync("default", key, "v", timeToLive);

    // A monotonic clock, and a wall clock that is ahead of it: that was set, or went on while the machine was suspended.
    private sealed class TwoClocks : FakeTimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead;
    }

    // Every wait ends as soon as it has begun, and something else happens right after it.
    private sealed class EndsAtOnce(Action then) : FakeTimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            callback(state);
            then();
            return base.CreateTimer(static _ => { }, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
