using MultiDc.Grains;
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
}
