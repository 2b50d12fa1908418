using System.Net;

namespace MultiDc.Consul.Services;

/// <summary>
/// Where checks may connect. Whoever may register a service can make a gateway send requests, so an operator names the networks.
/// </summary>
internal sealed class CheckNetworks(IReadOnlyList<IPNetwork> networks)
{
    // This machine, and the metadata services of clouds. A wider network, such as 0.0.0.0/0, does not open them.
    private static readonly IPNetwork[] Closed =
    [
        .. new[] { "0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "100.100.100.200/32", "::/127", "fe80::/10", "fd00:ec2::/32" }
            .Select(static network => IPNetwork.Parse(network)),
    ];

    public bool IsEmpty => networks.Count == 0;

    public bool Allows(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        var leastPrefix = Closed.Where(closed => closed.Contains(plain)).Select(static closed => closed.PrefixLength)
            .DefaultIfEmpty().Max();
        return networks.Any(network => network.Contains(plain) && network.PrefixLength >= leastPrefix);
    }

    /// <summary>Refuses a check that could never run. Names are resolved only when it does.</summary>
    public void Require(CheckDefinition check)
    {
        if (check.Probe is not { } probe)
        {
            return;
        }

        var host = Prober.TargetOf(check.Kind, probe)!.DnsSafeHost;
        IPAddress[] known = host == "localhost"
            ? [IPAddress.Loopback, IPAddress.IPv6Loopback] : IPAddress.TryParse(host, out var one) ? [one] : [];
        if (IsEmpty || (known.Length > 0 && !known.Any(Allows)))
        {
            throw RefusedException.BadRequest(IsEmpty
                ? "Invalid check: HTTP and TCP checks are off. Use a TTL check, or ask an operator to set CheckNetworks"
                : $"Invalid check: {host} is not in CheckNetworks. Checks come from MultiDc's machines, not from the service's own host. "
                    + "Use the service's address, or a TTL check");
        }
    }
}
