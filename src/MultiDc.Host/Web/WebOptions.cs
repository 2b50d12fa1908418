namespace MultiDc.Host.Web;

/// <summary>The configuration section <c>Web</c>: the silo's web face, with health, metrics and the console.</summary>
internal sealed class WebOptions
{
    /// <summary>Where it listens without another address.</summary>
    public const string DefaultAddress = "127.0.0.1:8090";

    /// <summary>
    /// The address and port to listen on, such as <c>127.0.0.1:8090</c>. Port 0 selects a free port. Default: none (disabled).
    /// </summary>
    public string Address { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// True if everybody who reaches the address may see the console and the metrics of a silo that does not enforce permissions. Default:
    /// false, so only this machine may.
    /// </summary>
    public bool Open { get; set; }

    /// <summary>
    /// True if everybody who may see the console may also read all keys and values. If permissions are enforced, each visitor's own
    /// permissions apply. Default: false, but true for a silo without a configuration.
    /// </summary>
    public bool ShowData { get; set; }

    /// <summary>
    /// The certificate for browsers in PEM format, followed by any intermediate CAs and the private key. Default: that of the silo
    /// (<c>MultiDc:Tls</c>), whose name is not the address that browsers ask for.
    /// </summary>
    public string CertificateFile { get; set => field = value ?? ""; } = "";

    /// <summary>The private key, if it is not in <see cref="CertificateFile"/>.</summary>
    public string KeyFile { get; set => field = value ?? ""; } = "";
}
