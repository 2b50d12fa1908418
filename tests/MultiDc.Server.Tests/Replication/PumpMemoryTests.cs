using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Replicas that share the memory of a silo. No log here reaches the limit of a single replica.</summary>
public sealed class PumpMemoryTests
{
    private const long Budget = 120_000;
    private static readonly string Value = new('x', 1000);

    [Fact]
    public void The_logs_of_many_shards_stay_within_one_budget_and_no_write_is_refused()
    {
        var budget = new LogBudget(Budget);
        var shards = Enumerable.Range(0, 8).Select(_ => new PumpGroup(size: 1, logBudgets: _ => budget)).ToList();
        var sessions = shards.ConvertAll(static shard => shard.OpenSession(shard.ElectLeader()));
        for (var sequence = 1UL; sequence <= 100; sequence++)
        {
            foreach (var (shard, session) in shards.Zip(sessions))
            {
                Assert.IsType<Applied>(shard.Put(shard.Leader, session, sequence, "k", Value));
                shards.ForEach(static other => other.Run());
                Assert.InRange(shards.Sum(static other => other.Leader.Pump!.Node.RetainedBytes), 1, Budget / 3);
            }
        }

        shards.ForEach(static shard => shard.Dispose());
        Assert.Equal(0, budget.UsedBytes);
    }

    [Fact]
    public void A_silent_shard_gives_its_memory_to_a_busy_one()
    {
        var budget = new LogBudget(Budget);
        using var silent = new PumpGroup(size: 1, logBudgets: _ => budget);
        using var busy = new PumpGroup(size: 1, logBudgets: _ => budget);
        Write(silent, 30);
        Assert.Equal(LogIndex.Zero, silent.Leader.Pump!.Node.CompactedTo.Index);

        Write(busy, 10);
        silent.Run();
        Assert.InRange(silent.Leader.Pump.Node.RetainedBytes, 1, Budget / 12);
        Assert.Equal(LogIndex.Zero, busy.Leader.Pump!.Node.CompactedTo.Index);
    }

    [Fact]
    public void A_group_that_falls_silent_frees_its_logs_and_stays_silent()
    {
        using var group = new PumpGroup(
            options: new() { CompactSilentAfterBytes = 10_000 }, nodeOptions: PumpGroup.PlainNode with { QuiesceAfterTicks = 20 });
        Write(group, 30);
        Assert.All(group.Replicas, static replica => Assert.Equal(LogIndex.Zero, replica.Pump!.Node.CompactedTo.Index));

        group.Tick(40);
        Assert.All(group.Replicas, static replica => Assert.InRange(replica.Pump!.Node.RetainedBytes, 0, 2500));
        Assert.All(group.Replicas, static replica => Assert.True(replica.Pump!.IsQuiesced));
        Write(group, 1);
        Assert.DoesNotContain(group.Network.Sent, static parcel => parcel.Chunk is not null);
    }

    [Theory]
    [InlineData(1_000_000, false)]
    [InlineData(0, true)]
    public void A_follower_that_lags_needs_a_snapshot_only_if_the_budget_for_refills_is_spent_too(long refillBytes, bool needsSnapshot)
    {
        using var group = new PumpGroup(logBudgets: static _ => new(Budget), maxRefillLogBytes: refillBytes);
        var leader = group.ElectLeader();
        var behind = group.Followers[0];
        group.Network.Rule = parcel => parcel.Message is AppendRequest && parcel.To == behind.Address.Datacenter ? Fate.Drop : Fate.Deliver;
        Write(group, 200);

        group.Network.Rule = static _ => Fate.Deliver;
        group.Tick(40);
        Assert.Equal(leader.Pump!.Status.Applied, behind.Pump!.Status.Applied);
        Assert.Equal(needsSnapshot, group.Network.Sent.Any(static parcel => parcel.Chunk is not null));
        Assert.InRange(leader.Pump.Node.RetainedBytes, 0, Budget / 3);
    }

    [Fact]
    public void Writes_that_cannot_be_committed_are_refused_at_the_budget_while_a_quiet_shard_goes_on()
    {
        var budget = new LogBudget(Budget);
        using var stuck = new PumpGroup(logBudgets: _ => budget);
        using var quiet = new PumpGroup(size: 1, logBudgets: _ => budget);
        var leader = stuck.ElectLeader();
        var session = stuck.OpenSession(leader);
        stuck.Network.Rule = static parcel => parcel.Message is AppendRequest ? Fate.Drop : Fate.Deliver;
        var writes = Enumerable.Range(1, 200).Select(i => PumpGroup.Propose(leader, Writes.Put(session, (ulong)i, "k", Value))).ToArray();
        stuck.Run();

        var refusal = Assert.IsType<Rejected>(PumpGroup.Done(writes[^1]).Result);
        Assert.Equal(RejectionReason.Overloaded, refusal.Reason);
        Assert.NotNull(refusal.RetryAfter);
        Assert.InRange(budget.UsedBytes, Budget / 6, Budget / 4);
        var atFollower = PumpGroup.Propose(stuck.Followers[0], Writes.Put(session, 201, "k", new string('x', 80_000)));
        Assert.Equal(RejectionReason.NotLeader, Assert.IsType<Rejected>(PumpGroup.Done(atFollower).Result).Reason);
        Write(quiet, 3);
        Assert.IsType<Applied>(quiet.Put(quiet.Leader, quiet.OpenSession(quiet.Leader), 1, "large", new string('x', (int)Budget / 10)));
    }

    [Fact]
    public void A_follower_drops_entries_while_its_silo_is_full_and_gets_them_later()
    {
        Dictionary<Replica, LogBudget> budgets = [];
        using var group = new PumpGroup(logBudgets: replica => budgets[replica] = new(Budget));
        var leader = group.ElectLeader();
        var full = group.Followers[0];
        var before = full.Pump!.Status.Last;
        using (var other = budgets[full].Join(static () => { }))
        {
            other.Report(2 * Budget, 0);
            Write(group, 3);
            Assert.Equal(before, full.Pump.Status.Last);
        }

        group.Tick(40);
        Assert.Equal(leader.Pump!.Status.Applied, full.Pump.Status.Applied);
    }

    [Fact]
    public void A_lack_of_memory_is_not_taken_for_a_contradiction_in_the_data()
    {
        using var group = new PumpGroup(size: 1);
        var replica = group.ElectLeader();
        _ = replica.Pump!.ReadOwnStateAsync<int>(static _ => throw new InsufficientMemoryException(), static _ => 0);
        Assert.Equal(PumpStopReason.OutOfMemory, PumpGroup.StopOf(replica).Reason);
    }

    private static void Write(PumpGroup group, ulong count)
    {
        var leader = group.Leader ?? group.ElectLeader();
        var session = group.OpenSession(leader);
        for (var sequence = 1UL; sequence <= count; sequence++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, sequence, "k", Value));
        }
    }
}
