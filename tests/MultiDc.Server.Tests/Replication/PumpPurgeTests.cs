using MultiDc.Server.Basics;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Old entries and abandoned snapshots are removed.</summary>
public sealed class PumpPurgeTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_silent_group_forgets_its_log_and_history_without_a_message(int witnesses)
    {
        using var group = new PumpGroup(nodeOptions: PumpGroup.PlainNode with { QuiesceAfterTicks = 20 }, witnesses: witnesses);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Assert.IsType<Applied>(group.Put(leader, session, 1, "k", "secret"));
        group.Tick(60);
        var last = leader.Pump!.Status.Last;
        group.Network.Sent.Clear();

        foreach (var pump in group.Replicas.Select(static replica => replica.Pump!))
        {
            Assert.False(group.Settled(pump.PurgeAsync(new(last.Value + 1))));
            Assert.True(group.Settled(pump.PurgeAsync(last)));
            Assert.Equal((last, 0, true), (pump.Node.CompactedTo.Index, pump.History.Bytes, pump.IsQuiesced));
        }

        Assert.Empty(group.Network.Sent);
        Assert.Equal(last.Value, leader.Pump.History.CompactedTo.Value);
        Assert.IsType<Applied>(group.Put(leader, session, 2, "k", "next"));
    }

    [Fact]
    public void A_snapshot_that_is_being_sent_postpones_a_purge_and_one_that_has_stopped_arriving_is_dropped()
    {
        using var group = new PumpGroup(options: new() { SnapshotChunkBytes = 500 });
        var leader = group.ElectLeader();
        var (lagging, session) = (group.Followers[0], group.OpenSession(leader));
        group.Network.CutOff.Add(lagging.Address.Datacenter);
        group.Tick(12);
        for (var i = 1UL; i <= 20; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, i, $"k{i}", new string('v', 200)));
        }

        Assert.True(group.Settled(leader.Pump!.PurgeAsync(leader.Pump.Status.Last)));
        group.Network.Rule = static parcel => parcel.Chunk is { Number: > 0 } ? Fate.Hold : Fate.Deliver;
        group.Network.CutOff.Clear();
        group.Tick(12);
        Assert.IsType<Applied>(group.Put(leader, session, 21, "later", "v"));
        Assert.False(group.Settled(leader.Pump.PurgeAsync(leader.Pump.Status.Last)));

        lagging.Pump!.DropAbandonedSnapshot();
        group.Run();
        Assert.NotNull(lagging.Pump.Arrived);

        lagging.Time.Advance(TimeSpan.FromHours(1));
        lagging.Pump.DropAbandonedSnapshot();
        group.Run();
        Assert.Null(lagging.Pump.Arrived);
        Assert.False(lagging.Pump.Completion.IsCompleted);
    }

    [Fact]
    [Trait("Check", "true")]
    public void A_mark_keeps_its_format()
    {
        const string golden = "01020000000000000003000000000000000400000000000000";
        var mark = new PurgeMark(new(2), new(3), DateTimeOffset.FromUnixTimeMilliseconds(4));

        Assert.Equal(golden, Convert.ToHexString(mark.Encode()));
        Assert.Equal(mark, PurgeMark.Decode(Convert.FromHexString(golden)));
    }
}
