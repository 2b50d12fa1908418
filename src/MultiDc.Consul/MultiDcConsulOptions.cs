using System.Net;
using Microsoft.Extensions.Options;

namespace MultiDc.Consul;

/// <summary>Where services and Consul's keys are.</summary>
public class MultiDcRegistryOptions
{
    /// <summary>The keyspace. It has one shard. Default: <c>consul</c>.</summary>
    public string Keyspace { get; set; } = "consul";

    /// <summary>The key of a keyed <see cref="IMultiDcClient"/>. Null: the host's client without a key.</summary>
    public string? ServiceKey { get; set; }

    /// <summary>
    /// The time limit of each call to MultiDc: 100 ms to a minute. Default: 3 s, because clients such as Patroni wait little longer.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>Checks the options.</summary>
    /// <exception cref="OptionsValidationException">They are not valid. The exception lists all problems.</exception>
    public void Validate()
    {
        if (Problems().ToArray() is { Length: > 0 } problems)
        {
            throw new OptionsValidationException(Options.DefaultName, GetType(), problems);
        }
    }

    internal virtual IEnumerable<string> Problems()
    {
        if (Keyspace is null || !Names.IsKeyspace(Keyspace) || Names.IsSystemKeyspace(Keyspace))
        {
            yield return $"Keyspace '{Keyspace}' is not a valid keyspace name. A name has {Names.Rule}";
        }

        if (RequestTimeout < TimeSpan.FromMilliseconds(100) || RequestTimeout > TimeSpan.FromMinutes(1))
        {
            yield return $"RequestTimeout {RequestTimeout} is not within 100 ms to a minute";
        }
    }
}

/// <summary>The options of Consul's HTTP API.</summary>
public sealed class MultiDcConsulOptions : MultiDcRegistryOptions
{
    /// <summary>
    /// The networks to which HTTP and TCP checks may connect, such as <c>10.1.0.0/16</c>. Loopback and link-local addresses count only if
    /// a network lies within them. Default: none, so such checks are refused.
    /// </summary>
    public IList<string> CheckNetworks { get; } = [];

    /// <summary>
    /// The address at which other machines reach this one. A service that registers over loopback without an address gets it. Null: all
    /// datacenters are on this machine.
    /// </summary>
    public string? HostAddress { get; set; }

    /// <summary>
    /// True if the ID of a service or check means the same on all hosts of a datacenter, so any host can replace or remove it. Default:
    /// each host has its own IDs.
    /// </summary>
    public bool IdsSpanDatacenter { get; set; }

    internal override IEnumerable<string> Problems() => base.Problems().Concat(CheckNetworks
        .Where(static network => !IPNetwork.TryParse(network, out _))
        .Select(static network => $"CheckNetworks: '{network}' is not a network, such as 10.1.0.0/16"))
        .Concat(HostAddress is null || Uri.CheckHostName(HostAddress) != UriHostNameType.Unknown
            ? [] : [$"HostAddress '{HostAddress}' is neither a name nor an address"]);
}

/// <summary>How an application registers itself as an instance of a service.</summary>
public sealed class MultiDcServiceOptions : MultiDcRegistryOptions
{
    /// <summary>Unique on its host. Null: the service's name, the address and the port.</summary>
    public string? Id { get; set; }

    /// <summary>
    /// Where others reach it. Null: the address on which its server listens, or the machine's name if that listens on all.
    /// </summary>
    public string? Address { get; set; }

    /// <summary>The port. Null: the first on which its server listens, for HTTP if there is one.</summary>
    public int? Port { get; set; }

    /// <summary>Its tags, such as those that Traefik reads.</summary>
    public IList<string> Tags { get; } = [];

    /// <summary>
    /// Further facts. <c>scheme</c> is <c>http</c> or <c>https</c>, and is filled in if the port is the server's. So is
    /// <c>https_port</c>, if the server listens for both.
    /// </summary>
    public IDictionary<string, string> Meta { get; } = new Dictionary<string, string>();

    /// <summary>
    /// How long it counts as healthy after its process has died or is cut off: 1 second to an hour. Its health checks run three times as
    /// often. Default: 10 s.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(10);

    internal override IEnumerable<string> Problems() => base.Problems().Concat(new[]
    {
        TimeToLive < TimeSpan.FromSeconds(1) || TimeToLive > TimeSpan.FromHours(1)
            ? $"TimeToLive {TimeToLive} is not within a second to an hour" : null,
        Port is < 1 or > IPEndPoint.MaxPort ? $"Port {Port} is not within 1 to {IPEndPoint.MaxPort}" : null,
        Address is not null && Uri.CheckHostName(Address) == UriHostNameType.Unknown
            ? $"Address '{Address}' is neither a name nor an address" : null,
        Id is "" || Tags.Concat(Meta.Values).Any(static text => text is null) ? "Id is empty, or a tag or a value of Meta is null" : null,
    }.OfType<string>());
}
