using MultiDc.Routing.Certificates;

namespace MultiDc.Routing.Tls;

/// <summary>
/// Encrypts all connections of this process, and lets both ends prove who they are. <c>multidc certs</c> creates the files. Off unless
/// something here is set.
/// </summary>
public sealed class TlsSettings
{
    // A null in a JSON file sets a property to null, and means that there is no value.

    /// <summary>How strictly the process requires TLS. Change it only while migrating a running system to TLS. Default: Require.</summary>
    public TlsMode? Mode { get; set; }

    /// <summary>
    /// The CAs that this process trusts, in PEM format. The file can contain several. The machine's trust store is not used. No default.
    /// </summary>
    public string CaFile { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// A PEM file with the certificate of this process, its private key and any intermediate CAs, in any order. The files are reloaded
    /// every 30 seconds, so you can rotate them while the process runs. No default.
    /// </summary>
    public string CertificateFile { get; set => field = value ?? ""; } = "";

    /// <summary>The private key, if it is not in <see cref="CertificateFile"/>.</summary>
    public string KeyFile { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The only CAs that may sign the certificates of silos and users, in PEM format. Default: none, so any CA that chains to
    /// <see cref="CaFile"/> may.
    /// </summary>
    public string IssuersFile { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// A text file with the serial numbers of revoked certificates, one per line, in hexadecimal. <c>#</c> begins a comment.
    /// The file is reloaded like the others, and open connections that use these certificates are closed. Default: none.
    /// </summary>
    public string RevokedFile { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The DNS name in the certificates of silos. <c>{datacenter}</c> stands for the name of their datacenter. The name is never resolved.
    /// It must be the same in all silos and clients. Default: <c>{datacenter}.dc.multidc</c>.
    /// </summary>
    public string ServerName { get; set => field = value ?? ServerNames.DefaultPattern; } = ServerNames.DefaultPattern;

    /// <summary>True if anything is set. What is set by half is a problem, and does not mean that TLS is off.</summary>
    internal bool IsOn => Mode is not null || CaFile.Length > 0 || CertificateFile.Length > 0 || KeyFile.Length > 0
        || IssuersFile.Length > 0 || RevokedFile.Length > 0 || ServerName != ServerNames.DefaultPattern;

    /// <summary>True if the process uses TLS when it connects to others.</summary>
    internal bool Dials => IsOn && Mode != TlsMode.Accept;

    /// <summary>True if others can connect to the process without TLS.</summary>
    internal bool TakesPlain => !IsOn || Mode is TlsMode.Accept or TlsMode.Dial;

    /// <summary>What the certificate of a silo must be good for.</summary>
    /// <param name="datacenter">Its datacenter.</param>
    internal CertificateDemand DemandOfSilo(string datacenter) => CertificateDemand.OfSilo(new ServerNames(ServerName).Of(datacenter));

    internal CertificatePaths Paths =>
        new(CertificateFile, KeyFile.Length > 0 ? KeyFile : CertificateFile, CaFile, IssuersFile, RevokedFile);

    /// <summary>What is wrong, with the files too.</summary>
    /// <param name="demand">What the certificate must be good for.</param>
    /// <param name="now">The time.</param>
    internal IEnumerable<string> Problems(CertificateDemand demand, DateTimeOffset now)
    {
        if (!IsOn)
        {
            yield break;
        }

        if (!ServerName.Contains(ServerNames.Placeholder, StringComparison.Ordinal))
        {
            yield return $"Tls:ServerName '{ServerName}' must contain {ServerNames.Placeholder}, "
                + "so that each datacenter has a name of its own";
        }

        if (CaFile.Length == 0)
        {
            yield return "Tls:CaFile (--ca of multidc) is empty: name the file with the CAs to trust";
        }

        if (CertificateFile.Length == 0)
        {
            yield return "Tls:CertificateFile (--identity of multidc) is empty: name the file with the certificate of this process";
        }
        else if (CaFile.Length > 0 && FindFileProblem(demand, now) is { } problem)
        {
            yield return $"Tls: {problem}";
        }
    }

    internal void CopyTo(TlsSettings other) =>
        (other.Mode, other.CaFile, other.CertificateFile, other.KeyFile, other.IssuersFile, other.RevokedFile, other.ServerName)
        = (Mode, CaFile, CertificateFile, KeyFile, IssuersFile, RevokedFile, ServerName);

    private string? FindFileProblem(CertificateDemand demand, DateTimeOffset now)
    {
        try
        {
            CertificateSet.Read(Paths, demand, now);
            return null;
        }
        catch (CertificateFileException exception)
        {
            return exception.Message;
        }
    }
}

/// <summary>How strict a process is about TLS. A running system changes over in this order, and back in the reverse order.</summary>
public enum TlsMode
{
    /// <summary>Others can connect with and without TLS. The process itself connects without TLS.</summary>
    Accept,

    /// <summary>Others can connect with and without TLS. The process itself connects with TLS.</summary>
    Dial,

    /// <summary>Only connections with TLS.</summary>
    Require,
}
