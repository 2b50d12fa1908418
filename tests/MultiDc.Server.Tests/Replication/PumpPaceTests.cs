using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Serving;
using MultiDc.Testing.Time;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Clients' writes at a leader whose follower is behind. The clock moves only if a test says so.</summary>
public sealed class PumpPaceTests
{
    private static readonly ReplicaPumpOptions SmallLog =
        new() { CompactAfterBytes = 3_000, KeepEntries = 4, SnapshotChunkBytes = 500, PacesWriters = true };

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);
    private static readonly PutOperation Put = new("w"u8.ToArray(), new byte[1_000]);

    [Theory]
    [InlineData(0, null)]
    [InlineData(124_000, null)]
    [InlineData(1L << 30, 50_000_000L)]
    public void The_first_refill_ends_though_clients_offer_several_times_the_budget(long backlogBytes, long? spareDiskBytes)
    {
        DrivenTime.Begin();
        using var slowed = new CountedMeter("multidc.replica.catch_up.slowed");
        using var readings = new MeterReadings(slowed.Factory);
        long? spare = spareDiskBytes is null ? null : 0;
        using var group = new PumpGroup(
            options: SmallLog, metrics: new(slowed.Factory), maxRefillLogBytes: 100_000, refillBytesPerSecond: 1_500,
            backlogs: _ => new(backlogBytes, () => spare));
        var (leader, lagging, session) = LetOneLagBehind(group);
        spare = spareDiskBytes;
        using var activation = LeaderChangeTests.Activate(group, leader);
        using var metrics = new SiloMetrics(null, null!);
        var requests = new ClientRequests(
            leader.Address, activation, new(Options.Create(new MultiDcOptions())), leader.Time, metrics, null!);
        var (sequence, urgent) = (181UL, group.OpenSession(leader));
        for (var step = 1; step <= 600; step++)
        {
            leader.Time.Advance(TimeSpan.FromMilliseconds(100));
            group.Tick(1);
            var result = group.Settled(requests.WriteAsync(new(session, new(sequence), Put, Limit)));
            Assert.True(result is Applied or Rejected { Reason: RejectionReason.Overloaded, MustWait: true, RetryAfter: not null });
            sequence += result is Applied ? 1UL : 0;
            if (step == 200)
            {
                var report = Assert.Single(leader.Pump!.CatchUps!);
                Assert.Equal((lagging.Address.ToString(), true), (report.Replica, report.NeedsSnapshot));
                Assert.InRange(report.BytesLeft!.Value, 60_000, 150_000);
                Assert.InRange(report.WriteBytesPerSecond!.Value, 500, 5_000);
                readings.Observe();
                Assert.Equal(report.BytesLeft.Value, readings.SumOf("multidc.replica.catch_up.left"));
                Assert.Equal(report.SecondsLeft!.Value, readings.SumOf("multidc.replica.catch_up.time_left"));
                var shared = group.Settled(requests.WriteManyAsync(new(
                [
                    new(urgent, new(1), Put, Limit) { HasPriority = true },
                    new(urgent, new(2), Put, Limit) { HasPriority = true },
                    new(urgent, new(3), Put, Limit),
                ])));
                Assert.True(shared.Results is [Applied, Applied, Rejected { MustWait: true }]);
            }
        }

        group.Tick(10);
        Assert.Equal(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);
        Assert.Single(group.Network.Sent, static p => p.Chunk is { Number: 0 });
        Assert.InRange(slowed.Sum, 100, 450);
        Assert.Equal((false, 0), (leader.Pump.Admission.IsLimited, group.Metrics.CatchUps.LimitedShards));
        Assert.Null(leader.Pump.CatchUps);
    }

    [Fact]
    public void Writers_rest_from_a_follower_that_needs_one_snapshot_after_another()
    {
        DrivenTime.Begin();
        using var group = new PumpGroup(options: SmallLog, maxRefillLogBytes: 100_000, refillBytesPerSecond: 1_500);
        var (leader, _, session) = LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is { Number: >= 5 } ? Fate.Drop : Fate.Deliver;
        var (sequence, slowedSnapshots) = (181UL, new HashSet<int>());
        for (var step = 0; step < 1_000 && CountSnapshots() < 4; step++)
        {
            leader.Time.Advance(TimeSpan.FromMilliseconds(500));
            group.Tick(1);
            var large = new PutOperation(Put.Key, new byte[50_000]);
            if (leader.Pump!.Admission.Admit(new(session, new(sequence++), large, Limit), hasPriority: false) is not null)
            {
                slowedSnapshots.Add(CountSnapshots());
            }
        }

        Assert.Equal(4, CountSnapshots());
        Assert.Equal([1, 2], slowedSnapshots.Order());

        int CountSnapshots() => Math.Max(1, group.Network.Sent.Count(static p => p.Chunk is { Number: 4 }));
    }

    [Fact]
    public void A_follower_that_takes_no_entries_is_reported_and_limits_nobody_for_long()
    {
        DrivenTime.Begin();
        using var group = new PumpGroup(options: new() { PacesWriters = true });
        var leader = group.ElectLeader();
        var (session, hung) = (group.OpenSession(leader), group.Followers[0].Address.Datacenter);
        group.Network.Rule = p => p.To == hung && p.Message is Raft.AppendRequest ? Fate.Drop : Fate.Deliver;
        group.Put(leader, session, 1, "k", new string('v', 100_000));
        Pass(group, leader, seconds: 3);
        Assert.True(leader.Pump!.Admission.IsLimited);
        Pass(group, leader, seconds: 10);
        Assert.False(leader.Pump.Admission.IsLimited);
        Assert.True(leader.Pump.CatchUps is [{ NeedsSnapshot: false, BytesLeft: > 100_000 and < 101_000, SecondsLeft: null }]);
        PumpGroup.Stop(leader);
        Assert.Empty(group.Metrics.CatchUps.All);
    }

    [Fact]
    public void Priority_lets_only_small_writes_pass_the_limit()
    {
        DrivenTime.Begin();
        using var group = new PumpGroup(options: SmallLog, maxRefillLogBytes: 100_000, refillBytesPerSecond: 1_500);
        var (leader, _, session) = LetOneLagBehind(group);
        Pass(group, leader, seconds: 5);

        var (sequence, large) = (181UL, new PutOperation(Put.Key, new byte[100_000]));
        Assert.Contains(Enumerable.Range(0, 100).Select(_ => Admit(large)), static refusal => refusal is { MustWait: true });
        Assert.Null(Admit(Put));

        Rejected? Admit(PutOperation put) => leader.Pump!.Admission.Admit(new(session, new(sequence++), put, Limit), hasPriority: true);
    }

    [Fact]
    public void A_status_is_written_as_ever_and_read()
    {
        const string FieldsOf050 = "20E840037241037341037441036441034C0103C101010501070109010B010121000321E840036601030119011DC101E0E0C101";
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        var status = new ReplicaStatus("r", "s", "t", "d", "L", 1, null, 2, 3, 4, 5) { CatchUps = [new("f", true, 6, 7, null)] };
        var bytes = serializer.SerializeToArray(status);
        Assert.Equal(status.CatchUps, serializer.Deserialize<ReplicaStatus>(bytes)!.CatchUps);
        Assert.Equal(FieldsOf050 + "0101C1010101E0", Convert.ToHexString(bytes));
        Assert.Equal(status.CatchUps, serializer.Deserialize<ReplicaStatus>(Convert.FromHexString(FieldsOf050 + "E0"))!.CatchUps);
    }

    [Fact]
    public void The_answer_to_a_chunk_is_written_as_ever_and_read() =>
        RequireBytes(new SnapshotChunkReply(false, 1) { Awaited = 2, ArrivedBytes = 3 }, "20E8000101050105010DE0");

    [Fact]
    public void The_usage_of_a_silo_is_written_as_ever_and_read()
    {
        const string FieldsOf040 = "20E84003734121000000000000000000000000000000008101000000000000000109010D0111C101C101C101C1010113C101";
        var usage = new SiloUsage("s", Guid.Empty, TimeSpan.FromTicks(1), 2, 3, 4) { DiskSpareBytes = -5 };
        RequireBytes(usage, FieldsOf040 + "C101E0");

        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        Assert.Equal(usage, services.GetRequiredService<Serializer>().Deserialize<SiloUsage>(Convert.FromHexString(FieldsOf040 + "E0")));
    }

    private static void RequireBytes<T>(T value, string hex)
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        Assert.Equal(hex, Convert.ToHexString(serializer.SerializeToArray(value)));
        Assert.Equal(value, serializer.Deserialize<T>(Convert.FromHexString(hex)));
    }

    private static void Pass(PumpGroup group, Replica leader, int seconds) =>
        leader.Time.Pass(TimeSpan.FromSeconds(seconds), TimeSpan.FromSeconds(1), () => group.Tick(2));

    private static (Replica Leader, Replica Lagging, SessionId Session) LetOneLagBehind(PumpGroup group)
    {
        var leader = group.ElectLeader();
        var (session, lagging) = (group.OpenSession(leader), group.Followers[0]);
        group.Network.CutOff.Add(lagging.Address.Datacenter);
        group.Tick(12, group.Replicas.Where(r => r != lagging));
        for (var i = 1UL; i <= 180; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, i, $"k{i % 60}", new string('v', 1_000)));
        }

        group.Network.CutOff.Clear();
        return (leader, lagging, session);
    }
}
