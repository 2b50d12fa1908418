using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;

namespace MultiDc.Testing.Certificates;

/// <summary>A CA for one test, and a folder with its certificates. All of them are valid for years before and after today.</summary>
public sealed class TestCertificates : IDisposable
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(10 * 365);
    private readonly string folder = Directory.CreateTempSubdirectory("multidc-tls-").FullName;
    private readonly DateTimeOffset start = DateTimeOffset.UtcNow - Lifetime;
    private CertificateIssuer issuer;

    /// <param name="name">The name of the CA.</param>
    public TestCertificates(string name)
    {
        issuer = CertificateIssuer.Create(name, start, 2 * Lifetime);
        Trust(this);
    }

    /// <summary>The file with the trusted CAs.</summary>
    public string CaFile => Path.Combine(folder, "ca.pem");

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(folder, recursive: true);

    /// <summary>Writes which CAs to trust.</summary>
    public void Trust(params TestCertificates[] trusted) =>
        Replace(CaFile, string.Join('\n', trusted.Select(static one => one.issuer.Authority.ExportCertificatePem())));

    /// <summary>Makes a new CA, and trusts it beside the old one.</summary>
    public void RenewAuthority(string name)
    {
        issuer = CertificateIssuer.Create(name, start, 2 * Lifetime);
        Replace(CaFile, $"{issuer.Authority.ExportCertificatePem()}\n{File.ReadAllText(CaFile)}");
    }

    /// <summary>Does not trust former CAs any more.</summary>
    public void TrustOnlyNewest() => Trust(this);

    /// <summary>The file of a new certificate for the silos of a datacenter.</summary>
    public string OfSilos(string datacenter) =>
        Write(datacenter, issuer.IssueForSilos(ServerNames.Default.Of(datacenter), start, 2 * Lifetime));

    /// <summary>The file of one that ends earlier. It does not replace the other one.</summary>
    public string OfSilos(string datacenter, DateTimeOffset until) =>
        Write($"{datacenter}-ending", issuer.IssueForSilos(ServerNames.Default.Of(datacenter), start, until - start));

    /// <summary>The file of a new certificate for a client.</summary>
    public string OfClient(string user) => OfClient(user, start, start + (2 * Lifetime));

    /// <summary>The same with other dates.</summary>
    public string OfClient(string user, DateTimeOffset from, DateTimeOffset until) =>
        Write(user, issuer.IssueForClient(user, from + CertificateIssuer.Backdated, until - from - CertificateIssuer.Backdated));

    /// <summary>The file of a client's certificate, with the new intermediate CA that has issued it under another root.</summary>
    public string OfClientUnder(string rootKeyFile, string user)
    {
        var (now, day) = (DateTimeOffset.UtcNow, TimeSpan.FromDays(1));
        var intermediate = new CertificateIssuer(X509Certificate2.CreateFromPemFile(rootKeyFile)).CreateIntermediate("team", now, day);
        var path = Write(user, intermediate.IssueForClient(user, now, day));
        File.AppendAllText(path, intermediate.Authority.ExportCertificatePem());
        return path;
    }

    /// <summary>The file of a certificate that has the name of silos, but is only for clients.</summary>
    public string OfPretender(string datacenter)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = ServerNames.Default.Of(datacenter);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(CertificateUsages.ClientOid)], false));
        using var certificate = request.Create(issuer.Authority, start, start + Lifetime + Lifetime, RandomNumberGenerator.GetBytes(8));
        return Write($"{datacenter}-pretender", certificate.CopyWithPrivateKey(key));
    }

    /// <summary>Sets the options of a process.</summary>
    /// <param name="tls">The options.</param>
    /// <param name="certificate">The file of its certificate.</param>
    public void Configure(TlsSettings tls, string certificate) => (tls.CaFile, tls.CertificateFile) = (CaFile, certificate);

    private string Write(string name, X509Certificate2 certificate)
    {
        var path = Path.Combine(folder, $"{name}.pem");
        Replace(path, CertificateIssuer.PemOf(certificate));
        return path;
    }

    // Silos may read the file at this moment.
    private static void Replace(string path, string text)
    {
        File.WriteAllText($"{path}.new", text);
        File.Move($"{path}.new", path, overwrite: true);
    }
}
