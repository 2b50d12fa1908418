using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MultiDc.Routing.Certificates;

namespace MultiDc.Server.Tests.Access;

/// <summary>A certificate authority in memory.</summary>
internal sealed class TestAuthority : IDisposable
{
    /// <summary>The extended key usage of clients.</summary>
    public const string ForClients = "1.3.6.1.5.5.7.3.2";

    /// <summary>The extended key usage of servers.</summary>
    public const string ForServers = "1.3.6.1.5.5.7.3.1";

    private readonly ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private byte serial;

    public TestAuthority(string name, TestAuthority? issuer = null)
    {
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        Certificate = issuer is null ? request.CreateSelfSigned(From, From.AddYears(10)) : issuer.Sign(request, From, From.AddYears(5));
    }

    /// <summary>The beginning of everything that authorities issue here.</summary>
    public static DateTimeOffset From { get; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public X509Certificate2 Certificate { get; }

    /// <summary>The same as a silo trusts it.</summary>
    public Authorities Trusted => new("ca.pem", Certificate.ExportCertificatePem());

    /// <summary>Issues a certificate, with its key.</summary>
    public X509Certificate2 Issue(
        string subject, string usage = ForClients, DateTimeOffset? from = null, DateTimeOffset? until = null, bool isRsa = false,
        string? dnsName = null)
    {
        using var elliptic = isRsa ? null : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var rsa = isRsa ? RSA.Create(2048) : null;
        var request = elliptic is not null ? new CertificateRequest(subject, elliptic, HashAlgorithmName.SHA256)
            : new CertificateRequest(subject, rsa!, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], false));
        if (dnsName is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(dnsName);
            request.CertificateExtensions.Add(names.Build(critical: true));
        }

        using var signed = Sign(request, from ?? From, until ?? From.AddYears(4));
        return elliptic is not null ? signed.CopyWithPrivateKey(elliptic) : signed.CopyWithPrivateKey(rsa!);
    }

    public void Dispose()
    {
        key.Dispose();
        Certificate.Dispose();
    }

    private X509Certificate2 Sign(CertificateRequest request, DateTimeOffset from, DateTimeOffset until) =>
        request.Create(Certificate.SubjectName, X509SignatureGenerator.CreateForECDsa(key), from, until, [++serial]);
}
