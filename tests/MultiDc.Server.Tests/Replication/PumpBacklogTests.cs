using MultiDc.Raft;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Followers that catch up from the log on disk.</summary>
public sealed class PumpBacklogTests : IDisposable
{
    private static readonly ReplicaPumpOptions SmallLog = new()
    {
        CompactAfterBytes = 3_000,
        KeepEntries = 4,
        SnapshotChunkBytes = 500,
        BacklogPageBytes = 2_000,
        LargeBacklogBytes = 200_000,
    };

    private readonly PumpGroup group;
    private readonly Replica first;
    private readonly Replica second;
    private readonly Replica absent;
    private readonly SessionId session;
    private long budgetBytes = 1_000_000;
    private long? spareBytes;
    private ulong sequence;

    public PumpBacklogTests()
    {
        group = new(
            options: SmallLog, nodeOptions: PumpGroup.PlainNode with { MaxAppendBytes = 1_000 }, maxRefillLogBytes: 0,
            backlogs: _ => new(budgetBytes, () => spareBytes));
        first = group.ElectLeader();
        (second, absent) = (group.Followers[0], group.Followers[1]);
        session = group.OpenSession(first);
    }

    private int Snapshots => group.Network.Sent.Count(static parcel => parcel.Chunk is { Number: 0 });

    public void Dispose() => group.Dispose();

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(7)]
    public void An_absence_costs_at_most_twice_what_was_missed_and_no_memory(int lostOneIn)
    {
        Miss(400);
        Assert.InRange(first.Pump!.Node.RetainedBytes, 0, 2 * SmallLog.CompactAfterBytes);
        var (missed, appends) = (BacklogOf(first) + first.Pump.Node.RetainedBytes, 0);
        group.Network.Rule = parcel => parcel.Message is AppendRequest && ++appends % lostOneIn == 0 ? Fate.Drop : Fate.Deliver;

        Return();
        Assert.Equal(0, Snapshots);
        Assert.InRange(BytesSent(), 400 * 200, 2 * missed);
    }

    [Fact]
    public void A_restarted_follower_serves_a_member_that_it_has_never_heard_as_leader()
    {
        Miss(100);
        Restart(second);
        HandOver(second);
        Write(100);

        Return();
        Assert.Equal(0, Snapshots);
    }

    [Fact]
    public void A_former_leader_with_a_long_conflict_is_found_in_a_few_round_trips()
    {
        group.Network.CutOff.Add(first.Address.Datacenter);
        for (var i = 1UL; i <= 100; i++)
        {
            _ = PumpGroup.Propose(first, Writes.Put(session, i, "lost", "v"));
        }

        var leader = group.ElectLeader();
        Write(200);
        HandOver(leader == second ? absent : second);

        Return();
        Assert.Equal(0, Snapshots);
        Assert.InRange(group.Network.Sent.Count(static parcel => parcel.Message is AppendRejected), 1, 3);
    }

    [Fact]
    public void Backlogs_yield_to_a_disk_that_fills_and_no_later_leader_keeps_one_in_vain()
    {
        Miss(100);
        Assert.All([first, second], static replica => Assert.InRange(BacklogOf(replica), 20_000, 40_000));
        spareBytes = 10_000;
        group.Tick(6);
        AssertNoBacklog();

        spareBytes = null;
        HandOver(second);
        Write(100);
        group.Tick(6);
        AssertNoBacklog();
        Return();
        Assert.Equal(1, Snapshots);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_since_a_snapshot_stays_on_disk(bool changesLeader)
    {
        spareBytes = 0;
        Miss(100);
        spareBytes = null;
        group.Network.Rule = static parcel => parcel.Chunk is { Number: > 1 } ? Fate.Hold : Fate.Deliver;
        group.Network.CutOff.Clear();
        group.Tick(12);
        Write(200);
        HandOver(changesLeader ? second : first);
        Write(200);
        Assert.InRange(group.Leader.Pump!.Node.RetainedBytes, 0, 2 * SmallLog.CompactAfterBytes);

        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        Return();
        Assert.Single(group.Network.Sent, static parcel => parcel.Chunk is { Number: 1 });
    }

    [Fact]
    public void A_large_backlog_gives_way_to_a_much_smaller_snapshot()
    {
        var counted = Task.WhenAll(first.Pump!.Size.CountAsync(), second.Pump!.Size.CountAsync());
        group.Settled(counted.ContinueWith(static _ => true, TaskScheduler.Default));
        Miss(1_000);
        AssertNoBacklog();
        Return();
        Assert.Equal(1, Snapshots);
    }

    [Fact]
    public void Nothing_is_kept_under_a_leader_that_keeps_no_backlog()
    {
        Miss(100);
        budgetBytes = 0;
        Restart(second);
        HandOver(second);
        Write(100);
        AssertNoBacklog();
    }

    [Fact]
    public void Appends_are_pipelined_within_the_window_of_the_silo_and_a_stopped_pump_gives_it_back()
    {
        Miss(600);
        var (from, held) = (absent.Pump!.Status.Last.Value + 300, 0L);
        group.Network.Rule = parcel =>
        {
            var isHeld = parcel.Message is AppendRequest append && append.Previous.Index.Value > from;
            held += isHeld ? BytesOf(parcel) : 0;
            return isHeld ? Fate.Hold : Fate.Deliver;
        };
        group.Network.CutOff.Clear();
        group.Tick(6);
        Assert.InRange(held, 8_000, 8_000 + SmallLog.BacklogPageBytes);

        PumpGroup.Stop(first);
        Assert.True(first.BacklogWindow.TakeAsync(absent.Address.Datacenter, 7_999, default).IsCompleted);
        Assert.True(first.BacklogWindow.TakeAsync(absent.Address.Datacenter, 1, default).IsCompleted);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(100)]
    public void A_purge_leaves_nothing_for_an_absent_member_which_then_gets_a_snapshot(int missed)
    {
        Miss(missed);
        group.Tick(12);
        var last = first.Pump!.Status.Last;
        foreach (var replica in new[] { first, second })
        {
            Assert.True(group.Settled(replica.Pump!.PurgeAsync(last)));
            Assert.Equal((last, 0), (replica.Pump.Node.CompactedTo.Index, BacklogOf(replica)));
        }

        Return();
        Assert.Equal(1, Snapshots);
    }

    [Fact]
    public void A_purge_keeps_later_entries()
    {
        group.Tick(12);
        var noted = first.Pump!.Status.Last;
        Miss(100);

        Assert.True(group.Settled(first.Pump.PurgeAsync(noted)));

        Return();
        Assert.Equal(0, Snapshots);
    }

    [Fact]
    public void Absent_members_yield_before_those_that_catch_up()
    {
        var (budget, woken) = (new BacklogBudget(100), 0);
        var (refill, small, large) = (budget.Join(() => woken++), budget.Join(() => woken++), budget.Join(() => woken++));
        small.Report(10, 0);
        large.Report(30, 0);
        refill.Report(70, 70);
        Assert.Equal((BacklogYield.None, BacklogYield.None, BacklogYield.Absent, 1), (refill.Asked, small.Asked, large.Asked, woken));
        Assert.Equal(0.7, budget.Fullness);

        large.Report(0, 0);
        refill.Report(101, 101);
        Assert.Equal((BacklogYield.Any, BacklogYield.Absent, BacklogYield.None), (refill.Asked, small.Asked, large.Asked));
    }

    [Fact]
    public void The_copy_of_a_follower_yields_before_the_log_that_a_leader_sends()
    {
        var budget = new BacklogBudget(100);
        var (leader, follower) = (budget.Join(static () => { }), budget.Join(static () => { }));
        leader.Leads = true;
        leader.Report(80, 80);
        follower.Report(30, 30);
        Assert.Equal((BacklogYield.None, BacklogYield.Any), (leader.Asked, follower.Asked));
    }

    private static long BacklogOf(Replica replica) => replica.Storage.Backlog!.SizeBytes;

    private static long BytesOf(Parcel parcel) => (parcel.Message as AppendRequest)?.Entries.Sum(static entry => entry.SizeBytes) ?? 0;

    private long BytesSent() => group.Network.Sent.Sum(BytesOf);

    private void AssertNoBacklog() => Assert.All(group.Replicas, static replica => Assert.Equal(0, BacklogOf(replica)));

    private void Write(int count)
    {
        for (var i = 0; i < count; i++)
        {
            Assert.IsType<Applied>(group.Put(group.Leader, session, ++sequence, $"k{i % 20}", new string('v', 200)));
        }
    }

    private void Miss(int writes)
    {
        group.Network.CutOff.Add(absent.Address.Datacenter);
        group.Tick(12);
        Write(writes);
        group.Network.Sent.Clear();
    }

    private void Restart(Replica replica)
    {
        PumpGroup.Crash(replica);
        group.Start(replica);
        group.Tick(12);
    }

    private void HandOver(Replica to)
    {
        group.Settled(group.Leader.Pump!.TransferLeadershipAsync(to.Id));
        group.Tick(12);
        Assert.Same(to, group.Leader);
    }

    private void Return()
    {
        group.Network.CutOff.Clear();
        group.Tick(300);
        Assert.All(group.Replicas, replica => Assert.Equal(group.Leader.Pump!.Status.Applied, replica.Pump!.Status.Applied));
        AssertNoBacklog();
    }
}
