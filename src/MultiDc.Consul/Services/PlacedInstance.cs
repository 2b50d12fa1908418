namespace MultiDc.Consul.Services;

/// <summary>An instance with its node.</summary>
/// <param name="Instance">The instance.</param>
/// <param name="Node">Its node, if that was registered in the catalog. The node of a datacenter says nothing about its instances.</param>
internal sealed record PlacedInstance(Instance Instance, Instance? Node)
{
    /// <summary>Has every member, so that a filter can be checked before there is anything to filter.</summary>
    public static PlacedInstance Sample { get; } = new(
        new(new("dc", "dc", "name", "id") { Checks = [new("id", "name", CheckKind.Ttl)] },
            new(default, default, default, default, 0), [], 0), null);

    public Registration Service => Instance.Registration;

    public Registration NodeRegistration =>
        Node?.Registration ?? new(Service.Datacenter, Service.Node, "", "") { NodeAddress = Service.NodeAddress };

    /// <summary>Where clients connect.</summary>
    public string Address => Service.Address.Length > 0 ? Service.Address : NodeRegistration.NodeAddress;

    public CheckStatus Status => (CheckStatus)Math.Max((int)Instance.Status, (int)(Node?.Status ?? default));

    public static PlacedInstance Of(Instance instance, Registry registry) => new(
        instance, instance.Registration is { IsOfAgent: false } one ? registry.Find(StoredKeys.OfNode(one.Datacenter, one.Node)) : null);
}
