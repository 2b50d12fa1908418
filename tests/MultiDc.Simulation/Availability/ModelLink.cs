using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates <see cref="RemoteClusterLink"/>, or <see cref="SameClusterLink"/> within one Orleans cluster.</summary>
internal sealed class ModelLink : IDatacenterLink
{
    private readonly AvailabilityWorld world;
    private readonly Machine owner;
    private readonly GatewayChoice choice;
    private readonly Func<int, bool> isUp;

    public ModelLink(AvailabilityWorld world, Machine owner, int site)
    {
        this.world = world;
        this.owner = owner;
        Datacenter = Layout.DatacenterAt(site);
        Clients = [.. world.Silos.Where(silo => silo.Machine.Site == site).Select(silo => new ModelGateway(world, owner, silo))];
        choice = new([.. Enumerable.Range(0, Clients.Length)], owner);
        isUp = index => Clients[index].IsUp;
        foreach (var gateway in Clients)
        {
            gateway.Disconnected += ReportIfSevered;
        }
    }

    public event Action? Severed;

    public DatacenterId Datacenter { get; }

    public ModelGateway[] Clients { get; }

    public bool IsWithinCluster => Clients[0].IsWithinCluster;

    public bool IsUp => IsWithinCluster || Chosen.IsUp;

    public bool IsSteady => Array.TrueForAll(Clients, static gateway => gateway.IsSteady);

    public TimeSpan? RoundTripTime => IsWithinCluster ? null : Chosen.RoundTripTime;

    public TimeSpan? Distance => Chosen.Distance;

    public SystemDescription? System => IsWithinCluster ? null : Chosen.System;

    public CancellationToken Lost => IsWithinCluster ? CancellationToken.None : Chosen.Connection.Lost;

    private ModelGateway Chosen =>
        Clients[choice.Choose(isUp, static _ => true, index => Clients[index] is { IsUp: true, IsSteady: true })];

    public void NoteUnanswered() => choice.NoteUnanswered(isUp);

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        var replica = world.Replicas[key];
        grain = (TGrain)(object)new ReplicaProxy(world, owner, GatewayFor(replica.Silo), replica);
        return true;
    }

    /// <summary>Within a cluster, Orleans calls a silo directly. Other callers use the datacenter's current gateway.</summary>
    public ModelGateway GatewayFor(Silo target) => IsWithinCluster ? Clients[target.Number] : Chosen;

    private void ReportIfSevered()
    {
        if (!Array.Exists(Clients, static gateway => gateway.IsUp))
        {
            Severed?.Invoke();
        }
    }
}
