using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using MultiDc.Client.Identity;
using MultiDc.Routing.Certificates;

namespace MultiDc.Client.Tests.Certificates;

/// <summary>Certificates in the forms in which CAs, operating systems and other programs hand them out.</summary>
public sealed class FileFormTests : IDisposable
{
    private const string Name = "east.dc.multidc";
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    private readonly TemporaryFolder folder = new();
    private readonly CertificateIssuer root = CertificateIssuer.Create("root", Start, 10 * Year);
    private readonly CertificateIssuer between;
    private readonly X509Certificate2 own;

    public FileFormTests()
    {
        between = root.CreateIntermediate("between", Start, 5 * Year);
        own = between.IssueForSilos(Name, Start, Year);
    }

    public void Dispose() => folder.Dispose();

    [Fact]
    public void The_order_of_certificates_and_key_does_not_matter()
    {
        string[] parts =
            [own.ExportCertificatePem(), between.Authority.ExportCertificatePem(), root.Authority.ExportCertificatePem(), KeyOf(own)];
        foreach (var order in new[] { "0123", "3210", "1032", "2130" })
        {
            var read = Read(string.Join('\n', order.Select(digit => parts[digit - '0'])), root.Authority.ExportCertificatePem());
            Assert.Equal(own.Thumbprint, read.Own.Thumbprint);
            Assert.Equal("CN=between", Assert.Single(read.Context.IntermediateCertificates).Subject);
        }
    }

    [Fact]
    public void Text_of_other_systems_and_programs_is_read()
    {
        var text = $"Bag Attributes\n    friendlyName: east\nsubject=/CN=east\n{own.ExportCertificatePem()}\n"
            + $"{between.Authority.ExportCertificatePem()}\n"
            + $"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n{KeyOf(own)}\n";
        var trusted = root.Authority.ExportCertificatePem();
        Read(text, trusted);
        Read(text.ReplaceLineEndings("\r\n"), trusted.ReplaceLineEndings("\r\n"));
        Read(text, trusted, new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        Read(text, trusted, Encoding.Unicode);
    }

    [Fact]
    public void Keys_of_every_usual_kind_are_read()
    {
        using var elliptic = own.GetECDsaPrivateKey()!;
        var certificates = $"{own.ExportCertificatePem()}\n{between.Authority.ExportCertificatePem()}\n";
        var trusted = root.Authority.ExportCertificatePem();
        Read(certificates + elliptic.ExportECPrivateKeyPem(), trusted);

        using var rsa = RSA.Create(2048);
        var request = new CertificateRequest($"CN={Name}", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(Name);
        request.CertificateExtensions.Add(names.Build());
        using var key = between.Authority.GetECDsaPrivateKey()!;
        var issued = request.Create(between.Authority.SubjectName, X509SignatureGenerator.CreateForECDsa(key), Start, Start + Year, [1, 2]);
        certificates = $"{issued.ExportCertificatePem()}\n{between.Authority.ExportCertificatePem()}\n";
        Read(certificates + rsa.ExportRSAPrivateKeyPem(), trusted);
        Read(certificates + rsa.ExportPkcs8PrivateKeyPem(), trusted);
    }

    [Fact]
    public void What_cannot_be_read_is_told_with_the_command_that_converts_it()
    {
        var trusted = root.Authority.ExportCertificatePem();
        using var key = own.GetECDsaPrivateKey()!;
        var locked = key.ExportEncryptedPkcs8PrivateKeyPem("secret", new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000));
        Assert.Contains("protected by a password", Refusal($"{own.ExportCertificatePem()}\n{locked}", trusted), StringComparison.Ordinal);

        var path = folder.File("own.pfx");
        File.WriteAllBytes(path, own.Export(X509ContentType.Pkcs12));
        var paths = new CertificatePaths(path, path, Write("ca.pem", trusted, new UTF8Encoding(false)));
        var refusal = Assert.Throws<CertificateFileException>(() => CertificateSet.Read(paths, CertificateDemand.OfSilo(Name), Start));
        Assert.Contains("'openssl pkcs12 -nodes -in FILE'", refusal.Message, StringComparison.Ordinal);

        File.WriteAllBytes(path, own.RawData);
        refusal = Assert.Throws<CertificateFileException>(() => CertificateSet.Read(paths, CertificateDemand.OfSilo(Name), Start));
        Assert.Contains("'openssl x509 -inform der -in FILE'", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Some companies hand out a file with all of their CAs, and certificates without any.</summary>
    [Fact]
    public void CAs_between_the_certificate_and_the_root_can_stand_in_the_file_of_CAs()
    {
        var read = Read(
            $"{own.ExportCertificatePem()}\n{KeyOf(own)}",
            $"{between.Authority.ExportCertificatePem()}\n{root.Authority.ExportCertificatePem()}");
        Assert.Equal("CN=between", Assert.Single(read.Context.IntermediateCertificates).Subject);

        // Its user also logs in with it at silos that know only the root.
        Assert.Equal("CN=between", Assert.Single(LoginCertificate.Of(read).Intermediates).Subject);
    }

    /// <summary>A CA that is renewed with the same name and key leaves both certificates in many files.</summary>
    [Fact]
    public void An_old_certificate_of_the_same_CA_does_no_harm()
    {
        using var key = root.Authority.GetECDsaPrivateKey()!;
        var request = new CertificateRequest(root.Authority.SubjectName, key, HashAlgorithmName.SHA256);
        foreach (var extension in root.Authority.Extensions)
        {
            request.CertificateExtensions.Add(extension);
        }

        var ended = request.CreateSelfSigned(Start - (10 * Year), Start - Year).ExportCertificatePem();
        var present = root.Authority.ExportCertificatePem();
        var text = $"{own.ExportCertificatePem()}\n{between.Authority.ExportCertificatePem()}\n{KeyOf(own)}";
        Read(text, $"{ended}\n{present}");
        Read(text, $"{present}\n{ended}");
    }

    private static string KeyOf(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        return key.ExportPkcs8PrivateKeyPem();
    }

    private CertificateSet Read(string certificate, string authorities, Encoding? encoding = null)
    {
        encoding ??= new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        var path = Write("own.pem", certificate, encoding);
        return CertificateSet.Read(new(path, path, Write("ca.pem", authorities, encoding)), CertificateDemand.OfSilo(Name), Start);
    }

    private string Refusal(string certificate, string authorities) =>
        Assert.Throws<CertificateFileException>(() => Read(certificate, authorities)).Message;

    private string Write(string name, string text, Encoding encoding)
    {
        var path = folder.File(name);
        File.WriteAllText(path, text, encoding);
        return path;
    }
}
