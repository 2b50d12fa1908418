using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// This silo's certificate. Its key stays in this process, and its hash is in the silo's record. So the right to write the application's
/// keys decides who is a peer, and nobody has to issue or exchange certificates.
/// </summary>
internal sealed class RelayIdentity : IDisposable
{
    private readonly X509Certificate2 certificate = Create();
    private readonly SslStreamCertificateContext context;

    public RelayIdentity() => context = SslStreamCertificateContext.Create(certificate, null, offline: true);

    public string Hash => HashOf(certificate);

    public static string HashOf(X509Certificate? certificate) => certificate?.GetCertHashString(HashAlgorithmName.SHA256) ?? "";

    public SslClientAuthenticationOptions AsClientOf(string hash) => new()
    {
        TargetHost = "multidc-relay",
        ClientCertificateContext = context,
        CertificateChainPolicy = Offline(),
        AllowTlsResume = false,
        RemoteCertificateValidationCallback = (_, shown, _, _) => HashOf(shown) == hash,
    };

    /// <summary>The listener checks the certificate after the handshake, because that may need a read.</summary>
    public SslServerAuthenticationOptions AsServer() => new()
    {
        ServerCertificateContext = context,
        ClientCertificateRequired = true,
        CertificateChainPolicy = Offline(),
        AllowTlsResume = false,
        RemoteCertificateValidationCallback = static (_, shown, _, _) => shown is not null,
    };

    public void Dispose() => certificate.Dispose();

    // A stranger's certificate must not make this silo fetch anything.
    private static X509ChainPolicy Offline() => new()
    {
        DisableCertificateDownloads = true,
        RevocationMode = X509RevocationMode.NoCheck,
        TrustMode = X509ChainTrustMode.CustomRootTrust,
    };

    private static X509Certificate2 Create()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var made = new CertificateRequest("CN=multidc-relay", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(20));

        // Windows' TLS takes only a key that was imported.
        return X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pkcs12), null);
    }
}
