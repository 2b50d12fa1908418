using System.Net;
using MultiDc.Access;

namespace MultiDc.Consul.Services;

/// <summary>Where the ids of a request count: on a node that it names, or on the host that it comes from. Pure.</summary>
/// <param name="Node">The node. For the routes of the agent, that of the datacenter.</param>
/// <param name="Rights">The visitor's rights.</param>
/// <param name="Host">The addresses of the visitor's host. Null: the whole node is meant.</param>
internal sealed record NodeScope(Registration Node, Rights Rights, string[]? Host = null)
{
    public static bool IsLoopback(string address) => address.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(address, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>True if an instance is of the visitor's host. On a node, each check has a host of its own.</summary>
    public bool IsHostOf(Registration one, string? checkId = null) => Host is null
        || (one.IsNode ? CheckOf(one, checkId)?.Host is not { } address || Host.Contains(address)
            : one.NodeAddress.Length == 0 || Host.Contains(one.NodeAddress)
                || (!IsLoopback(one.Address) && Host.Contains(one.Address, StringComparer.OrdinalIgnoreCase)));

    /// <summary>The instances that have an id, or a check with that id, on any host of the node. The empty id is the node's own.</summary>
    public Instance[] FindOnNode(Registry registry, string id, bool isOfCheck) =>
        Array.FindAll(registry.FindById(Node.Datacenter, id, isOfCheck), one => one.Registration.IsNode && !isOfCheck
            ? one.Registration.Node.Equals(Node.Node, StringComparison.OrdinalIgnoreCase)
            : one.Registration.IsOn(Node.Datacenter, Node.Node) || (isOfCheck && CheckOf(one.Registration, id)?.Host == Node.Node));

    /// <summary>Those of the visitor's host.</summary>
    public Instance[] FindOnHost(Registry registry, string id, bool isOfCheck) =>
        PreferWritable(Array.FindAll(FindOnNode(registry, id, isOfCheck), one => IsHostOf(one.Registration, id)));

    /// <summary>The same, or else the only one of another host, if no second host has ever used its id.</summary>
    public Instance[] Find(Registry registry, string id, bool isOfCheck) =>
        FindOnHost(registry, id, isOfCheck) is { Length: > 0 } own ? own
        : PreferWritable(FindOnNode(registry, id, isOfCheck)) is [{ Registration: { SharesId: false } other }] only
            && !(isOfCheck && CheckOf(other, id)?.SharesId == true) ? only : [];

    /// <summary>True if a removal is of the visitor's own host or node.</summary>
    public bool HasSuffered(Removal one) => MayUndo(one) && IsHostOf(one.Registration, one.CheckId);

    /// <summary>True if the visitor's host has removed it of another.</summary>
    public bool HasMade(Removal one) => MayUndo(one) && !IsHostOf(one.Registration, one.CheckId) && Host!.Contains(one.Remover);

    /// <summary>Refuses an instance that the visitor may not write. The message must not name a service that he may not read.</summary>
    public Instance Own(Instance instance) => MayWrite(instance) ? instance
        : throw RefusedException.Denied($"user '{Rights.User}' may not write the service or node that has this ID");

    public bool MayWrite(Instance instance) => Rights.Has(AccessRight.Write, instance.Key);

    private bool MayUndo(Removal one) =>
        one.Registration.IsOn(Node.Datacenter, Node.Node) && Rights.Has(AccessRight.Write, one.Registration.Key);

    private static CheckDefinition? CheckOf(Registration one, string? id) => Array.Find(one.Checks, check => check.Id == id);

    // A native client can give his own service the id of another. That must not keep its owner from it.
    private Instance[] PreferWritable(Instance[] all) => Array.FindAll(all, MayWrite) is { Length: > 0 } own ? own : all;
}
