using System.Buffers;
using System.Buffers.Binary;

namespace MultiDc.Wan.Links;

/// <summary>Receives packets.</summary>
internal interface IPacketSink
{
    /// <summary>
    /// Delivers a packet to a datacenter, given by its index in <see cref="WanNetwork.Datacenters"/>. The bytes are valid only during the
    /// call.
    /// </summary>
    void Deliver(int datacenter, ReadOnlySpan<byte> packet);
}

/// <summary>
/// All links between the datacenters, and the packets on the way. Deterministic: the caller provides the time, and with the same seed the
/// same things happen to the same packets at the same times. Not safe for concurrent use.
/// </summary>
internal sealed class WanNetwork
{
    private const int Ipv4HeaderBytes = 20;

    private readonly WanLink[,] links;
    private readonly PriorityQueue<QueuedPacket, (long Arrival, long Order)> underWay = new();
    private long order;

    /// <summary>Creates the links.</summary>
    /// <param name="datacenters">At least two datacenters, whose addresses do not overlap.</param>
    /// <param name="usualRules">Returns the rules of a direction, by the names of the sending and receiving datacenter.</param>
    /// <param name="maxQueuedPackets">The maximum number of packets on the way in one direction.</param>
    /// <param name="seed">The seed of all random choices.</param>
    public WanNetwork(IReadOnlyList<WanDatacenter> datacenters, Func<string, string, LinkRules> usualRules, int maxQueuedPackets, int seed)
    {
        Datacenters = datacenters;
        links = new WanLink[datacenters.Count, datacenters.Count];
        for (var from = 0; from < datacenters.Count; from++)
        {
            for (var to = 0; to < datacenters.Count; to++)
            {
                if (from != to)
                {
                    // Each direction has its own random numbers, so that traffic in one does not change the others.
                    var random = new Random(HashCode(seed, from, to));
                    var (fromName, toName) = (datacenters[from].Name, datacenters[to].Name);
                    links[from, to] = new(fromName, toName, usualRules(fromName, toName), maxQueuedPackets, random);
                }
            }
        }
    }

    public IReadOnlyList<WanDatacenter> Datacenters { get; }

    /// <summary>All directions, ordered by the names of their datacenters.</summary>
    public IEnumerable<WanLink> Links => links.Cast<WanLink?>().OfType<WanLink>();

    /// <summary>The number of dropped packets that were not for another datacenter, or not IPv4.</summary>
    public long StrayPackets { get; private set; }

    /// <summary>When the next packet is due, in nanoseconds. Null if none is on the way.</summary>
    public long? NextArrival => underWay.TryPeek(out _, out var due) ? due.Arrival : null;

    /// <summary>Sends a packet from a datacenter.</summary>
    public void Send(int from, ReadOnlySpan<byte> packet, long now)
    {
        var to = DestinationOf(packet);
        if (to < 0 || to == from)
        {
            StrayPackets++;
            return;
        }

        var link = links[from, to];
        var fate = link.Send(packet.Length, now, AddressOf(packet));
        for (var copy = 0; copy < fate.Copies; copy++)
        {
            var buffer = ArrayPool<byte>.Shared.Rent(packet.Length);
            packet.CopyTo(buffer);
            underWay.Enqueue(new(link, to, buffer, packet.Length), (fate.Arrival, order++));
        }
    }

    /// <summary>Delivers all packets that are due.</summary>
    public void DeliverDue(long now, IPacketSink sink)
    {
        while (underWay.TryPeek(out var packet, out var due) && due.Arrival <= now)
        {
            underWay.Dequeue();
            if (packet.Link.Arrive(packet.Length))
            {
                sink.Deliver(packet.To, packet.Buffer.AsSpan(0, packet.Length));
            }

            ArrayPool<byte>.Shared.Return(packet.Buffer);
        }
    }

    private static uint AddressOf(ReadOnlySpan<byte> packet) => BinaryPrimitives.ReadUInt32BigEndian(packet[16..]);

    private int DestinationOf(ReadOnlySpan<byte> packet)
    {
        if (packet.Length < Ipv4HeaderBytes || packet[0] >> 4 != 4)
        {
            return -1;
        }

        var address = AddressOf(packet);
        for (var i = 0; i < Datacenters.Count; i++)
        {
            if (Datacenters[i].Contains(address))
            {
                return i;
            }
        }

        return -1;
    }

    // This is not System.HashCode, because that returns different values in each process.
    private static int HashCode(int seed, int from, int to) => unchecked((seed * 397 + from) * 397 + to);

    private readonly record struct QueuedPacket(WanLink Link, int To, byte[] Buffer, int Length);
}
