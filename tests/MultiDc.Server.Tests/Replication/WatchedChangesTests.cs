using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Serving;
using static MultiDc.Server.Tests.Replication.Writes;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Followers learn at once of the changes that somebody watches there. No tick passes during a put.</summary>
public sealed class WatchedChangesTests : IDisposable
{
    // An append to the quicker follower, and its answer.
    private const int UsualFrames = 2;

    private static readonly WatchFilter Watched = WatchFilter.Prefix(Bytes("watched/"));

    private readonly PumpGroup group = new(
        nodeOptions: PumpGroup.PlainNode with { TellCommitAtOnce = false, CommitHintEntries = 1024, AppendToQuickestFirst = true });

    private readonly SessionId session;
    private ulong sequence;

    public WatchedChangesTests()
    {
        session = group.OpenSession(group.ElectLeader());
        Pass(TimeSpan.Zero);
    }

    public void Dispose() => group.Dispose();

    [Fact]
    public async Task Watchers_at_both_followers_wake_also_in_their_next_poll_and_at_the_end_of_a_long_one()
    {
        for (var poll = 0; poll < 9; poll++)
        {
            var watches = Watch(Watched);
            if (poll % 3 != 1)
            {
                Pass(TimeSpan.FromSeconds(19));
            }

            Put("watched/1");
            Assert.All(group.Followers, follower => Assert.Equal(group.Leader.Pump!.Status.Applied, follower.Pump!.Status.Applied));
            Assert.All(await watches, static reply => Assert.Single(reply.Revisions));
        }
    }

    [Fact]
    public void A_watch_from_the_end_of_a_period_stays_for_the_next_one()
    {
        var (recent, time, keys) = (new RecentWatches(), group.Leader.Time, WatchedKeys.Of(Watched.Bytes.Span));
        recent.Add(keys, time);
        time.Advance(RecentWatches.Period);
        recent.Add(keys, time);
        recent.ForgetOld(time);
        Assert.Equal(keys, recent.Keys);
    }

    [Fact]
    public void Other_keys_and_watches_that_may_lag_or_have_ended_cost_no_frame()
    {
        Assert.Equal(UsualFrames, Put("watched/1"));
        _ = Watch(Watched);
        _ = Watch(WatchFilter.Prefix(default) with { MayLag = true });
        Pass(TimeSpan.Zero);
        Assert.Equal(UsualFrames, Put("unwatched"));
        Assert.InRange(Put("watched/1"), UsualFrames + 1, UsualFrames + 4);
        for (var period = 0; period < 5; period++)
        {
            Pass(RecentWatches.Period);
        }

        Assert.Equal(UsualFrames, Put("watched/1"));
    }

    [Fact]
    public void A_filter_matches_every_key_with_one_of_its_prefixes_and_is_written_as_ever()
    {
        var random = new Random(1);
        for (var i = 0; i < 10_000; i++)
        {
            var key = random.GetItems("abc/"u8, random.Next(1, 100));
            Assert.True(WatchedKeys.Of("other"u8).Union(WatchedKeys.Of(key.AsSpan(0, random.Next(key.Length + 1)))).MayMatch(key));
        }

        Assert.Equal(new(256, 17_217_617_920), WatchedKeys.Of(Watched.Bytes.Span));
    }

    private Task<WatchReply[]> Watch(WatchFilter filter) => Task.WhenAll(group.Followers.Select(at =>
    {
        var freshness = new StateFreshness(static _ => Task.FromResult<LogIndex?>(null), static _ => Task.FromResult(false), at.Time);
        var limit = TimeSpan.FromSeconds(20);
        return new ReplicaWatches(at.Address, at.Pump!, freshness, at.Time, group.Metrics)
            .WatchAsync(new(filter, at.Pump!.History.UpTo, 1 << 20, limit, limit, limit));
    }));

    // The first put after a heartbeat goes to all, to find the quicker one.
    private void Pass(TimeSpan time)
    {
        group.Replicas.ToList().ForEach(replica => replica.Time.Advance(time));
        group.Tick(4);
        Put("other");
    }

    private int Put(string key)
    {
        group.Network.Sent.Clear();
        var put = PumpGroup.Propose(group.Leader, Writes.Put(session, ++sequence, key, "v"));
        group.Run();
        Assert.IsType<Applied>(PumpGroup.Done(put).Result);
        return group.Network.Sent.Count;
    }
}
