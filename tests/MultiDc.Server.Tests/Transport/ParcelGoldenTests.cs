using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Transport;

/// <summary>What a parcel looks like on the wire, which silos of other versions read and write.</summary>
[Trait("Check", "true")]
public sealed class ParcelGoldenTests : IDisposable
{
    // Since release 0.6.0, a list of replicas has the gateways of the datacenter.
    private const string ReplicasHex =
        "20E8001521200005410D6B762F30406140116B762F3140612339E0E021000321E82040097F000001019EAD011DE001045307E0E0E0";

    // As versions wrote it that noted frames and their bytes in the serializer's table of references.
    private const string ParcelHex = "20E82020000921E820E8400D6F72646572730101E021E84007646331E04121010000000200030000000000000000000107411901070000000108010309041141210400000005000600000000000000000001010101E020E820E8C00F011DE021E8C015E041210100000002000300000000000000000001074119010700000001080103090411412104000000050006000000000000000000019B0109E020E820E8400B63617274730105E021E8C015E04121010000000200030000000000000000000109410141210400000005000600000000000000000001010101E020E820E8C03F0105E021E8C015E04121010000000200030000000000000000000109411901070000000108010309041141210400000005000600000000000000000001010101E0E0E0E0";

    // A frame also says whether its sender answers probes.
    private const string WithProbesHex =
        "20E82020000921E820E8400D6F72646572730101E021E84007646331E041210100000002000300000000000000000001074119010700000001080103"
        + "090411412104000000050006000000000000000000010101010103E020E820E8C00F011DE021E8C015E0412101000000020003000000000000000000"
        + "01074119010700000001080103090411412104000000050006000000000000000000019B01090101E020E820E8400B63617274730105E021E8C015E0"
        + "41210100000002000300000000000000000001094101412104000000050006000000000000000000010101010101E020E820E8C0430105E021E8C015"
        + "E041210100000002000300000000000000000001094119010700000001080103090411412104000000050006000000000000000000010101010101E0"
        + "E0E0E0";

    // It also says what members need of the backlog, and which keys are watched.
    private const string WithBacklogHex =
        "20E82020000921E820E8400D6F72646572730101E021E84007646331E041210100000002000300000000000000000001074119010700000001080103"
        + "090411412104000000050006000000000000000000010101010103010B010501070109010DE020E820E8C00F011DE021E8C015E04121010000000200"
        + "0300000000000000000001074119010700000001080103090411412104000000050006000000000000000000019B0109010101010101010101010101"
        + "E020E820E8400B63617274730105E021E8C015E041210100000002000300000000000000000001094101412104000000050006000000000000000000"
        + "01010101010101010101010101010101E020E820E8C0570105E021E8C015E04121010000000200030000000000000000000109411901070000000108"
        + "010309041141210400000005000600000000000000000001010101010101010101010101010101E0E0E0E0";

    // Since release 0.6.0, it says whether its silo is degraded, and whether its sender waits for a slow write.
    private const string WithFitnessHex =
        "20E82020000921E820E8400D6F72646572730101E021E84007646331E041210100000002000300000000000000000001074119010700000001080103"
        + "090411412104000000050006000000000000000000010101010103010B010501070109010D0903090103E020E820E8C00F011DE021E8C015E0412101"
        + "00000002000300000000000000000001074119010700000001080103090411412104000000050006000000000000000000019B010901010101010101"
        + "01010101010903010101E020E820E8400B63617274730105E021E8C015E0412101000000020003000000000000000000010941014121040000000500"
        + "06000000000000000000010101010101010101010101010101010903010101E020E820E8C05F0105E021E8C015E04121010000000200030000000000"
        + "0000000001094119010700000001080103090411412104000000050006000000000000000000010101010101010101010101010101010903010101E0"
        + "E0E0E0";

    private const string HealthHex =
        "20E8001D21E8800100000000000000810200000000000000810300000000000000810400000000000000E021000321E820E84007646332E081050000"
        + "0000000000E0E0010321E820E84007646331E0410D73696C6F2D3109030981060000000000000081080000000000000001030101E00103410373E0";

    private const string StampsHex =
        "2020000521E84021040000000500060000000000000000000113E020E840210700000008000900000000000000000001B204E0E0E0";

    private readonly ServiceProvider services = new ServiceCollection().AddSerializer().BuildServiceProvider();

    public void Dispose() => services.Dispose();

    [Fact]
    public void A_parcel_is_written_as_ever()
    {
        var frames = Parcel().Frames;
        var first = frames[0] with
        {
            AnswersProbes = true, NeededFrom = 5, UrgentOffset = 2, Unserved = 3, WatchedLengths = 4, WatchedHashes = 6,
            Fitness = Fitness.Degraded, IsWriting = true,
        };
        var parcel = new RaftParcel(frames.SetItem(0, first));
        Assert.Equal(WithFitnessHex, Convert.ToHexString(Serializer.SerializeToArray(parcel)));
    }

    [Fact]
    public void A_health_report_is_written_as_ever()
    {
        var report = new HealthReport(7, new(new(1), new(2), new(3), new(4)), [new(new("dc2"), new(5))])
        {
            IsSlow = true,
            Verdict = new(new("dc1"), "silo-1", SlowPart.Network, new(6), new(8)) { IsRecovering = true },
            KeepsLeaders = true,
            Silo = "s",
        };
        Assert.Equal(HealthHex, Convert.ToHexString(services.GetRequiredService<Serializer<HealthReport>>().SerializeToArray(report)));
    }

    [Fact]
    public void The_stamps_of_a_probe_are_written_as_ever()
    {
        ImmutableArray<ReplicaStamp> stamps = [new(new(4, 5, 6, new byte[8]), 9), new(new(7, 8, 9, new byte[8]), 300)];
        var serializer = services.GetRequiredService<Serializer<ImmutableArray<ReplicaStamp>>>();
        Assert.Equal(StampsHex, Convert.ToHexString(serializer.SerializeToArray(stamps)));
    }

    [Theory]
    [InlineData(ParcelHex)]
    [InlineData(WithProbesHex)]
    public void What_was_written_is_read(string hex)
    {
        var read = Serializer.Deserialize(Convert.FromHexString(hex))!;
        Assert.Equal(hex == WithProbesHex, read.Frames[0].AnswersProbes);
        var expected = Parcel();
        Assert.Equal(expected.Frames.Length, read.Frames.Length);
        foreach (var (frame, original) in read.Frames.Zip(expected.Frames))
        {
            Assert.Equal(original with { Messages = default }, frame with { Messages = default, AnswersProbes = false });
            Assert.True(original.Messages.Span.SequenceEqual(frame.Messages.Span));
        }
    }

    [Fact]
    public void A_list_of_replicas_is_written_as_ever()
    {
        var list = new SiloReplicas(5, ["kv/0@a", "kv/1@a#9"]) { Gateways = [new(SiloAddress.New(IPAddress.Loopback, 11_111, 7), 30_000)] };
        Assert.Equal(ReplicasHex, Convert.ToHexString(services.GetRequiredService<Serializer<SiloReplicas>>().SerializeToArray(list)));
    }

    private Serializer<RaftParcel> Serializer => services.GetRequiredService<Serializer<RaftParcel>>();

    // Names that several frames share are written once, and referred to by how many came before; the bytes of two frames are their own though they are equal.
    private static RaftParcel Parcel()
    {
        var (store, opening) = (new Guid(1, 2, 3, new byte[8]), new Guid(4, 5, 6, new byte[8]));
        ShardId first = new("orders", 0), second = new("orders", 7), third = new("carts", 1);
        DatacenterId from = new("dc1");
        var heartbeat = FrameMessages.Encode([new HeartbeatRequest(new(1), new(3), new(9), new(4), 17)]);
        return new(
        [
            new(first, from, store, 3, opening, heartbeat),
            new(second, from, store, 3, opening, heartbeat.ToArray()) { Member = 77, ToOrdinal = 2 },
            new(third, from, store, 4, opening, ReadOnlyMemory<byte>.Empty),
            new(third, from, store, 4, opening, heartbeat),
        ]);
    }
}
