using System.Diagnostics.CodeAnalysis;
using MultiDc.Routing.Links;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates <see cref="DatacenterLinks"/>. A client gets the product's <see cref="ClientLink"/>, and so its relays.</summary>
internal sealed class ModelLinks : IDatacenterLinks
{
    private readonly Dictionary<DatacenterId, IDatacenterLink> links = [];

    public ModelLinks(AvailabilityWorld world, Machine owner)
    {
        Local = Layout.DatacenterAt(owner.Site);
        Datacenters = world.Plan.Layout.Datacenters;
        Direct = [.. Datacenters.Select((_, site) => new ModelLink(world, owner, site))];
        foreach (var link in Direct)
        {
            links[link.Datacenter] = owner.IsClient ? new ClientLink(link.Datacenter, link, FindRelay) : link;
        }
    }

    public DatacenterId Local { get; }

    public IReadOnlyList<DatacenterId> Datacenters { get; }

    public ModelLink[] Direct { get; }

    public ModelGateway To(Silo silo) => Direct[silo.Machine.Site].Clients[silo.Number];

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link) =>
        links.TryGetValue(datacenter, out link);

    private Relay? FindRelay(DatacenterId target) => RelayChoice.Find(Direct, target, Local);
}
