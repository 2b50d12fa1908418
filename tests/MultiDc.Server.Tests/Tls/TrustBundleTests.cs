using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;

namespace MultiDc.Server.Tests.Tls;

/// <summary>CAs with the same name and different keys, as cert-manager creates them.</summary>
public sealed class TrustBundleTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly CertificateIssuer[] namesakes =
        [.. Enumerable.Range(0, 3).Select(static _ => CertificateIssuer.Create("shop-ca", Now, TimeSpan.FromDays(9)))];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_bundle_accepts_the_certificates_of_its_CAs_and_not_those_of_a_third(bool namesIssuerKey)
    {
        var bundle = Trust(namesakes[0], namesakes[1]);
        Assert.Equal(
            [null, null, CertificateFault.UnknownAuthority], namesakes.Select(one => Check(Issue(one, namesIssuerKey), bundle)?.Fault));
    }

    [Fact]
    public async Task A_handshake_accepts_a_certificate_of_the_second_CA_that_does_not_name_its_key()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var calling = new TcpClient();
        await calling.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var called = await listener.AcceptTcpClientAsync();
        await using var server = new SslStream(called.GetStream());
        var serving = server.AuthenticateAsServerAsync(Issue(namesakes[1], namesIssuerKey: false));

        var own = CertificateIssuer.PemOf(Issue(namesakes[0], namesIssuerKey: true));
        var certificates = CertificateSet.Create(
            new("own", "own", "ca"), new(own, own, PemOf(namesakes[0], namesakes[1]), "", ""), CertificateDemand.OfClient, Now);
        var handshake = new Handshake(certificates, CertificateUsage.Server, new([CertificateUsage.Server], ["east"]), Now);
        await using var client = await handshake.DialAsync(calling.GetStream(), CancellationToken.None);
        await serving;
        Assert.Null(handshake.Problem);
    }

    [Fact]
    public void A_refusal_tells_CAs_with_the_same_name_apart()
    {
        var (trusted, renewed) = (namesakes[0].Authority, namesakes[1].Authority);
        Assert.Equal(
            $"was issued by 'CN=shop-ca' (key ID {KeyOf(renewed)}), which is not one of the CAs that are trusted here: "
            + $"'CN=shop-ca' (key ID {KeyOf(trusted)}, SHA-256 fingerprint {Beginning(SHA256.HashData(trusted.RawData))})",
            Check(Issue(namesakes[1], namesIssuerKey: true), Trust(namesakes[0]))?.Text);
    }

    private static string KeyOf(X509Certificate2 authority) =>
        Beginning(Convert.FromHexString(new X509SubjectKeyIdentifierExtension(authority.PublicKey, false).SubjectKeyIdentifier!));

    private static string Beginning(byte[] bytes) => string.Join(':', bytes.Take(8).Select(static one => $"{one:X2}"));

    private static Authorities Trust(params CertificateIssuer[] issuers) => new("ca.pem", PemOf(issuers));

    private static string PemOf(params CertificateIssuer[] issuers) =>
        string.Join('\n', issuers.Select(static one => one.Authority.ExportCertificatePem()));

    private static CertificateProblem? Check(X509Certificate2 certificate, Authorities trusted) =>
        CertificateCheck.Find(certificate, null, trusted, CertificateUsage.Client, [], Now);

    private static X509Certificate2 Issue(CertificateIssuer issuer, bool namesIssuerKey)
    {
        if (namesIssuerKey)
        {
            return issuer.IssueForClient("shop", Now, TimeSpan.FromDays(1));
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("east");
        var request = new CertificateRequest("CN=east", key, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } };
        return request.Create(issuer.Authority, Now.AddMinutes(-1), Now.AddDays(1), [1]).CopyWithPrivateKey(key);
    }
}
