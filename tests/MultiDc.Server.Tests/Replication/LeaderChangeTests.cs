using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas;
using MultiDc.Server.Serving;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Requests that arrive while the leadership goes from one replica to another. The clocks move only if a test says so.</summary>
public sealed class LeaderChangeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    // Only for failing: what has waited goes on on the thread pool.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private static readonly ReplicaAddress Seat = new(new("kv", 0), new("a"));
    private static readonly ReplicaPlace[] Places = [Seat.Place, new(new("b")), new(new("c")), Seat.Member(1).Place];

    [Fact]
    public void Nothing_waits_at_a_leader_or_at_a_follower()
    {
        using var group = new PumpGroup();
        group.ElectLeader();
        Assert.All(group.Replicas, each => Assert.Equal(Limit, PumpGroup.Take(ChangeAt(group, each).WaitAsync(Limit, isWrite: true))));
    }

    [Fact]
    public async Task Writes_wait_at_a_leader_that_hands_over_but_reads_do_not()
    {
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        HandOver(group, heldBack: static message => message is TimeoutNowRequest);
        var change = ChangeAt(group, leader);
        var write = change.WaitAsync(Limit, isWrite: true).AsTask();
        Assert.False(write.IsCompleted);
        Assert.Equal(Limit, PumpGroup.Take(change.WaitAsync(Limit, isWrite: false)));

        // A write that has just missed the wait must not stay away for longer than the handover takes.
        var refused = Assert.IsType<Rejected>(group.Put(leader, new(1), 1, "k", "v"));
        Assert.InRange(refused.RetryAfter!.Value, TimeSpan.Zero, TimeSpan.FromMilliseconds(10));

        // It has voted, but cannot name the next leader yet. The pause only gives a wait that ends too early the time to do so.
        group.Network.Rule = static parcel => parcel.Message is VoteResponse ? Fate.Hold : Fate.Deliver;
        group.Network.Release();
        group.Run();
        Assert.Equal((RaftRole.Follower, null), (leader.Pump!.Status.Role, leader.Pump.Status.Leader));
        await Task.WhenAny(write, Task.Delay(100));

        leader.Time.Advance(TimeSpan.FromMilliseconds(30));
        Release(group);
        Assert.Equal(Limit - TimeSpan.FromMilliseconds(30), await write.WaitAsync(Patience));
    }

    [Fact]
    public async Task The_wait_ends_with_the_pump()
    {
        using var group = new PumpGroup();
        group.ElectLeader();
        var next = HandOver(group, heldBack: static message => message is VoteResponse);
        var request = ChangeAt(group, next).WaitAsync(Limit, isWrite: true).AsTask();
        PumpGroup.Stop(next);
        Assert.Equal(Limit, await request.WaitAsync(Patience));
    }

    [Fact]
    public void A_candidate_serves_the_requests_that_came_during_its_election()
    {
        DrivenTime.Begin();
        using var group = new PumpGroup();
        var session = group.OpenSession(group.ElectLeader());
        var next = HandOver(group, heldBack: static message => message is VoteResponse);
        Assert.Equal(RaftRole.Candidate, next.Pump!.Status.Role);
        using var activation = Activate(group, next);
        using var metrics = new SiloMetrics(null, null!);
        var requests = new ClientRequests(
            next.Address, activation, new(Options.Create(new MultiDcOptions())), next.Time, metrics, owners: null!);
        var one = requests.WriteAsync(new(session, new(1), new PutOperation("k"u8.ToArray(), "v"u8.ToArray()), Limit));
        var many = requests.WriteManyAsync(new([new(session, new(1), new PutOperation("k"u8.ToArray(), "v"u8.ToArray()), Limit)]));
        var read = requests.ReadAsync(new Grains.ReadRequest("k"u8.ToArray(), Limit));
        group.Run();

        Release(group);
        Assert.IsType<Applied>(group.Settled(one));
        Assert.IsType<Applied>(Assert.Single(group.Settled(many).Results));
        Assert.IsType<ReadServed>(group.Settled(read));
    }

    [Fact]
    public void A_new_leader_that_has_not_read_the_ring_applies_no_batch_with_a_prefix()
    {
        DrivenTime.Begin();
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        using var activation = Activate(group, leader);
        using var metrics = new SiloMetrics(null, null!);
        var requests = new ClientRequests(
            leader.Address, activation, new(Options.Create(new MultiDcOptions())), leader.Time, metrics, owners: null!);
        var batch = BatchOperation.Of(null, [new DeletePrefixOperation("k"u8.ToArray())]);

        var result = group.Settled(requests.WriteAsync(new(session, new(1), batch, Limit)));

        Assert.Equal(RejectionReason.NotReady, Assert.IsType<Rejected>(result).Reason);
    }

    [Theory]
    [InlineData(5000, 400)]
    [InlineData(100, 50)]
    public async Task A_request_waits_for_at_most_half_of_its_time_and_400_ms(int limitMs, int waitsMs)
    {
        using var group = new PumpGroup();
        group.ElectLeader();
        var next = HandOver(group, heldBack: static message => message is VoteResponse);
        var request = ChangeAt(group, next).WaitAsync(TimeSpan.FromMilliseconds(limitMs), isWrite: true).AsTask();
        next.Time.Advance(TimeSpan.FromMilliseconds(waitsMs - 1));
        Assert.False(request.IsCompleted);
        next.Time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(TimeSpan.FromMilliseconds(limitMs - waitsMs), await request.WaitAsync(Patience));
    }

    [Fact]
    public async Task Calls_that_wait_are_counted_and_those_beyond_the_limit_do_not_wait()
    {
        using var waiting = new CountedMeter("multidc.replica.calls.waiting");
        using var group = new PumpGroup(metrics: new(waiting.Factory));
        group.ElectLeader();
        var change = ChangeAt(group, HandOver(group, heldBack: static message => message is VoteResponse));
        var calls = Enumerable.Range(0, LeaderChange.MaxWaiting + 1).Select(_ => change.WaitAsync(Limit, isWrite: true).AsTask()).ToArray();
        Assert.Same(calls[^1], Assert.Single(calls, static call => call.IsCompleted));
        Assert.Equal(LeaderChange.MaxWaiting, waiting.Sum);
        Release(group);
        await Task.WhenAll(calls).WaitAsync(Patience);
        Assert.Equal(0, waiting.Sum);
    }

    [Fact]
    public async Task A_leader_that_moves_passes_requests_on_from_its_last_entry_until_after_its_end()
    {
        using var group = new PumpGroup(places: Places, founders: 3);
        var (old, next) = (group.Replicas[0], group.Replicas[3]);
        _ = group.ElectLeader().Pump!.TransferLeadershipAsync(old.Id);
        group.Run();
        var tag = GroupMembers.TagOf(Seat.Datacenter);
        Change(new ConfigurationChange(ConfigurationChangeKind.AddLearner, next.Id, tag));
        using var activation = Activate(group, old);
        Assert.Null(activation.Successor);

        // The joint configuration is committed, but not the one after it.
        var joint = old.Pump!.Status.Last.Next();
        group.Network.Rule = parcel => parcel.Message is AppendAccepted accepted && accepted.Match > joint ? Fate.Hold : Fate.Deliver;
        Change(new(ConfigurationChangeKind.AddVoter, next.Id, tag), new(ConfigurationChangeKind.Remove, old.Id));
        Assert.Equal(RaftRole.Leader, old.Pump.Status.Role);
        Assert.Equal(next.Address, activation.Successor);
        var passedOn = ChangeAt(group, next).WaitAsync(Limit, isWrite: false).AsTask();
        Assert.False(passedOn.IsCompleted);

        Release(group);
        Assert.Equal(Limit, await passedOn.WaitAsync(Patience));
        activation.EndRun();
        Assert.Equal(next.Address, activation.Successor);

        void Change(params ConfigurationChange[] changes) =>
            Assert.IsType<Applied>(group.Settled(old.Pump!.ChangeConfigurationAsync(changes, ConfigurationTransition.Auto)));
    }

    private static LeaderChange ChangeAt(PumpGroup group, Replica replica) =>
        new(replica.Pump!, replica.Address.Place, replica.Time, group.Metrics);

    // Neither the silo nor the other replicas are asked here.
    internal static ReplicaActivation Activate(PumpGroup group, Replica replica)
    {
        var activation = new ReplicaActivation(
            replica.Address, static () => { }, null!, null!, null!, null!, null!, null!, replica.Time,
            NullLogger<ReplicaActivation>.Instance);
        var self = new GroupMember(replica.Address, replica.Id);
        activation.Run(new(self, replica.Pump!, new(Places, []), null!, null!, replica.Time, group.Metrics, NullLogger.Instance)
        {
            Transactions = new(new(0, replica.Pump!, null!, new(), replica.Time, static () => 0, group.Metrics)),
        });
        return activation;
    }

    // Returns the next leader.
    private static Replica HandOver(PumpGroup group, Func<RaftMessage?, bool> heldBack)
    {
        var next = group.Followers[0];
        group.Network.Rule = parcel => heldBack(parcel.Message) ? Fate.Hold : Fate.Deliver;
        Assert.True(group.Settled(group.Leader.Pump!.TransferLeadershipAsync(next.Id)));
        return next;
    }

    private static void Release(PumpGroup group)
    {
        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        group.Run();
    }
}
