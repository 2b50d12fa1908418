using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Keys with a time to live end by the shard's clock: never early, and not much later whoever leads or restarts.</summary>
public sealed class ShardClockTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMinutes(7);
    private SessionId session;
    private ulong sequence;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_key_of_30_days_ends_in_time_although_the_leader_changes_daily(bool allRestart)
    {
        using var group = Begin(new());
        var (life, now, days) = (TimeSpan.FromDays(30), TimeSpan.Zero, 0);
        group.Settled(Put(group.Leader, "k", life));
        for (; group.ReadNow(group.Leader, "k") is not null; now += Step)
        {
            // A deadline is rounded up by 70 minutes, and a restart of all replicas loses up to 10 minutes and a step.
            Assert.True(now <= life + TimeSpan.FromMinutes(70 + (allRestart ? days * 17 : 0)) + Step, $"it lives at {now}");
            if (now.Days > days)
            {
                days++;
                if (allRestart)
                {
                    Restart(group, [.. group.Replicas]);
                }
                else
                {
                    HandOver(group, group.Followers[days % 2]);
                }
            }

            Pass(group, Step);
        }

        Assert.True(now >= life, $"it ended at {now}");
    }

    [Fact]
    public void A_leader_whose_clock_was_ahead_follows_the_lower_readings_of_the_leader_before_it()
    {
        using var group = Begin(new());
        var (ahead, behind) = (group.Leader, group.Followers[0]);

        // Nothing has a deadline, so no reading is logged, and a restart loses the hour.
        Pass(group, TimeSpan.FromHours(1));
        Restart(group, behind);
        HandOver(group, behind);

        // The next leader gets the put, but does not learn that it is committed.
        group.Network.Rule = parcel => parcel.Message switch
        {
            AppendAccepted => Fate.Hold,
            PreVoteRequest when parcel.From != ahead.Address.Datacenter => Fate.Drop,
            _ => Fate.Deliver,
        };
        _ = Put(behind, "k", TimeSpan.FromMinutes(10));
        group.Tick(4);
        PumpGroup.Crash(behind);
        for (var i = 0; i < 1000 && ahead.Pump!.Status.Role != RaftRole.Leader; i++)
        {
            group.Tick(1);
        }

        var early = group.Settled(Put(ahead, "other", TimeSpan.FromMinutes(10)));
        Assert.Equal(RejectionReason.NotReady, Assert.IsType<Rejected>(early.Result).Reason);
        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        group.ElectLeader();
        Assert.IsType<Applied>(group.Settled(Put(group.Leader, "other", TimeSpan.FromMinutes(10))).Result);
        Pass(group, TimeSpan.FromMinutes(10));
        Assert.NotNull(group.ReadNow(group.Leader, "k"));
        Pass(group, TimeSpan.FromSeconds(7));
        Assert.Null(group.ReadNow(group.Leader, "k"));
    }

    [Fact]
    public void The_clock_of_a_busy_leader_loses_no_time_while_its_entries_are_committed()
    {
        using var group = Begin(new());
        group.Settled(Put(group.Leader, "k", TimeSpan.FromSeconds(10)));
        for (var second = 0; second < 11; second++)
        {
            group.Network.Rule = static _ => Fate.Hold;
            _ = Put(group.Leader, "other", TimeSpan.FromHours(1));
            group.Run();
            Pass(group, TimeSpan.FromSeconds(1));
            group.Network.Rule = static _ => Fate.Deliver;
            group.Network.Release();
            group.Run();
        }

        Assert.Null(group.ReadNow(group.Leader, "k"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_silent_group_wakes_to_end_a_key_also_when_its_leader_died_in_silence(bool leaderDies)
    {
        using var group = Begin(new(nodeOptions: PumpGroup.PlainNode with { QuiesceAfterTicks = 20 }));
        group.Settled(Put(group.Leader, "k", TimeSpan.FromSeconds(3)));
        AssertFallsSilent();
        if (leaderDies)
        {
            PumpGroup.Crash(group.Leader);
        }

        Pass(group, TimeSpan.FromSeconds(4));
        group.Tick(100);
        var state = group.Replicas.First(static replica => replica.Pump is not null).Storage.State;
        Assert.Null(PumpGroup.Take(KeyValueReader.GetAsync(state, Writes.Bytes("k"))));
        if (!leaderDies)
        {
            AssertFallsSilent();
            var sent = group.Network.Sent.Count;
            Pass(group, TimeSpan.FromDays(1));
            Assert.Equal(sent, group.Network.Sent.Count);
        }

        void AssertFallsSilent()
        {
            group.Tick(100);
            var sent = group.Network.Sent.Count;
            group.Tick(20);
            Assert.Equal(sent, group.Network.Sent.Count);
        }
    }

    private static void Pass(PumpGroup group, TimeSpan time)
    {
        foreach (var replica in group.Replicas)
        {
            replica.Time.Advance(time);
        }

        group.Tick(2);
    }

    private static void Restart(PumpGroup group, params Replica[] replicas)
    {
        Array.ForEach(replicas, static replica => PumpGroup.Crash(replica));
        Array.ForEach(replicas, group.Start);
        group.ElectLeader();
        group.Tick(2);
    }

    private static void HandOver(PumpGroup group, Replica to)
    {
        for (var i = 0; group.Leader != to; i++)
        {
            Assert.True(i < 50, $"{to} does not lead");
            group.Leader?.Pump!.TransferLeadershipAsync(to.Id);
            group.Tick(4);
        }
    }

    private PumpGroup Begin(PumpGroup group)
    {
        session = group.OpenSession(group.ElectLeader());
        return group;
    }

    private Task<ApplyResult> Put(Replica at, string key, TimeSpan life) => PumpGroup.Propose(
        at,
        new WriteCommand(session, new(++sequence), new PutOperation(Writes.Bytes(key), default) { Lease = KeyExpiry.OfLength(life) })
        {
            ClockMilliseconds = 0,
        });
}
