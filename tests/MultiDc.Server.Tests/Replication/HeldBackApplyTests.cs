using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Pump;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

/// <summary>A follower applies the entries of several appends together, but nobody who asks it can tell.</summary>
public sealed class HeldBackApplyTests : IDisposable
{
    private readonly PumpGroup group = new(nodeOptions: PumpGroup.PlainNode with { TellCommitAtOnce = false, CommitHintEntries = 1024 });
    private readonly Replica leader;
    private readonly Replica follower;
    private readonly SessionId session;
    private ulong sequence;

    public HeldBackApplyTests()
    {
        leader = group.ElectLeader();
        follower = group.Followers[0];
        session = group.OpenSession(leader);
        group.Tick(4);
    }

    private ReplicaPump Pump => follower.Pump!;

    private ulong HeldBack => Pump.Status.Commit.Value - Pump.Status.Applied.Value;

    public void Dispose() => group.Dispose();

    [Fact]
    public void Entries_wait_until_they_are_64()
    {
        Put(64);
        Assert.Equal(63UL, HeldBack);
        Put(1);
        Assert.Equal(0UL, HeldBack);
    }

    [Fact]
    public void Large_entries_do_not_wait()
    {
        Put(3, new string('v', 150_000));
        Assert.Equal(0UL, HeldBack);
    }

    [Fact]
    public void Entries_wait_no_longer_than_a_heartbeat_also_if_appends_take_its_place_or_the_leader_is_gone()
    {
        Put(3);
        group.Tick(2, leader);
        Assert.Equal(0UL, HeldBack);

        Put(3);
        group.Tick(2, follower);
        Put(1);
        Assert.Equal(0UL, HeldBack);

        Put(3);
        Assert.Equal(3UL, HeldBack);
        group.Tick(4, follower);
        Assert.Equal(0UL, HeldBack);
    }

    [Fact]
    public void A_read_of_the_own_state_sees_all_that_the_follower_knows_to_be_committed()
    {
        Put(5);
        Assert.Equal(4UL, HeldBack);
        var read = Pump.ReadOwnStateAsync(static state => ValueTask.FromResult(state.Applied), static _ => LogIndex.Zero);
        group.Run();
        Assert.Equal(Pump.Status.Commit, PumpGroup.Done(read));
    }

    [Fact]
    public void A_caller_that_waits_for_an_index_is_answered_when_that_is_committed()
    {
        Put(1);
        var wait = Pump.WaitUntilAppliedAsync(Pump.Status.Last, TimeSpan.FromSeconds(1));
        group.Run();
        Assert.False(wait.IsCompleted);
        Put(1);
        Assert.True(PumpGroup.Done(wait));
    }

    [Fact]
    public async Task A_watcher_gets_what_was_held_back()
    {
        var after = Pump.History.UpTo;
        Put(2);
        var freshness = new StateFreshness(static _ => Task.FromResult<LogIndex?>(null), static _ => Task.FromResult(false), follower.Time);
        var watch = new ReplicaWatches(follower.Address, Pump, freshness, follower.Time, group.Metrics).WatchAsync(WatchAfter(after));
        group.Run();
        Assert.Equal(0UL, HeldBack);
        Assert.Single((await watch).Revisions);
    }

    [Fact]
    public void Nothing_is_held_back_while_a_watcher_waits()
    {
        var waiter = Pump.History.TryWait(WatchFilter.Key(Writes.Bytes("other")), Pump.History.UpTo)!;
        Put(3);
        Assert.Equal(0UL, HeldBack);
        Pump.History.Leave(waiter);
        Put(3);
        Assert.Equal(3UL, HeldBack);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_renewal_of_a_lease_and_a_reading_of_the_clock_are_applied_when_an_append_commits_them(bool isClock)
    {
        var key = Writes.Bytes("k");
        var grant = new WriteCommand(session, new(++sequence), new GrantLeaseOperation(key, TimeSpan.FromMinutes(1)));
        var lease = new LeaseId(Assert.IsType<Applied>(group.Settled(PumpGroup.Propose(leader, grant)).Result).Revision.Value);
        Put(2);

        // No heartbeat tells of the commit.
        group.Network.Rule = static parcel => parcel.Message is HeartbeatRequest ? Fate.Drop : Fate.Deliver;
        group.Settled(PumpGroup.Propose(leader, isClock
            ? new ExpireKeysCommand(0)
            : new WriteCommand(session, new(++sequence), new KeepAliveOperation(key, [lease]))));
        var index = leader.Pump!.Status.Commit;
        Put(1);
        Assert.Equal(index, Pump.Status.Applied);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_batch_waits_unless_it_grants_a_lease(bool grants)
    {
        var key = Writes.Bytes("k");
        var put = new PutOperation(key, key) { Lease = grants ? NewLease.Of(TimeSpan.FromMinutes(1)) : default };
        var batch = Server.Serving.ClientRequests.WithGrant(BatchOperation.Of(null, [put]));
        group.Network.Rule = static parcel => parcel.Message is HeartbeatRequest ? Fate.Drop : Fate.Deliver;

        group.Settled(PumpGroup.Propose(leader, new WriteCommand(session, new(++sequence), batch)));
        Put(1);

        Assert.Equal(grants ? 0UL : 1UL, HeldBack);
    }

    [Fact]
    public void After_a_crash_a_follower_with_an_old_commit_hint_reads_nothing_older_than_before()
    {
        Put(10);
        group.Tick(2);
        var before = Pump.Status.Applied;
        PumpGroup.Crash(follower);
        group.Start(follower);
        Assert.Null(ReadApplied());
        Assert.True(Pump.Status.Commit.Value + 10 <= before.Value);
        group.Tick(2);
        Assert.Equal(before, ReadApplied());

        LogIndex? ReadApplied() =>
            group.Settled(Pump.ReadOwnStateAsync(static state => ValueTask.FromResult<LogIndex?>(state.Applied), static _ => null));
    }

    private static WatchRequest WatchAfter(Revision after) =>
        new(WatchFilter.Prefix(default), after, 1 << 20, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(5));

    private void Put(int count, string value = "v")
    {
        for (var i = 0; i < count; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, ++sequence, "k", value));
        }
    }
}
