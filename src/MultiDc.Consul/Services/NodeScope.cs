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

    public bool IsHostOf(Registration one) => Host is null || one.IsNode || one.NodeAddress.Length == 0 || Host.Contains(one.NodeAddress)
        || (!IsLoopback(one.Address) && Host.Contains(one.Address, StringComparer.OrdinalIgnoreCase));

    /// <summary>The instances that have an id, or a check with that id, on any host of the node.</summary>
    public Instance[] FindOnNode(Registry registry, string id, bool isOfCheck) =>
        Array.FindAll(registry.FindById(Node.Datacenter, id, isOfCheck), one => one.Registration.IsOn(Node.Datacenter, Node.Node));

    /// <summary>Those of the visitor's host.</summary>
    public Instance[] FindOnHost(Registry registry, string id, bool isOfCheck) =>
        PreferWritable(Array.FindAll(FindOnNode(registry, id, isOfCheck), one => IsHostOf(one.Registration)));

    /// <summary>The same, or else the only one of another host, if no second host has ever used its id.</summary>
    public Instance[] Find(Registry registry, string id, bool isOfCheck) =>
        FindOnHost(registry, id, isOfCheck) is { Length: > 0 } own ? own
        : PreferWritable(FindOnNode(registry, id, isOfCheck)) is [{ Registration.SharesId: false }] only ? only : [];

    /// <summary>Many programs deregister their id before they register it. That must not remove the instance of another host.</summary>
    public Instance[] FindToRemove(Registry registry, string id, bool isOfCheck)
    {
        var found = Find(registry, id, isOfCheck);
        return found is [{ Registration: { IsOfHost: true } other }] && !IsHostOf(other)
            ? throw RefusedException.NotFound(
                $"Unknown ID \"{id}\" on this host. To remove it from another host, send its Node and ID to catalog/deregister")
            : found;
    }

    /// <summary>Refuses an instance that the visitor may not write. The message must not name a service that he may not read.</summary>
    public Instance Own(Instance instance) => MayWrite(instance) ? instance
        : throw RefusedException.Denied($"user '{Rights.User}' may not write the service or node that has this ID");

    public bool MayWrite(Instance instance) => Rights.Has(AccessRight.Write, instance.Key);

    // A native client can give his own service the id of another. That must not keep its owner from it.
    private Instance[] PreferWritable(Instance[] all) => Array.FindAll(all, MayWrite) is { Length: > 0 } own ? own : all;
}
