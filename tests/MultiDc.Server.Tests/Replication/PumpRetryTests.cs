using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

/// <summary>What a leader does with retries, and with more writes than it can commit in time.</summary>
public sealed class PumpRetryTests : IDisposable
{
    private readonly PumpGroup group = new();
    private readonly Replica leader;
    private readonly SessionId session;

    public PumpRetryTests()
    {
        leader = group.ElectLeader();
        session = group.OpenSession(leader);
    }

    public void Dispose() => group.Dispose();

    [Fact]
    public void Retries_before_and_after_the_commit_get_its_result_and_append_nothing()
    {
        var before = leader.Pump!.Status.Last.Value;
        var add = new WriteCommand(session, new(1), new AddOperation(Writes.Bytes("n"), 5));
        HoldCommits();
        var first = Send(add);
        var replaced = Send(add);
        var joined = Send(add);
        Assert.False(joined.IsCompleted);
        ReleaseCommits();

        var result = Assert.IsType<AppliedNumber>(PumpGroup.Done(first).Result);
        Assert.IsType<Unknown>(PumpGroup.Done(replaced).Result);
        Assert.Equal(result, PumpGroup.Done(joined).Result);
        Assert.Equal(result, group.Settled(Send(add)).Result);
        Assert.Equal(before + 1, leader.Pump.Status.Last.Value);
    }

    [Fact]
    public void A_retried_opening_gets_the_same_session_and_another_opening_does_not()
    {
        var before = leader.Pump!.Status.Last.Value;
        var id = Guid.NewGuid();
        HoldCommits();
        var first = Open(id);
        var retry = Open(id);
        var other = Open(Guid.NewGuid());
        ReleaseCommits();

        Assert.NotNull(PumpGroup.Done(first).Session);
        Assert.Equal(PumpGroup.Done(first).Session, PumpGroup.Done(retry).Session);
        Assert.NotEqual(PumpGroup.Done(first).Session, PumpGroup.Done(other).Session);
        Assert.Equal(before + 2, leader.Pump.Status.Last.Value);

        Task<ApplyResult> Open(Guid opening) => leader.Pump.ProposeOpeningAsync(opening, TimeSpan.FromMinutes(1), hasPriority: false);
    }

    [Fact]
    public void A_delayed_copy_does_not_get_the_result_of_a_later_write()
    {
        var put = Writes.Put(session, 1, "k", "v");
        group.Settled(Send(put));
        Assert.IsType<Rejected>(group.Settled(Send(Writes.CompareAndSet(session, 2, "k", "other", "w"))).Result);

        Assert.IsType<Unknown>(group.Settled(Send(put)).Result);
    }

    [Fact]
    public void A_joined_retry_is_unknown_when_the_replica_stops()
    {
        var put = Writes.Put(session, 1, "k", "v");
        HoldCommits();
        _ = Send(put);
        var joined = Send(put);

        PumpGroup.Stop(leader);

        Assert.IsType<Unknown>(PumpGroup.Done(joined).Result);
    }

    [Fact]
    public void After_a_slow_commit_further_writes_are_refused_but_not_retries_or_those_with_priority()
    {
        var other = group.OpenSession(leader);
        var large = new string('x', 40_000);
        HoldCommits();
        _ = Send(Writes.Put(session, 1, "k", large));
        leader.Time.Advance(TimeSpan.FromSeconds(4));
        ReleaseCommits();

        HoldCommits();
        _ = Send(Writes.Put(session, 2, "k", large));
        var retry = Send(Writes.Put(session, 2, "k", large));
        var refused = Send(Writes.Put(other, 1, "k", large));
        var urgent = Send(Writes.Put(other, 2, "lease", "v"), hasPriority: true);
        ReleaseCommits();

        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(PumpGroup.Done(refused).Result).Reason);
        Assert.IsType<Applied>(PumpGroup.Done(retry).Result);
        Assert.IsType<Applied>(PumpGroup.Done(urgent).Result);
    }

    [Fact]
    public void Small_writes_have_a_bounded_share_beside_large_ones_that_fill_the_window()
    {
        var others = Enumerable.Range(0, 40).Select(_ => group.OpenSession(leader)).ToArray();
        var large = new string('x', 40_000);
        HoldCommits();
        _ = Send(Writes.Put(session, 1, "k", large));
        leader.Time.Advance(TimeSpan.FromSeconds(4));
        ReleaseCommits();

        HoldCommits();
        _ = Send(Writes.Put(session, 2, "k", large));
        var small = others.Select(other => Send(Writes.Put(other, 1, "k", new string('x', 2_000)))).ToArray();
        ReleaseCommits();

        Assert.IsType<Applied>(PumpGroup.Done(small[0]).Result);
        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(PumpGroup.Done(small[^1]).Result).Reason);
    }

    private void HoldCommits() => group.Network.Rule = static parcel => parcel.Message is AppendAccepted ? Fate.Drop : Fate.Deliver;

    private void ReleaseCommits()
    {
        group.Network.Rule = static _ => Fate.Deliver;
        group.Tick(8);
    }

    private Task<ApplyResult> Send(WriteCommand write, bool hasPriority = false)
    {
        var result = leader.Pump!.ProposeAsync(KeyValueCommandCodec.Encode(write), hasPriority: hasPriority, command: write);
        group.Run();
        return result;
    }
}
