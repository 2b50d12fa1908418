using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace MultiDc.Routing.Certificates;

/// <summary>Finds out whether a certificate may be used, and if not, why.</summary>
internal static class CertificateCheck
{
    private const X509ChainStatusFlags Unknown =
        X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.NotSignatureValid;

    /// <summary>Checks dates, CA, bans, usage and name.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="intermediates">Certificates of CAs that came with it.</param>
    /// <param name="authorities">The trusted CAs.</param>
    /// <param name="usage">What it is used for.</param>
    /// <param name="names">It must have one of these DNS names. Empty: any name will do.</param>
    /// <param name="now">The time.</param>
    /// <returns>Why it must not be used. Null if it may.</returns>
    public static CertificateProblem? Find(
        X509Certificate2 certificate,
        X509Certificate2Collection? intermediates,
        Authorities authorities,
        CertificateUsage usage,
        IReadOnlyCollection<string> names,
        DateTimeOffset now)
    {
        using var chain = new X509Chain { ChainPolicy = authorities.CreatePolicy(usage, now) };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates ?? []);
        return Build(chain, certificate)
            ? authorities.Bans.Find(CertificateOrigin.Of(chain)) ?? FindInName(certificate, names)
            : Describe(chain, certificate, authorities, usage, now);
    }

    /// <summary>
    /// Why a certificate has none of the names. Null if it has one. Nobody looks these names up, so they need not be names of hosts: a
    /// datacenter's name may end with a hyphen.
    /// </summary>
    public static CertificateProblem? FindInName(X509Certificate2 certificate, IReadOnlyCollection<string> names) =>
        names.Count == 0 || DnsNamesOf(certificate).Intersect(names, StringComparer.OrdinalIgnoreCase).Any() ? null
            : new(
                CertificateFault.WrongName,
                $"is for {NamesOf(certificate)}, and not for {string.Join(" or ", names.Select(ForeignText.Quoted))}");

    /// <summary>When the first of the CAs ends that vouch for a certificate. Null if none of the trusted ones does.</summary>
    public static DateTimeOffset? FindAuthorityEnd(
        X509Certificate2 certificate, X509Certificate2Collection intermediates, Authorities authorities, CertificateUsage usage,
        DateTimeOffset now)
    {
        using var chain = new X509Chain { ChainPolicy = authorities.CreatePolicy(usage, now) };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        return Build(chain, certificate)
            ? chain.ChainElements.Skip(1).Select(static element => EndOf(element.Certificate)).DefaultIfEmpty(EndOf(certificate)).Min()
            : null;
    }

    /// <summary>Where a certificate comes from. Null if it has no valid chain to a trusted CA.</summary>
    public static CertificateOrigin? FindOrigin(
        X509Certificate2 certificate, X509Certificate2Collection intermediates, Authorities authorities, CertificateUsage usage,
        DateTimeOffset now)
    {
        using var chain = new X509Chain { ChainPolicy = authorities.CreatePolicy(usage, now) };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        return Build(chain, certificate) ? CertificateOrigin.Of(chain) : null;
    }

    public static DateTimeOffset EndOf(X509Certificate2 certificate) => new DateTimeOffset(certificate.NotAfter).ToUniversalTime();

    // If a certificate does not name its issuer's key, OpenSSL tries only the first root with the issuer's name.
    private static bool Build(X509Chain chain, X509Certificate2 certificate)
    {
        if (chain.Build(certificate))
        {
            return true;
        }

        var roots = chain.ChainPolicy.CustomTrustStore;
        var issuer = chain.ChainElements is [.., var last] ? last.Certificate.Issuer : certificate.Issuer;
        X509Certificate2[] namesakes = [.. roots.Where(root => root.Subject == issuer)];
        if (namesakes.Length < 2)
        {
            return false;
        }

        foreach (var root in namesakes)
        {
            roots.Clear();
            roots.Add(root);
            if (chain.Build(certificate))
            {
                return true;
            }

            // This is its issuer, so the chain now shows what else is wrong.
            if (!chain.ChainStatus.Any(static one => (one.Status & Unknown) != 0))
            {
                return false;
            }
        }

        return false;
    }

    // Dates come first, because waiting or a new certificate cures them. A chain can have several faults.
    private static CertificateProblem Describe(
        X509Chain chain, X509Certificate2 certificate, Authorities authorities, CertificateUsage usage, DateTimeOffset now)
    {
        var faults = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);
        foreach (var each in chain.ChainElements.Select(static element => element.Certificate).Prepend(certificate))
        {
            var whose = each.Equals(certificate) ? "" : $"was issued by {ForeignText.Quoted(each.Subject)}, which ";
            if (now > EndOf(each))
            {
                return new(CertificateFault.Expired, $"{whose}has expired: it was valid until {At(EndOf(each))}, and here it is {At(now)}");
            }

            if (new DateTimeOffset(each.NotBefore) is var start && now < start)
            {
                return new(
                    CertificateFault.NotYetValid,
                    $"{whose}is not valid yet: it is valid from {At(start)}, and here it is {At(now)}. Are both clocks right?");
            }
        }

        return (faults & Unknown) != 0
                ? new(
                    CertificateFault.UnknownAuthority,
                    $"was issued by {AuthorityNames.OfIssuer(certificate, authorities.All)}, which is not one of the CAs that are trusted "
                        + $"here: {AuthorityNames.List(authorities.All, beside: certificate.Issuer)}")
            : faults.HasFlag(X509ChainStatusFlags.NotValidForUsage)
                ? new(
                    CertificateFault.WrongUsage,
                    $"is not for {(usage == CertificateUsage.Server ? "servers" : "clients")} (extended key usage)")
            : new(
                CertificateFault.Other,
                $"is not valid: {string.Join("; ", chain.ChainStatus.Select(static one => one.StatusInformation.Trim()))}");
    }

    private static string NamesOf(X509Certificate2 certificate) =>
        ForeignText.List(DnsNamesOf(certificate).DefaultIfEmpty(certificate.Subject));

    private static IEnumerable<string> DnsNamesOf(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(static one => one.EnumerateDnsNames());

    private static string At(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
}
