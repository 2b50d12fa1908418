namespace MultiDc.Host.Consul;

/// <summary>The configuration section <c>ConsulApi</c>: the port on which the silo serves Consul's HTTP API.</summary>
internal sealed class ConsulApiOptions
{
    /// <summary>The name of the section.</summary>
    public const string Section = "ConsulApi";

    /// <summary>Where it listens without another address. Consul's clients look there by default.</summary>
    public const string DefaultAddress = "127.0.0.1:8500";

    /// <summary>The keyspace without another name.</summary>
    public const string DefaultKeyspace = "consul";

    /// <summary>
    /// The address and port to listen on, such as <c>127.0.0.1:8500</c>. Port 0 selects a free port. An address that other machines can
    /// reach needs TLS and enforced permissions, and serves HTTPS. Default: none (disabled).
    /// </summary>
    public string Address { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The keyspace for keys, sessions and services. It must have one shard. It is created if it does not exist. Default: <c>consul</c>.
    /// </summary>
    public string Keyspace { get; set => field = value ?? ""; } = DefaultKeyspace;

    /// <summary>
    /// The list of networks to which HTTP and TCP checks may connect, such as <c>10.1.0.0/16</c>. Default: none, so such checks are
    /// rejected.
    /// </summary>
    public IList<string> CheckNetworks { get; set; } = [];

    /// <summary>
    /// True if the ID of a service or check means the same on all hosts of a datacenter, so any host can replace or remove it. Default:
    /// each host has its own IDs.
    /// </summary>
    public bool IdsSpanDatacenter { get; set; }

    /// <summary>
    /// The certificate for HTTPS in PEM format, followed by any intermediate CAs and the private key. Default: plain HTTP on the
    /// loopback address, and elsewhere the certificate of the silo (<c>MultiDc:Tls</c>).
    /// </summary>
    public string CertificateFile { get; set => field = value ?? ""; } = "";

    /// <summary>The private key, if it is not in <see cref="CertificateFile"/>.</summary>
    public string KeyFile { get; set => field = value ?? ""; } = "";
}
