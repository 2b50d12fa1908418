using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using MultiDc.Access;
using MultiDc.Client.Identity;
using MultiDc.Routing.Certificates;

namespace MultiDc.Server.Access;

/// <summary>
/// Checks who a client is, by its certificate. The client signs a nonce, which any silo of the system can check: it holds the time, random
/// bytes and an HMAC, so silos remember nothing.
/// </summary>
internal sealed class CertificateLogin(string clusterId, string siloKey, TimeProvider time, LoginClock? agreed = null)
{
    private const byte Version = 1;
    private const int RandomBytes = 16;
    private const int SignedBytes = 1 + sizeof(long) + RandomBytes;
    private const int MaxCertificates = 8;
    private const int MaxCertificateBytes = 16 * 1024;
    private const string CommonName = "2.5.4.3";

    /// <summary>How long a client has to answer.</summary>
    public static readonly TimeSpan NonceLifetime = TimeSpan.FromMinutes(1);

    private readonly byte[] key = HMACSHA256.HashData(
        Encoding.UTF8.GetBytes(siloKey), Encoding.UTF8.GetBytes($"multidc login key 1\n{clusterId}"));

    /// <summary>Lists the DNS names in the certificates of this system's silos.</summary>
    public Func<IEnumerable<string>> SiloNames { get; init; } = static () => [];

    // Another silo may check the nonce. Certificates are checked by this machine's clock, as in the TLS handshake.
    private DateTimeOffset NonceTime => (agreed ?? time).GetUtcNow();

    /// <summary>True if a certificate, which must have been checked, has a DNS name of this system's silos.</summary>
    public bool IsOfSilo(X509Certificate2 certificate) =>
        SiloNames().ToArray() is { Length: > 0 } names && CertificateCheck.FindInName(certificate, names) is null;

    /// <summary>Creates a nonce.</summary>
    public byte[] CreateNonce()
    {
        var nonce = new byte[SignedBytes + HMACSHA256.HashSizeInBytes];
        nonce[0] = Version;
        BinaryPrimitives.WriteInt64LittleEndian(nonce.AsSpan(1), NonceTime.ToUnixTimeSeconds());
        RandomNumberGenerator.Fill(nonce.AsSpan(1 + sizeof(long), RandomBytes));
        HMACSHA256.HashData(key, nonce.AsSpan(..SignedBytes), nonce.AsSpan(SignedBytes..));
        return nonce;
    }

    /// <summary>Where the certificate of an accepted login comes from. Null if it is no longer valid.</summary>
    public CertificateOrigin? FindOrigin(ImmutableArray<ReadOnlyMemory<byte>> certificates, Authorities authorities)
    {
        List<X509Certificate2> chain = [.. certificates.Select(static one => X509CertificateLoader.LoadCertificate(one.Span))];
        try
        {
            return CertificateCheck.FindOrigin(chain[0], [.. chain.Skip(1)], authorities, CertificateUsage.Client, time.GetUtcNow());
        }
        finally
        {
            chain.ForEach(static certificate => certificate.Dispose());
        }
    }

    /// <summary>Finds out who has signed the nonce.</summary>
    /// <param name="nonce">The nonce.</param>
    /// <param name="certificates">The client's certificate, and those of intermediate authorities.</param>
    /// <param name="signature">The signature.</param>
    /// <param name="authorities">The authorities that this system trusts.</param>
    /// <returns>The user, or why there is none.</returns>
    public (string User, string? Problem) Check(
        ReadOnlySpan<byte> nonce, ImmutableArray<ReadOnlyMemory<byte>> certificates, ReadOnlySpan<byte> signature,
        Authorities authorities)
    {
        if (DescribeNonceProblem(nonce) is { } stale)
        {
            return ("", stale);
        }

        if (certificates.IsDefaultOrEmpty || certificates.Length > MaxCertificates
            || certificates.Any(static one => one.Length > MaxCertificateBytes))
        {
            return ("", $"a login needs 1 to {MaxCertificates} certificates of at most {MaxCertificateBytes} bytes");
        }

        var loaded = new List<X509Certificate2>();
        try
        {
            loaded.AddRange(certificates.Select(static one => X509CertificateLoader.LoadCertificate(one.Span)));
            var own = loaded[0];
            return !LoginSignature.IsValid(own, nonce, signature) ? ("", "the signature does not belong to the certificate")
                : UserOf(own, [.. loaded.Skip(1)], authorities);
        }
        catch (CryptographicException exception)
        {
            return ("", $"a certificate is not readable: {exception.Message}");
        }
        finally
        {
            loaded.ForEach(static certificate => certificate.Dispose());
        }
    }

    /// <summary>Finds out whose certificate it is. Somebody else must have seen the proof of its key.</summary>
    /// <returns>The user, or why there is none.</returns>
    public (string User, string? Problem) Check(ReadOnlySpan<byte> certificate, Authorities authorities, byte[][]? above = null)
    {
        above ??= [];
        if (certificate.Length > MaxCertificateBytes || above.Length > MaxCertificates
            || above.Any(static one => one is not { Length: <= MaxCertificateBytes }))
        {
            return ("", $"a certificate has at most {MaxCertificateBytes} bytes, and at most {MaxCertificates} CAs above it");
        }

        var loaded = new List<X509Certificate2>();
        try
        {
            using var own = X509CertificateLoader.LoadCertificate(certificate);
            loaded.AddRange(above.Select(static one => X509CertificateLoader.LoadCertificate(one)));
            return UserOf(own, [.. loaded], authorities);
        }
        catch (CryptographicException exception)
        {
            return ("", $"the certificate is not readable: {exception.Message}");
        }
        finally
        {
            loaded.ForEach(static one => one.Dispose());
        }
    }

    private (string User, string? Problem) UserOf(X509Certificate2 own, X509Certificate2Collection others, Authorities authorities) =>
        CertificateCheck.Find(own, others, authorities, CertificateUsage.Client, [], time.GetUtcNow()) is { } problem
            ? ("", $"the certificate {problem.Text}") : UserOrSiloNameOf(own);

    // Commands that run beside a silo use its certificate, which may have no subject. The name has no permissions unless they are granted.
    private (string User, string? Problem) UserOrSiloNameOf(X509Certificate2 own)
    {
        var named = NameOf(own);
        if (named.Problem is not null
            && SiloNames().FirstOrDefault(name => own.MatchesHostname(name, allowWildcards: false, allowCommonName: false)) is { } silo
            && AccessRole.DescribeUserProblem(silo) is null)
        {
            return (silo, null);
        }

        return named;
    }

    private string? DescribeNonceProblem(ReadOnlySpan<byte> nonce)
    {
        if (nonce.Length != SignedBytes + HMACSHA256.HashSizeInBytes || nonce[0] != Version
            || !CryptographicOperations.FixedTimeEquals(HMACSHA256.HashData(key, nonce[..SignedBytes]), nonce[SignedBytes..]))
        {
            return "the nonce is not from this system";
        }

        var age = NonceTime - DateTimeOffset.FromUnixTimeSeconds(BinaryPrimitives.ReadInt64LittleEndian(nonce[1..]));
        return age > NonceLifetime + Ticket.ClockTolerance || age < -Ticket.ClockTolerance ? "the nonce is too old. Try again" : null;
    }

    internal static (string User, string? Problem) NameOf(X509Certificate2 certificate)
    {
        string[] names = [.. certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(static part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
            .Select(static part => part.GetSingleElementValue() ?? "")];
        return names is not [var user] ? ("", "the certificate needs exactly one common name, which is the name of the user")
            : user == AccessRole.Everybody ? ("", $"'{user}' is not a valid user name")
            : AccessRole.DescribeUserProblem(user) is { } problem ? ("", $"the common name of the certificate: {problem}")
            : (user, null);
    }
}
