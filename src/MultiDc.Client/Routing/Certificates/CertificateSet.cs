using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>Where the certificates of a process are.</summary>
/// <param name="Certificate">Its certificate, and the CAs between it and the root. Usually also its private key.</param>
/// <param name="Key">The private key. The same file, unless it stands apart.</param>
/// <param name="Authorities">The CAs that the process trusts.</param>
/// <param name="Issuers">The only CAs that may sign certificates. Empty: there is no such file.</param>
/// <param name="Revoked">The serial numbers of revoked certificates. Empty: there is no such file.</param>
internal sealed record CertificatePaths(string Certificate, string Key, string Authorities, string Issuers = "", string Revoked = "");

/// <summary>What the certificate of a process must be good for.</summary>
/// <param name="Usages">Silos call and are called. Clients only call.</param>
/// <param name="Names">It must have one of these DNS names. Empty: any name will do.</param>
internal sealed record CertificateDemand(IReadOnlyList<CertificateUsage> Usages, IReadOnlyCollection<string> Names)
{
    /// <summary>For a client.</summary>
    public static readonly CertificateDemand OfClient = new([CertificateUsage.Client], []);

    /// <summary>For a silo.</summary>
    public static CertificateDemand OfSilo(params string[] names) => new([CertificateUsage.Server, CertificateUsage.Client], names);
}

/// <summary>The certificate of a process and the CAs that it trusts, as they were read and checked together. Never changed.</summary>
internal sealed class CertificateSet
{
    private CertificateSet(
        X509Certificate2 own, X509Certificate2Collection intermediates, Authorities authorities, DateTimeOffset authorityEnd)
    {
        (Own, Authorities, AuthorityEnd) = (own, authorities, authorityEnd);

        // Others may trust only the root, and not know the CAs between that stand in the file of CAs here.
        Context = SslStreamCertificateContext.Create(own, [.. intermediates, .. authorities.Intermediates], offline: true);
    }

    /// <summary>The certificate of the process, with its private key.</summary>
    public X509Certificate2 Own { get; }

    /// <summary>The trusted CAs.</summary>
    public Authorities Authorities { get; }

    /// <summary>What TLS presents: the certificate, and the CAs between it and the root.</summary>
    public SslStreamCertificateContext Context { get; }

    /// <summary>When the certificate ends.</summary>
    public DateTimeOffset OwnEnd => CertificateCheck.EndOf(Own);

    /// <summary>When the first of the CAs ends that vouch for it. Other CAs that are trusted do not matter.</summary>
    public DateTimeOffset AuthorityEnd { get; }

    /// <summary>When others end the connections that were opened with this certificate.</summary>
    public DateTimeOffset End => OwnEnd < AuthorityEnd ? OwnEnd : AuthorityEnd;

    /// <summary>Reads the files, and checks that they fit together and can be used now.</summary>
    /// <exception cref="CertificateFileException">They cannot be used. The message is for operators.</exception>
    public static CertificateSet Read(CertificatePaths paths, CertificateDemand demand, DateTimeOffset now) =>
        Create(paths, CertificateTexts.Read(paths), demand, now);

    /// <summary>The same for files that were read.</summary>
    /// <exception cref="CertificateFileException">They cannot be used. The message is for operators.</exception>
    public static CertificateSet Create(CertificatePaths paths, CertificateTexts texts, CertificateDemand demand, DateTimeOffset now)
    {
        try
        {
            return CreateChecked(paths, texts, demand, now);
        }
        catch (Exception exception)
            when (exception is CryptographicException or NotSupportedException or ArgumentException or InvalidOperationException)
        {
            // Such as a key on a curve that this machine does not know.
            throw new CertificateFileException(
                CertificateFault.Unreadable, $"the certificate in {paths.Certificate} cannot be used: {exception.Message}", exception);
        }
    }

    private static CertificateSet CreateChecked(
        CertificatePaths paths, CertificateTexts texts, CertificateDemand demand, DateTimeOffset now)
    {
        var (own, intermediates) = PemFile.WithKey(
            paths.Certificate, PemFile.CertificatesOf(paths.Certificate, texts.Certificate), paths.Key, texts.Key);
        var authorities = new Authorities(paths.Authorities, texts.Authorities) { Bans = CertificateBans.Create(paths, texts) };
        foreach (var usage in demand.Usages)
        {
            if (CertificateCheck.Find(own, intermediates, authorities, usage, demand.Names, now) is { } problem)
            {
                throw new CertificateFileException(problem.Fault, $"the certificate in {paths.Certificate} {problem.Text}");
            }
        }

        var end = CertificateCheck.FindAuthorityEnd(own, intermediates, authorities, demand.Usages[0], now);
        return new(own, intermediates, authorities, end ?? CertificateCheck.EndOf(own));
    }
}

/// <summary>The texts of the files of <see cref="CertificatePaths"/>.</summary>
internal sealed record CertificateTexts(string Certificate, string Key, string Authorities, string Issuers, string Revoked)
{
    /// <summary>Nothing of the private key.</summary>
    public override string ToString() => nameof(CertificateTexts);

    /// <exception cref="CertificateFileException">A file cannot be read.</exception>
    public static CertificateTexts Read(CertificatePaths paths)
    {
        var certificate = PemFile.Read(paths.Certificate);
        return new(
            certificate, paths.Key == paths.Certificate ? certificate : PemFile.Read(paths.Key), PemFile.Read(paths.Authorities),
            paths.Issuers.Length > 0 ? PemFile.Read(paths.Issuers) : "", paths.Revoked.Length > 0 ? PemFile.Read(paths.Revoked) : "");
    }
}
