using System.Collections.Frozen;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>The CAs that a process trusts. Those of the machine do not count.</summary>
internal sealed class Authorities
{
    private readonly X509Certificate2Collection roots = [];
    private readonly X509Certificate2Collection intermediates = [];
    private readonly FrozenSet<string> rootKeys;

    /// <param name="path">The file, for messages.</param>
    /// <param name="pem">Its text. It may hold several CAs.</param>
    /// <exception cref="CertificateFileException">There is no root CA, or something is damaged.</exception>
    public Authorities(string path, string pem)
    {
        foreach (var certificate in PemFile.CertificatesOf(path, pem))
        {
            (IsRoot(certificate) ? roots : intermediates).Add(certificate);
        }

        if (roots.Count == 0)
        {
            throw new CertificateFileException(
                CertificateFault.Unreadable, $"{path} has no root CA, which is one that has signed itself. Add the root of {Names}");
        }

        rootKeys = roots.Select(CertificateOrigin.KeyOf).ToFrozenSet(StringComparer.Ordinal);
    }

    /// <summary>Which of their certificates do not count.</summary>
    public CertificateBans Bans { get; init; } = CertificateBans.None;

    /// <summary>Their names, for messages.</summary>
    public string Names => AuthorityNames.List(All);

    /// <summary>The roots, and then the intermediate CAs.</summary>
    public IReadOnlyList<X509Certificate2> All => [.. roots, .. intermediates];

    /// <summary>Those that others have issued. They may be missing in the file of a certificate.</summary>
    public X509Certificate2Collection Intermediates => intermediates;

    /// <summary>When the last root ends. No certificate can be valid for longer.</summary>
    public DateTimeOffset End => roots.Max(CertificateCheck.EndOf);

    /// <exception cref="CertificateFileException">The file cannot be used.</exception>
    public static Authorities Read(string path) => new(path, PemFile.Read(path));

    /// <summary>True if both CAs of a <see cref="CertificateOrigin"/> are trusted.</summary>
    public bool Trusts(string issuerKey, string rootKey) => rootKeys.Contains(rootKey) && Bans.AllowsIssuer(issuerKey);

    /// <summary>Why a certificate that was accepted earlier may no longer be used. Null if it may.</summary>
    public CertificateProblem? FindProblem(CertificateOrigin origin, DateTimeOffset now)
    {
        if (now > origin.End)
        {
            return new(CertificateFault.Expired, $"has expired: it was valid until {origin.End:u}, and here it is {now:u}");
        }

        return rootKeys.Contains(origin.RootKey)
            ? Bans.Find(origin)
            : new(CertificateFault.UnknownAuthority, $"was issued by {origin.IdentifiedIssuer}, which is no longer trusted here");
    }

    /// <summary>How certificates of others are checked: only against these CAs, and without any question to the network.</summary>
    /// <param name="usage">What the certificate must be for.</param>
    /// <param name="now">The time of the check.</param>
    public X509ChainPolicy CreatePolicy(CertificateUsage usage, DateTimeOffset now)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            VerificationTime = now.UtcDateTime,
        };
        policy.CustomTrustStore.AddRange(roots);
        policy.ExtraStore.AddRange(intermediates);
        policy.ExtraStore.AddRange(Bans.Issuers);
        policy.ApplicationPolicy.Add(new Oid(usage == CertificateUsage.Server ? CertificateUsages.ServerOid : CertificateUsages.ClientOid));
        return policy;
    }

    private static bool IsRoot(X509Certificate2 certificate) =>
        certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);
}

/// <summary>What a certificate is used for in a connection.</summary>
internal enum CertificateUsage
{
    /// <summary>Its owner was called.</summary>
    Server,

    /// <summary>Its owner has called.</summary>
    Client,
}

/// <summary>The marks of the usages in certificates.</summary>
internal static class CertificateUsages
{
    public const string ServerOid = "1.3.6.1.5.5.7.3.1";
    public const string ClientOid = "1.3.6.1.5.5.7.3.2";
}
