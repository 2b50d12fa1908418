using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>What is needed to decide later whether a certificate whose chain was valid may still be used.</summary>
/// <param name="SerialNumber">Its serial number.</param>
/// <param name="Issuer">The name of the CA that has signed it, for messages.</param>
/// <param name="IssuerKey">Identifies the public key of that CA. Names prove nothing: a CA can create another one with any name.</param>
/// <param name="RootKey">Identifies the public key of the root CA.</param>
/// <param name="End">When the first certificate of the chain expires.</param>
internal sealed record CertificateOrigin(string SerialNumber, string Issuer, string IssuerKey, string RootKey, DateTimeOffset End)
{
    /// <summary>The size of a result of <see cref="KeyOf"/>, before it is written in hexadecimal.</summary>
    public const int KeyBytes = 16;

    /// <summary>The name of the issuer with its fingerprint.</summary>
    public string IdentifiedIssuer { get; private init; } = ForeignText.Quoted(Issuer);

    /// <param name="chain">A chain that was built without a fault.</param>
    public static CertificateOrigin Of(X509Chain chain)
    {
        X509Certificate2[] all = [.. chain.ChainElements.Select(static element => element.Certificate)];
        var issuer = all[Math.Min(1, all.Length - 1)];
        return new(CertificateBans.SerialNumberOf(all[0]), issuer.Subject, KeyOf(issuer), KeyOf(all[^1]), all.Min(CertificateCheck.EndOf))
        {
            IdentifiedIssuer = AuthorityNames.Identify(issuer),
        };
    }

    /// <summary>A short hash of a CA's public key. Login tickets contain it.</summary>
    public static string KeyOf(X509Certificate2 authority) =>
        Convert.ToHexString(SHA256.HashData(authority.PublicKey.ExportSubjectPublicKeyInfo()), 0, KeyBytes);
}
