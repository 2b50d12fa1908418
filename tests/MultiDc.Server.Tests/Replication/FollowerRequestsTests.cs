using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Replication;

/// <summary>What a leader must do because its followers answer clients. No tick passes during a request.</summary>
public sealed class FollowerRequestsTests : IDisposable
{
    private const int Quota = 100;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);
    private static readonly PutOperation Fill = new("k"u8.ToArray(), new byte[Quota]);

    private readonly PumpGroup group = new(nodeOptions: PumpGroup.PlainNode with { TellCommitAtOnce = false, CommitHintEntries = 1024 });
    private readonly SiloMetrics metrics = new(null, null!);

    public void Dispose()
    {
        group.Dispose();
        metrics.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deletion_that_only_a_follower_has_confirmed_makes_room_in_a_full_shard(bool sharesCall)
    {
        DrivenTime.Begin();
        RestartWithQuota();
        var session = group.OpenSession(group.ElectLeader());
        var follower = group.Followers[0];
        using var activation = LeaderChangeTests.Activate(group, group.Leader);
        var requests = RequestsAt(activation);
        Assert.IsType<Applied>(group.Settled(FillAsync(1)));
        Assert.Equal(RejectionReason.QuotaExceeded, Assert.IsType<Rejected>(group.Settled(FillAsync(2))).Reason);

        group.Network.Rule = static parcel => parcel.Message is AppendAccepted ? Fate.Hold : Fate.Deliver;
        var delete = new WriteRequest(session, new(2), new DeleteOperation(Fill.Key), Limit);
        var confirmed = follower.Pump!.AwaitedWrites.WaitAsync([delete]);
        var atLeader = requests.WriteAsync(delete with { AwaitedIn = follower.Address.Datacenter.Value });
        Assert.IsType<Applied>(Assert.Single(group.Settled(confirmed)));
        var put = FillAsync(3);
        group.Run();
        Assert.False(atLeader.IsCompleted);

        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        Assert.IsType<Applied>(group.Settled(put));

        async Task<WriteResult> FillAsync(ulong sequence)
        {
            var write = new WriteRequest(session, new(sequence), Fill, Limit);
            return sharesCall ? (await requests.WriteManyAsync(new([write]))).Results[0] : await requests.WriteAsync(write);
        }
    }

    [Fact]
    public void A_follower_read_of_a_held_key_ends_with_the_transaction_and_not_with_the_next_heartbeat()
    {
        DrivenTime.Begin();
        var session = group.OpenSession(group.ElectLeader());
        var follower = group.Followers[0];
        using var activation = LeaderChangeTests.Activate(group, follower);
        var prepare = new PrepareOperation(new(1, 1, 1), BatchOperation.Of(null, [Fill]));
        Write(1, prepare);
        var read = RequestsAt(activation).ReadAsync(new Grains.ReadRequest(Fill.Key, Limit) { AllowsFollower = true });
        group.Run();
        Write(2, new DeleteOperation("other"u8.ToArray()));
        Assert.False(read.IsCompleted);

        Write(3, new FinishOperation(prepare.Attempt, IsCommit: true));

        Assert.Equal(group.Leader.Pump!.Status.Commit, follower.Pump!.Status.Commit);
        Assert.NotNull(Assert.IsType<ReadServed>(group.Settled(read)).Entry);

        // Later writes do not pay for the extra message.
        Write(4, Fill);
        Assert.True(follower.Pump.Status.Commit < group.Leader.Pump.Status.Commit);

        void Write(ulong sequence, WriteOperation operation) =>
            group.Settled(PumpGroup.Propose(group.Leader, new WriteCommand(session, new(sequence), operation)));
    }

    [Fact]
    public void A_follower_answers_alone_only_if_it_has_applied_the_minimum_revision()
    {
        DrivenTime.Begin();
        var session = group.OpenSession(group.ElectLeader());
        var follower = group.Followers[0];
        using var activation = LeaderChangeTests.Activate(group, follower);
        var written = group.Settled(PumpGroup.Propose(group.Leader, new WriteCommand(session, new(1), Fill)));
        var revision = Assert.IsType<Applied>(written.Result).Revision.Value;
        Assert.True(follower.Pump!.Status.Applied.Value < revision);
        group.Network.Rule = static _ => Fate.Hold;

        Assert.Null(Assert.IsType<ReadServed>(group.Settled(ReadAsync(0))).Entry);
        var fresh = ReadAsync(revision);
        group.Run();
        Assert.False(fresh.IsCompleted);

        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        Assert.NotNull(Assert.IsType<ReadServed>(group.Settled(fresh)).Entry);
        group.Network.Rule = static _ => Fate.Hold;
        Assert.NotNull(Assert.IsType<ReadServed>(group.Settled(ReadAsync(revision))).Entry);

        Task<ReadResult> ReadAsync(ulong atLeast) =>
            RequestsAt(activation).ReadAsync(new Grains.ReadRequest(Fill.Key, Limit) { AllowsFollower = true, AtLeast = atLeast });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_follower_serves_a_scan_with_the_newest_write_if_the_client_allows_it(bool allowsFollower)
    {
        DrivenTime.Begin();
        var session = group.OpenSession(group.ElectLeader());
        using var activation = LeaderChangeTests.Activate(group, group.Followers[0]);
        group.Settled(PumpGroup.Propose(group.Leader, new WriteCommand(session, new(1), Fill)));

        var page = group.Settled(RequestsAt(activation).ScanAsync(new(default, null, 10, Limit) { AllowsFollower = allowsFollower }));

        Assert.Equal(allowsFollower ? null : RejectionReason.NotLeader, page.Rejection?.Reason);
        Assert.Equal(allowsFollower ? 1 : 0, page.Entries.Count);
    }

    [Fact]
    public void A_retired_parent_does_not_answer_although_its_log_has_reached_the_minimum_revision()
    {
        DrivenTime.Begin();
        group.OpenSession(group.ElectLeader());
        var follower = group.Followers[0];
        using var activation = LeaderChangeTests.Activate(group, follower);
        foreach (var step in new[] { SplitStep.Round, SplitStep.Seal, SplitStep.Retire })
        {
            group.Settled(PumpGroup.Propose(group.Leader, new SplitCommand(step, 2, Round: 1)));
        }

        group.Tick(4);
        var read = new Grains.ReadRequest(Fill.Key, Limit) { AllowsFollower = true, AtLeast = follower.Pump!.Status.Applied.Value };

        Assert.Equal(ShardPhase.Retired, follower.Pump.Split.State.Phase);
        Assert.IsType<ReadRejected>(group.Settled(RequestsAt(activation).ReadAsync(read)));
    }

    private void RestartWithQuota()
    {
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Stop(replica);
            replica.Sizes = new(new(), static () => default, static _ => default, static () => Quota);
            group.Start(replica);
        }
    }

    private ClientRequests RequestsAt(ReplicaActivation activation)
    {
        var address = activation.Address;
        var view = new RingView(Options.Create(new MultiDcOptions()));
        view.Learn(RingSnapshot.Empty
            .WithKeyspace(new(address.Shard.Keyspace, 1, [address.Datacenter]) { HasFollowerCommits = true }));
        return new(address, activation, view, group[address.Place].Time, metrics, owners: null!);
    }
}
