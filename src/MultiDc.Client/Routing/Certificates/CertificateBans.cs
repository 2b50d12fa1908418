using System.Collections.Frozen;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>Refuses certificates although they lead to a trusted root: those of other issuers, and revoked ones.</summary>
internal sealed class CertificateBans
{
    private readonly FrozenSet<string> issuerKeys;
    private readonly FrozenSet<string> revoked;

    private CertificateBans(X509Certificate2Collection issuers, IEnumerable<string> revoked)
    {
        Issuers = issuers;
        issuerKeys = issuers.Select(CertificateOrigin.KeyOf).ToFrozenSet(StringComparer.Ordinal);
        this.revoked = revoked.ToFrozenSet(StringComparer.Ordinal);
    }

    /// <summary>Refuses nobody.</summary>
    public static CertificateBans None { get; } = new([], []);

    /// <summary>The only CAs that may sign the certificates of silos and users. Empty: all.</summary>
    public X509Certificate2Collection Issuers { get; }

    /// <exception cref="CertificateFileException">A file cannot be used. The message is for operators.</exception>
    public static CertificateBans Create(CertificatePaths paths, CertificateTexts texts) => new(
        paths.Issuers.Length == 0 ? [] : PemFile.CertificatesOf(paths.Issuers, texts.Issuers),
        ReadSerialNumbers(paths.Revoked, texts.Revoked));

    /// <summary>The serial number as <c>openssl x509 -serial</c> prints it.</summary>
    public static string SerialNumberOf(X509Certificate2 certificate) => Normalized(certificate.SerialNumber);

    /// <param name="serialNumber">A result of <see cref="SerialNumberOf"/>.</param>
    public bool IsRevoked(string serialNumber) => revoked.Contains(serialNumber);

    /// <param name="issuerKey">A result of <see cref="CertificateOrigin.KeyOf"/>.</param>
    public bool AllowsIssuer(string issuerKey) => issuerKeys.Count == 0 || issuerKeys.Contains(issuerKey);

    /// <summary>Why a certificate is refused. Null if it is not.</summary>
    public CertificateProblem? Find(CertificateOrigin origin) =>
        IsRevoked(origin.SerialNumber)
            ? new(CertificateFault.Revoked, $"is revoked: Tls:RevokedFile has its serial number {origin.SerialNumber}")
        : !AllowsIssuer(origin.IssuerKey)
            ? new(
                CertificateFault.UnknownAuthority,
                $"was issued by {NameIssuerOf(origin)}, whose key is that of none of the CAs in Tls:IssuersFile: "
                    + AuthorityNames.List([.. Issuers], beside: origin.Issuer))
        : null;

    private string NameIssuerOf(CertificateOrigin origin) =>
        Issuers.Any(one => one.Subject == origin.Issuer) ? origin.IdentifiedIssuer : ForeignText.Quoted(origin.Issuer);

    // A line that is not understood stops the reading. Otherwise somebody would believe that a certificate is revoked.
    private static IEnumerable<string> ReadSerialNumbers(string path, string text)
    {
        const string Label = "serial=";
        foreach (var (index, line) in text.Split('\n').Index())
        {
            var written = line.Split('#')[0].Trim();
            if (written.Length == 0)
            {
                continue;
            }

            // Tools print bytes with colons or spaces between them. Two whole numbers in one line are a mistake.
            var parts = (written.StartsWith(Label, StringComparison.OrdinalIgnoreCase) ? written[Label.Length..] : written).Split(':', ' ');
            yield return parts.All(part => part.Length > 0 && part.All(char.IsAsciiHexDigit) && (parts.Length == 1 || part.Length == 2))
                ? Normalized(string.Concat(parts))
                : throw new CertificateFileException(
                    CertificateFault.Unreadable,
                    $"line {index + 1} of {path} is not one serial number, as 'openssl x509 -noout -serial -in FILE' prints it");
        }
    }

    // Tools differ in leading zeros.
    private static string Normalized(string digits) =>
        digits.TrimStart('0').ToUpperInvariant() is var bare && bare.Length % 2 == 1 ? $"0{bare}" : bare.PadLeft(2, '0');
}
