using System.Net;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Tests.Transport;

/// <summary>The calls that a parcel causes in a datacenter with 30 silos. Shard n runs on silo n % 30, and this is silo 0.</summary>
public sealed class FrameDeliveryTests : IFrameCalls, IDisposable
{
    private const int Silos = 30;

    private static readonly DatacenterId West = new("west");

    private readonly SiloPlace?[] silos = [.. Enumerable.Range(0, Silos).Select(static number => number == 0 ? null : Silo(number))];
    private readonly List<ReplicaFrame> singles = [];
    private readonly List<(SiloAddress Silo, RaftParcel Parcel)> parcels = [];
    private readonly ReplicaMetrics metrics = new(null);
    private readonly LocalReplicas locals = new();
    private readonly Replica own = new();
    private readonly FrameDelivery delivery;

    public FrameDeliveryTests()
    {
        locals.Add(new(new("kv", 0), West), own);
        locals.Add(new(new("kv", Silos), West), own);
        delivery = new(West, locals, replica => silos[replica.Shard.Number % Silos], this, metrics);
    }

    public void Dispose() => metrics.Dispose();

    [Fact]
    public void Each_other_silo_gets_one_parcel_with_its_frames_in_order()
    {
        using var frames = new MeterReadings(metrics.FramesForwarded);
        using var calls = new MeterReadings(metrics.ForwardingCalls);
        var parcel = ParcelFor(Enumerable.Range(0, 300).Select(static number => number % (2 * Silos)));

        delivery.Deliver(parcel, West, default);

        Assert.Empty(singles);
        Assert.Equal(silos.Skip(1).Select(static silo => silo!.Address), parcels.Select(static sent => sent.Silo));
        Assert.All(parcels, (sent, i) =>
            Assert.Equal(parcel.Frames.Where(frame => frame.Shard.Number % Silos == i + 1), sent.Parcel.Frames));
        Assert.Equal(parcel.Frames.Where(static frame => frame.Shard.Number % Silos == 0), own.Taken);
        Assert.Equal(290, frames.Sum);
        Assert.Equal(29, calls.Sum);
    }

    [Fact]
    public void A_lone_frame_takes_the_same_way_as_the_others()
    {
        delivery.Deliver(ParcelFor([1]), West, default);
        Assert.Single(parcels);
        Assert.Empty(singles);
    }

    [Fact]
    public void Replicas_without_a_route_get_single_frames()
    {
        silos[1] = null;
        silos[2] = null;
        delivery.Deliver(ParcelFor([1, 2, 3, 1, 2, 3]), West, default);
        Assert.Equal([1, 2, 1, 2], singles.Select(static frame => frame.Shard.Number));
        Assert.Equal(Silo(3).Address, Assert.Single(parcels).Silo);
    }

    [Fact]
    public void Frames_that_were_forwarded_to_the_wrong_silo_go_to_their_grains()
    {
        delivery.DeliverForwarded(ParcelFor([0, 1, 1]), default);
        Assert.Single(own.Taken);
        Assert.Equal(2, singles.Count);
        Assert.Empty(parcels);
    }

    [Fact]
    public void A_frame_that_a_local_replica_does_not_take_goes_to_its_grain_whatever_the_route_says()
    {
        silos[0] = Silo(1);
        own.Refuses = true;
        delivery.Deliver(ParcelFor([0]), West, default);
        Assert.Single(singles);
        Assert.Empty(parcels);
    }

    [Fact]
    public void Frames_for_another_datacenter_of_a_stretched_cluster_go_to_their_grains()
    {
        delivery.Deliver(ParcelFor([0, 1]), new("north"), default);
        Assert.Equal(2, singles.Count);
        Assert.Empty(parcels);
    }

    [Fact]
    public void The_service_keeps_the_name_that_Orleans_hashes() =>
        Assert.Equal("MultiDc.Server.Replicas.Transport.IFrameService", typeof(IFrameService).FullName);

    void IFrameCalls.SendFrame(ReplicaAddress replica, ReplicaFrame frame, SiloCredential credential) => singles.Add(frame);

    void IFrameCalls.SendParcel(SiloAddress silo, RaftParcel parcel, SiloCredential credential) => parcels.Add((silo, parcel));

    private static SiloPlace Silo(int number) =>
        new(SiloAddress.New(IPAddress.Loopback, 11_000 + number, 1), $"silo-{number}", West, 1) { Protocol = SiloProtocol.Current };

    // The epoch tells the frames of one shard apart.
    private static RaftParcel ParcelFor(IEnumerable<int> shards) => new([.. shards.Select(static (shard, i) =>
        new ReplicaFrame(new("kv", shard), new("east"), Guid.Empty, (ulong)i, Guid.Empty, new byte[1]))]);

    private sealed class Replica : ILocalReplica
    {
        public List<ReplicaFrame> Taken { get; } = [];

        public bool Refuses { get; set; }

        public bool TryTake(ReplicaFrame frame)
        {
            if (!Refuses)
            {
                Taken.Add(frame);
            }

            return !Refuses;
        }

        public void Miss(DatacenterId datacenter) => throw new NotSupportedException();

        public void Wake() => throw new NotSupportedException();

        public void CheckMembership() => throw new NotSupportedException();

        public Task HandOverLeadershipAsync() => throw new NotSupportedException();

        public ReplicaReport Report(Action whenChanged) => throw new NotSupportedException();

        public Task CountBytesAsync() => throw new NotSupportedException();

        public Task LeaveAsync() => throw new NotSupportedException();
    }
}
