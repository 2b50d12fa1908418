using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>A small CA: issues certificates for silos and clients.</summary>
/// <param name="authority">Its certificate, with the private key.</param>
internal sealed class CertificateIssuer(X509Certificate2 authority)
{
    private const int SerialNumberBytes = 16;

    /// <summary>Clocks differ, so certificates are valid since an hour before they were made.</summary>
    public static readonly TimeSpan Backdated = TimeSpan.FromHours(1);

    /// <summary>Its certificate, with the private key.</summary>
    public X509Certificate2 Authority => authority;

    /// <summary>Makes a new CA.</summary>
    /// <param name="name">Its common name.</param>
    /// <param name="now">The time.</param>
    /// <param name="lifetime">How long it is valid from now.</param>
    public static CertificateIssuer Create(string name, DateTimeOffset now, TimeSpan lifetime)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return Create(name, key, now, lifetime);
    }

    /// <summary>Makes a new CA whose name ends with the beginning of its key's identifier. So no other CA has this name.</summary>
    /// <param name="prefix">The beginning of its common name.</param>
    /// <param name="now">The time.</param>
    /// <param name="lifetime">How long it is valid from now.</param>
    public static CertificateIssuer CreateUnique(string prefix, DateTimeOffset now, TimeSpan lifetime)
    {
        const int IdentifierDigits = 8;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var identifier = new X509SubjectKeyIdentifierExtension(new PublicKey(key), false).SubjectKeyIdentifier!;
        return Create($"{prefix} {identifier[..IdentifierDigits]}", key, now, lifetime);
    }

    /// <summary>Makes an intermediate CA.</summary>
    public CertificateIssuer CreateIntermediate(string name, DateTimeOffset now, TimeSpan lifetime)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(NamedBy(name), key, HashAlgorithmName.SHA256);
        AddAuthorityMarks(request);
        return new(Sign(request, key, now, lifetime));
    }

    /// <summary>Issues a certificate for the silos of a datacenter. They call and are called.</summary>
    /// <param name="dnsName">The name that others expect.</param>
    /// <param name="now">The time.</param>
    /// <param name="lifetime">How long it is valid from now.</param>
    public X509Certificate2 IssueForSilos(string dnsName, DateTimeOffset now, TimeSpan lifetime) =>
        Issue(dnsName, dnsName, [CertificateUsages.ServerOid, CertificateUsages.ClientOid], now, lifetime);

    /// <summary>Issues a certificate for a client.</summary>
    /// <param name="user">The name of its user.</param>
    /// <param name="now">The time.</param>
    /// <param name="lifetime">How long it is valid from now.</param>
    public X509Certificate2 IssueForClient(string user, DateTimeOffset now, TimeSpan lifetime) =>
        Issue(user, null, [CertificateUsages.ClientOid], now, lifetime);

    /// <summary>True if a certificate was issued for silos, and false if for a client.</summary>
    public static bool IsForSilos(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().Any();

    /// <summary>Certificate and private key in PEM format.</summary>
    public static string PemOf(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPrivateKey() ?? throw new ArgumentException("only its own certificates", nameof(certificate));
        return $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    private static CertificateIssuer Create(string name, ECDsa key, DateTimeOffset now, TimeSpan lifetime)
    {
        var request = new CertificateRequest(NamedBy(name), key, HashAlgorithmName.SHA256);
        AddAuthorityMarks(request);
        return new(request.CreateSelfSigned(now - Backdated, now + lifetime));
    }

    private X509Certificate2 Issue(string commonName, string? dnsName, IEnumerable<string> usages, DateTimeOffset now, TimeSpan lifetime)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(NamedBy(commonName), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. usages.Select(static oid => new Oid(oid))], false));
        if (dnsName is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(dnsName);
            request.CertificateExtensions.Add(names.Build());
        }

        return Sign(request, key, now, lifetime);
    }

    private X509Certificate2 Sign(CertificateRequest request, ECDsa key, DateTimeOffset now, TimeSpan lifetime)
    {
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, true, false));

        // .NET refuses certificates that are valid longer than their CA, or earlier.
        var (from, until) = (now - Backdated, now + lifetime);
        var (first, last) = (new DateTimeOffset(authority.NotBefore), new DateTimeOffset(authority.NotAfter));
        using var certificate = request.Create(
            authority, from < first ? first : from, until > last ? last : until, RandomNumberGenerator.GetBytes(SerialNumberBytes));
        return certificate.CopyWithPrivateKey(key);
    }

    private static void AddAuthorityMarks(CertificateRequest request)
    {
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
    }

    private static X500DistinguishedName NamedBy(string commonName)
    {
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName(commonName);
        return name.Build();
    }
}
