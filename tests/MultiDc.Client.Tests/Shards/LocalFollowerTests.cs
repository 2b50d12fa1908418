using MultiDc.Grains;
using MultiDc.Testing.Tools;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

public sealed class LocalFollowerTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(65, false, "a")]
    [InlineData(3, false, "c")]
    [InlineData(65, true, "c")]
    public async Task Gets_go_to_the_local_follower_if_the_leader_is_far_and_writes_still_go_to_the_leader(
        int distance, bool hasPriority, string reader)
    {
        using var known = await KnownLeader.CreateAsync(distance);

        await known.GetAsync(hasPriority);
        known.Timeout = TimeSpan.FromMilliseconds(500);
        await known.GetAsync(hasPriority);
        await known.PutAsync();

        Assert.Equal([new(reader), new(reader)], known.World.Reads);
        Assert.Equal(C, Assert.Single(known.World.Writes).At);
    }

    [Theory]
    [InlineData(RejectionReason.NotLeader)]
    [InlineData(RejectionReason.Overloaded)]
    public async Task A_follower_that_refuses_is_avoided_for_ten_seconds(RejectionReason reason)
    {
        using var known = await KnownLeader.CreateAsync(65);
        known.World.Read = (_, get) =>
            Task.FromResult<ReadResult>(get.AllowsFollower ? new ReadRejected(reason, "") : new ReadServed(null));

        for (var i = 0; i < 3; i++)
        {
            Assert.IsType<ReadServed>(await known.GetAsync().WaitAsync(Patience));
            known.Time.Advance(TimeSpan.FromSeconds(6));
        }

        Assert.Equal([A, C, C, A, C], known.World.Reads);
    }

    [Fact]
    public async Task An_unconfirmed_read_asks_the_follower_for_this_clients_last_write()
    {
        using var known = await KnownLeader.CreateAsync(65);
        var minimums = new List<ulong?>();
        known.World.Write = static (_, _) => Task.FromResult<WriteResult>(new Applied(new(7)));
        known.World.Read = (_, get) =>
        {
            minimums.Add(get.AtLeast);
            return Task.FromResult<ReadResult>(new ReadServed(null));
        };
        await known.PutAsync();

        await known.Router.ReadManyAsync(KnownLeader.Shard, known.World.Places, [new byte[1]], mayBeStale: true, known.Timeout, default);
        await known.GetAsync();

        Assert.Equal([7, null], minimums);
    }

    [Fact]
    public async Task A_scan_goes_to_the_follower_and_one_that_refuses_it_still_serves_gets()
    {
        using var known = await KnownLeader.CreateAsync(65);
        var asked = new List<(DatacenterId, bool)>();
        known.World.Scan = (_, at, page) =>
        {
            asked.Add((at, page.AllowsFollower));
            return Task.FromResult(new ScanReply([], false, at == C ? null : new(RejectionReason.NotLeader, "", C)));
        };

        var request = new ScanRequest(default, null, 1, default) { AllowsFollower = true };
        for (var page = 0; page < 2; page++)
        {
            Assert.Null((await known.Router.ScanAsync(KnownLeader.Shard, known.World.Places, request, known.Timeout)).Rejection);
        }

        await known.GetAsync();

        Assert.Equal([(A, true), (C, false), (C, false)], asked);
        Assert.Equal([A], known.World.Reads);
    }

    [Theory]
    [InlineData("get")]
    [InlineData("many")]
    [InlineData("by follower")]
    public async Task Waiting_for_a_held_key_does_not_change_the_route_of_other_keys(string kind)
    {
        using var known = await KnownLeader.CreateAsync(65);
        byte[] held = known.World.HeldKey = [2];
        known.World.ReadByFollower = static (_, _) => Never<ReadResult>();
        var (router, places) = (known.Router, known.World.Places);
        var waiting = kind switch
        {
            "get" => router.ReadAsync(KnownLeader.Shard, places, held, known.Timeout),
            "many" => (Task)router.ReadManyAsync(KnownLeader.Shard, places, [held], mayBeStale: false, known.Timeout, default),
            _ => router.ReadByFollowerAsync(KnownLeader.Shard, places, held, known.Timeout),
        };
        await AdvanceUntilAsync(known, () => HasRead(known, C));

        Assert.IsType<ReadServed>(await known.GetAsync().WaitAsync(Patience));

        Assert.Equal(A, known.World.Reads[^1]);
        Assert.False(waiting.IsCompleted);
    }

    [Theory]
    [InlineData(5_000, true)]
    [InlineData(20, false)]
    public async Task A_silent_follower_is_avoided_unless_the_caller_gave_it_too_little_time(int timeout, bool isAvoided)
    {
        using var known = await KnownLeader.CreateAsync(65);
        using var readings = new MeterReadings(known.Meters);
        known.World.RoundTrips[C] = TimeSpan.FromMilliseconds(135);
        var answer = known.World.Read;
        known.World.Read = (at, get) => at == A ? Never<ReadResult>() : answer(at, get);
        known.Timeout = TimeSpan.FromMilliseconds(timeout);
        var silent = known.GetAsync();
        await AdvanceUntilAsync(known, () => silent.IsCompleted);
        known.World.Read = answer;
        known.Timeout = TimeSpan.FromSeconds(5);

        var next = known.GetAsync();
        await AdvanceUntilAsync(known, () => next.IsCompleted);

        Assert.Equal(isAvoided ? C : A, known.World.Reads[^1]);
        Assert.Equal(isAvoided ? 0 : 1, readings.SumOf("multidc.client.follower.answers"));
        Assert.Equal(isAvoided ? ["silent"] : [], readings.Of("multidc.client.follower.avoided").Select(static one => one.Tags[0].Value));
    }

    [Fact]
    public async Task The_followers_outcome_ends_a_write_before_the_leader_replies()
    {
        using var known = await KnownLeader.CreateAsync(65);
        known.World.Write = static (at, _) => at == C ? Never<WriteResult>() : Task.FromResult<WriteResult>(new Applied(new(7)));

        Assert.Equal(new Applied(new(7)), await known.PutAsync(hasFollowerCommits: true).WaitAsync(Patience));

        var (toLeader, toFollower) = (known.World.Writes[0].Request, known.World.Writes[1].Request);
        Assert.Equal("a", toLeader.AwaitedIn);
        Assert.IsType<AwaitOutcomeOperation>(toFollower.Operation);
        Assert.Equal(toLeader.Sequence, toFollower.Sequence);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_followers_failure_or_refusal_says_nothing_about_the_write(bool fails)
    {
        using var known = await KnownLeader.CreateAsync(65);
        var fromLeader = new TaskCompletionSource<WriteResult>();
        var fromFollower = fails
            ? Task.FromException<WriteResult>(new IOException("gone"))
            : Task.FromResult<WriteResult>(new Rejected(RejectionReason.AccessDenied, ""));
        known.World.Write = (at, _) => at == C ? fromLeader.Task : fromFollower;

        var put = known.PutAsync(hasFollowerCommits: true);
        fromLeader.SetResult(new Applied(new(7)));

        Assert.Equal(new Applied(new(7)), await put.WaitAsync(Patience));
        Assert.Equal(2, known.World.Writes.Count);
    }

    private static bool HasRead(KnownLeader known, DatacenterId datacenter)
    {
        lock (known.World.Reads)
        {
            return known.World.Reads.Contains(datacenter);
        }
    }

    private static async Task AdvanceUntilAsync(KnownLeader known, Func<bool> isSo)
    {
        for (var step = 0; step < 1_000 && !isSo(); step++)
        {
            known.Time.Advance(TimeSpan.FromMilliseconds(10));
            await Task.Delay(1);
        }

        Assert.True(isSo());
    }
}
