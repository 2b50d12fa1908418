using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>Names CAs in messages. A renewed CA often keeps its name, so CAs that share one also get their fingerprints.</summary>
internal static class AuthorityNames
{
    private const int ShownBytes = 8;

    /// <summary>The first few CAs.</summary>
    /// <param name="authorities">The CAs.</param>
    /// <param name="beside">The name of another CA in the same message.</param>
    public static string List(IReadOnlyList<X509Certificate2> authorities, string? beside = null)
    {
        var namesakesFirst = authorities.OrderBy(one => one.Subject != beside);
        return ForeignText.Join(namesakesFirst.Select(one => IsAmbiguous(one) ? Identify(one) : ForeignText.Quoted(one.Subject)));

        bool IsAmbiguous(X509Certificate2 one) => one.Subject == beside || authorities.Count(other => other.Subject == one.Subject) > 1;
    }

    /// <summary>The issuer of a certificate. A root CA is not sent in a handshake, so only the identifier of its key is known.</summary>
    public static string OfIssuer(X509Certificate2 certificate, IReadOnlyList<X509Certificate2> trusted)
    {
        var name = ForeignText.Quoted(certificate.Issuer);
        if (trusted.All(one => one.Subject != certificate.Issuer))
        {
            return name;
        }

        var key = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
        return key is { } known ? $"{name} (key ID {Abbreviate(known.Span)})" : $"{name} (with another key)";
    }

    /// <summary>The name of a CA with its fingerprint and key identifier, as <c>openssl x509</c> prints them.</summary>
    public static string Identify(X509Certificate2 authority)
    {
        var fingerprint = $"SHA-256 fingerprint {Abbreviate(authority.GetCertHash(HashAlgorithmName.SHA256))}";
        var key = authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault();
        var marks = key is null ? fingerprint : $"key ID {Abbreviate(key.SubjectKeyIdentifierBytes.Span)}, {fingerprint}";
        return $"{ForeignText.Quoted(authority.Subject)} ({marks})";
    }

    private static string Abbreviate(ReadOnlySpan<byte> bytes) =>
        BitConverter.ToString(bytes[..Math.Min(bytes.Length, ShownBytes)].ToArray()).Replace('-', ':');
}
