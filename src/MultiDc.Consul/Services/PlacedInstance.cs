namespace MultiDc.Consul.Services;

/// <summary>An instance with its node.</summary>
/// <param name="Instance">The instance.</param>
/// <param name="Node">Its node, if that was registered in the catalog. The node of a datacenter says nothing about its instances.</param>
internal sealed record PlacedInstance(Instance Instance, Instance? Node)
{
    private const string OfNode = "_node";

    /// <summary>Has every member, so that a filter can be checked before there is anything to filter.</summary>
    public static PlacedInstance Sample { get; } = new(
        new(new("dc", "dc", "name", "id") { Checks = [new("id", "name", CheckKind.Ttl)] },
            new(default, default, default, default, 0), [], 0), null);

    public Registration Service => Instance.Registration;

    public Registration NodeRegistration => Node?.Registration ?? new(Service.Datacenter, Service.NodeName, "", "")
    {
        NodeAddress = Service.IsOfAgent && System.Net.IPAddress.TryParse(Service.Address, out _) ? Service.Address : Service.NodeAddress,
    };

    /// <summary>Where clients connect.</summary>
    public string Address => Service.Address.Length > 0 ? Service.Address : NodeRegistration.NodeAddress;

    public CheckStatus Status => (CheckStatus)Math.Max((int)Instance.Status, (int)(Node?.Status ?? default));

    public static PlacedInstance Of(Instance instance, Registry registry) => new(
        instance, instance.Registration is { IsOfAgent: false } one ? registry.Find(StoredKeys.OfNode(one.Datacenter, one.Node)) : null);

    /// <summary>False if its address would lead clients in other datacenters to their own machines.</summary>
    public bool CanFillIn(bool isOnNetwork) => !isOnNetwork || !NodeScope.IsLoopback(Address);

    /// <summary>Who may not read the node learns only what he needs to call the instance: where it is, and whether it is well.</summary>
    public PlacedInstance SeenWith(Rights rights) => Node is null || rights.Has(Access.AccessRight.Read, Node.Key) ? this : this with
    {
        Node = Node with
        {
            Registration = new(Service.Datacenter, Service.Node, "", "")
            {
                NodeAddress = Address,
                Checks = Node.Status == CheckStatus.Passing ? [] : [new(OfNode, "Checks of the node", CheckKind.External)],
            },
            Results = Node.Results.Clear().Add(OfNode, new(Node.Status, "")),
        },
    };
}
