using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>
/// The connection to one datacenter's grains. If the datacenter belongs to this Orleans cluster, it uses the cluster's grain factory.
/// Otherwise it uses an embedded Orleans client of the datacenter's own cluster. Grain references must never cross clusters, because they
/// would silently refer to the receiver's cluster. So callers pass datacenter and key, and get the reference here each time.
/// </summary>
public interface IDatacenterLink
{
    /// <summary>The datacenter.</summary>
    DatacenterId Datacenter { get; }

    /// <summary>
    /// True if the datacenter has answered recently. This is a hint: it may be down by now, or answer although this is false.
    /// </summary>
    bool IsUp => true;

    /// <summary>The measured round-trip time. Null for a datacenter of this process's own cluster, and before the first answer.</summary>
    TimeSpan? RoundTripTime => null;

    /// <summary>The least of the recent round trips, which load hardly changes. Null if it is not known.</summary>
    internal TimeSpan? Distance => null;

    /// <summary>False if the link keeps stalling, although it is up.</summary>
    internal bool IsSteady => true;

    /// <summary>The link that carries the calls which no relay forwards, such as those for registers.</summary>
    internal IDatacenterLink Direct => this;

    /// <summary>True if another datacenter forwards the calls.</summary>
    internal bool IsRelayed => false;

    /// <summary>
    /// The system of the datacenter, as its silos report it. Null until they do, and in a silo's own cluster.
    /// </summary>
    internal SystemDescription? System => null;

    /// <summary>The gateways through which this process reaches the datacenter, as in the options. Empty if there are none.</summary>
    IReadOnlyList<string> Gateways => [];

    /// <summary>Why the datacenter does not answer, for an operator. Null while it does, or if that is not known yet.</summary>
    string? Trouble => null;

    /// <summary>
    /// Why the datacenter does not answer, if waiting does not help, for example because it belongs to another system. Otherwise null.
    /// </summary>
    string? Refusal => null;

    /// <summary>
    /// Cancelled when the current connection is closed, so that its calls get no answer. Their requests may have been processed. Never
    /// cancelled for a datacenter of this process's own cluster.
    /// </summary>
    CancellationToken Lost => CancellationToken.None;

    /// <summary>
    /// Reports that a call got no answer in time, although its connection is open. After several of these, calls use another gateway of the
    /// datacenter.
    /// </summary>
    void NoteUnanswered()
    {
    }

    /// <summary>
    /// Raised on a thread of the pool when a connection was closed, and no gateway of the datacenter answers any more. Usually the other
    /// side has closed it, because its processes are gone. This is a hint, like <see cref="IsUp"/>. Never raised for a datacenter of this
    /// process's own cluster.
    /// </summary>
    event Action Severed
    {
        add { }
        remove { }
    }

    /// <summary>
    /// Gets a reference to a grain of that datacenter. False if the connection was never up, or if the datacenter is known to have no
    /// active silo. True does not mean that a call will arrive, so callers set their own time limits.
    /// </summary>
    /// <exception cref="ArgumentException">Orleans knows no silo with this grain there yet.</exception>
    bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey;
}

/// <summary>The connections to all datacenters.</summary>
public interface IDatacenterLinks
{
    /// <summary>The datacenter of this process.</summary>
    DatacenterId Local { get; }

    /// <summary>
    /// All datacenters of the system, including the local one, in the order of the options. Those that a client's options do not list come
    /// last, as soon as a silo has reported them.
    /// </summary>
    IReadOnlyList<DatacenterId> Datacenters { get; }

    /// <summary>
    /// The datacenters of <see cref="Datacenters"/> with which the system began, as far as this process knows. For a silo, they are those
    /// of its options. It learns from the ring which ones operators have added since.
    /// </summary>
    IReadOnlyList<DatacenterId> FoundingDatacenters => Datacenters;

    /// <summary>The datacenters of <see cref="Datacenters"/> that hold no data, as far as this process knows, sorted.</summary>
    ImmutableArray<DatacenterId> Witnesses => [];

    /// <summary>The datacenters of <see cref="Datacenters"/> that are not <see cref="Witnesses"/>. Replicas there can lead.</summary>
    IReadOnlyList<DatacenterId> FullDatacenters => Witnesses.IsEmpty ? Datacenters : [.. Datacenters.Where(d => !Witnesses.Contains(d))];

    /// <summary>
    /// The places of the replicas of the ring's own shard that can lead: one in each of <see cref="FoundingDatacenters"/> that holds data.
    /// </summary>
    IReadOnlyList<ReplicaPlace> RingPlaces =>
        [.. FoundingDatacenters.Where(d => !Witnesses.Contains(d)).Select(static datacenter => new ReplicaPlace(datacenter))];

    /// <summary>Secures these connections. Null if they do not leave the process.</summary>
    internal Tls.ConnectionSecurity? Security => null;

    /// <summary>
    /// Raised on any thread after <see cref="Datacenters"/> or the connection to one of them has changed. Never raised for a client.
    /// </summary>
    event Action DatacentersChanged
    {
        add { }
        remove { }
    }

    /// <summary>Gets the connection to a datacenter. False if it is neither in the options nor reported by silos.</summary>
    bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link);
}
