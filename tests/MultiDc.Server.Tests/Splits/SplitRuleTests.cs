using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Splits;
using MultiDc.Server.StateMachine;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Splits;

/// <summary>The formats and the pure rules of splits. MULTIDC_REWRITE=1 writes the golden file again.</summary>
public sealed class SplitRuleTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly KeyspaceDescriptor Orders = new("orders", 4, [East]) { SplitAtBytes = 100 };
    private static readonly SplitState State = new(ShardPhase.Sealed, 2, 3, 4, new(5, "row"u8.ToArray()), 6);

    private static readonly SplitCommand Import = new(SplitStep.Import, 2, 3, 4)
    {
        From = State.Position, To = new(6, default), Rows = [new("a"u8.ToArray(), "1"u8.ToArray()), new("b"u8.ToArray(), null)],
    };

    [Fact]
    [Trait("Check", "true")]
    public void Rings_commands_rows_and_messages_are_written_as_ever_and_read()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var names = KeyspaceDescriptor.OfRanges("names", ["m"u8.ToArray()], [East]);
        var begun = new RingSnapshot(new(7), [], [names, Orders])
            .WithSplitBegun(names, names.WithShards(new() { SplitPoints = ["d"u8.ToArray()] }) with { FirstIndex = 900 });
        RingSnapshot[] rings = [begun, begun.WithSwitched(begun.Keyspaces[0])];
        object[] messages =
        [
            new SplitRequest("step"u8.ToArray(), Import.From, 9), new SplitReply(State, 1, 2, 3) { To = Import.To, Rows = Import.Rows },
            new SplitOrder { ShardCount = 8, FromOne = true }, rings[0].Keyspaces[0].Split!,
            new SplitReport(null) { ShardCount = 8, Bytes = 2, CopiedBytes = 1, Obstacle = "x" },
        ];
        ReadOnlyMemory<byte>[] stored =
        [
            KeyValueCommandCodec.Encode(Import), KeyValueCommandCodec.Encode(new SplitCommand(SplitStep.Seal, 2) { ClockMilliseconds = 9 }),
            StateRows.SplitKey, StateRows.Encode(State), StateRows.SplitMarkKey(3, "row"u8),
            services.GetRequiredService<Serializer>().SerializeToArray(messages),
        ];
        string[] lines =
        [
            .. rings.Select(static ring => Encoding.UTF8.GetString(RingSnapshotJson.Serialize(ring))),
            .. stored.Select(static bytes => Convert.ToHexString(bytes.Span)),
        ];
        var file = Testing.Tools.Repository.PathOf("tests", "MultiDc.Server.Tests", "Splits", "split-1.txt");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllLines(file, lines);
        }

        Assert.Equal(File.ReadAllLines(file), lines);

        Assert.All(lines[..2].Select(Encoding.UTF8.GetBytes), static json =>
            Assert.Equal(json, RingSnapshotJson.Serialize(RingSnapshotJson.Deserialize(json)!)));
        Assert.Equal(stored[3].ToArray(), StateRows.Encode(StateRows.DecodeSplit(stored[3])).ToArray());
    }

    [Fact]
    public void A_damaged_step_is_refused_or_is_written_again_as_it_was_read()
    {
        var (random, read) = (new Random(62), 0);
        for (var round = 0; round < 5000; round++)
        {
            var bytes = KeyValueCommandCodec.Encode(Import).ToArray()[..^(round % 4 == 0 ? random.Next(40) : 0)];
            bytes[random.Next(2, bytes.Length)] = (byte)random.Next(256);
            var refusal = Record.Exception(
                () => Assert.Equal(bytes, KeyValueCommandCodec.Encode(KeyValueCommandCodec.Decode(bytes)).ToArray()));
            Assert.True(refusal is null or FormatException, $"{Convert.ToHexString(bytes)}: {refusal}");
            read += refusal is null ? 1 : 0;
        }

        Assert.InRange(read, 1000, 4000);
    }

    [Fact]
    public void A_child_with_a_clock_opens_and_restarts_with_one_view_at_a_time()
    {
        var (child, deadline) = (new StateMachine.Machine(), StateRows.BoundKey(KeyExpiry.OfDeadline(77), "key"u8));
        child.Apply(
            new SplitCommand(SplitStep.Import, 2)
            {
                To = new(1, default), Rows = [new(deadline, StateRows.Bound), new(StateRows.ClockKey, StateRows.EncodeClock(9))],
            },
            new SplitCommand(SplitStep.Open, 2));
        Assert.Equal(77UL, child.FirstDeadline);
        child.Reload();
        child.Apply(OpenSessionCommand.Instance);
        Assert.Equal(77UL, child.FirstDeadline);
    }

    [Fact]
    public void Each_key_stays_within_its_parent()
    {
        var random = new Random(62);
        for (var round = 0; round < 20_000; round++)
        {
            var (parents, key) = (Orders with { ShardCount = random.Next(1, 40) }, BitConverter.GetBytes(random.Next()));
            var children = parents.WithShards(new() { ShardCount = parents.ShardCount * random.Next(2, 20) });
            Assert.Equal(parents.ShardOf(key).Number, children.ParentOf(children.ShardOf(key).Number, parents));
        }
    }

    [Fact]
    public void Only_a_median_that_stays_large_causes_a_split()
    {
        var trend = new SizeTrend(TimeSpan.FromSeconds(2));
        long?[] large = [101, 101, 101, 0], huge = [9999, 9999, 100, null];
        Assert.Equal(
            [0, 0, 0, 0, 0, 0, 0, 0, 1],
            new[] { huge, huge, huge, large, large, huge, large, large, large }
                .Select((sizes, second) => trend.Next([(Orders, sizes)], TimeSpan.FromSeconds(second)).Length).ToArray());
    }

    [Fact]
    public void A_full_disk_is_an_obstacle()
    {
        var silo = new SiloUsage("east/a", Guid.Empty, default, 0, null, 0) { DiskSpareBytes = 500 };
        Assert.Equal(RejectionReason.StoreFull, SplitAdmission.FindObstacle(Orders, 501, East, [silo])?.Reason);
        Assert.Null(SplitAdmission.FindObstacle(Orders, 1000, East, [silo, silo]));
    }
}
