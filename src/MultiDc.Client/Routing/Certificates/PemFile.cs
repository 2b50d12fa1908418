using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MultiDc.Routing.Certificates;

/// <summary>Reads files in PEM format, and says plainly what is wrong with them.</summary>
internal static class PemFile
{
    /// <summary>The greatest size of a file.</summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    private const string CertificateStart = "-----BEGIN CERTIFICATE-----";
    private const string EncryptedKeyMark = "ENCRYPTED";
    private const string KeyEnd = "PRIVATE KEY";
    private const string Rsa = "1.2.840.113549.1.1.1";
    private const string EllipticCurve = "1.2.840.10045.2.1";

    /// <exception cref="CertificateFileException">The file cannot be read.</exception>
    public static string Read(string path)
    {
        try
        {
            // A pipe or a device does not tell its length.
            using var file = File.OpenText(path);
            var (text, part) = (new StringBuilder(), new char[4096]);
            while (file.Read(part) is > 0 and var length)
            {
                if (text.Append(part, 0, length).Length > MaxBytes)
                {
                    throw new IOException($"it has more than {MaxBytes} bytes");
                }
            }

            // Files that were joined may lack the line break at their end, or have a byte-order mark. .NET would skip both neighbours.
            return text.Replace("\uFEFF", "").Replace("----------BEGIN ", "-----\n-----BEGIN ").ToString();
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new CertificateFileException(CertificateFault.Unreadable, $"{path} cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>All certificates of a text, in their order.</summary>
    /// <param name="path">The file, for messages.</param>
    /// <param name="pem">Its text.</param>
    /// <exception cref="CertificateFileException">There is none, or one is damaged.</exception>
    public static X509Certificate2Collection CertificatesOf(string path, string pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
        }
        catch (CryptographicException exception)
        {
            throw new CertificateFileException(
                CertificateFault.Unreadable, $"{path} has a damaged certificate: {exception.Message}", exception);
        }

        // .NET ignores what has no end, as in a file that is being written, and would silently trust fewer CAs.
        var begun = pem.Split(CertificateStart).Length - 1;
        return certificates.Count == 0
                ? throw new CertificateFileException(CertificateFault.Unreadable, $"{path} has no certificate{HintFor(pem, "x509")}")
            : certificates.Count < begun
                ? throw new CertificateFileException(
                    CertificateFault.Unreadable, $"{path} has {begun} certificates, but only {certificates.Count} of them are whole")
            : certificates;
    }

    /// <summary>The certificate of a text to which a private key belongs. It need not be the first one.</summary>
    /// <param name="path">The file of the certificate, for messages.</param>
    /// <param name="certificates">Its certificates.</param>
    /// <param name="keyPath">The file of the key, for messages.</param>
    /// <param name="key">Its text.</param>
    /// <returns>The certificate with its key, and the others.</returns>
    /// <exception cref="CertificateFileException">There is no key, or it belongs to another certificate.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Others) WithKey(
        string path, X509Certificate2Collection certificates, string keyPath, string key)
    {
        if (!key.Contains(KeyEnd, StringComparison.Ordinal))
        {
            throw new CertificateFileException(CertificateFault.Unreadable, $"{keyPath} has no private key{HintFor(key, "pkey")}");
        }

        if (key.Contains(EncryptedKeyMark, StringComparison.Ordinal))
        {
            throw new CertificateFileException(
                CertificateFault.Unreadable,
                $"the private key in {keyPath} is protected by a password. Store it without one: 'openssl pkey -in FILE' prints it so");
        }

        Exception? cause = null;
        foreach (var certificate in certificates)
        {
            try
            {
                var pair = X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
                return (ForTls(pair), [.. certificates.Where(other => other != certificate)]);
            }
            catch (Exception exception) when (exception is CryptographicException or ArgumentException)
            {
                cause ??= exception;
            }
        }

        if (certificates.FirstOrDefault(static one => one.GetKeyAlgorithm() is not (Rsa or EllipticCurve)) is { } unusable)
        {
            var kind = unusable.GetKeyAlgorithm() switch
            {
                "1.3.101.112" => "Ed25519",
                "1.3.101.113" => "Ed448",
                var other => unusable.PublicKey.Oid.FriendlyName ?? other,
            };
            throw new CertificateFileException(
                CertificateFault.Unreadable,
                $"the certificate {ForeignText.Quoted(unusable.Subject)} in {path} has a key of the type {kind}, which .NET cannot use "
                    + "for TLS. Get a certificate with an RSA or ECDSA key",
                cause);
        }

        throw new CertificateFileException(
            CertificateFault.OtherKey, $"the private key in {keyPath} does not belong to a certificate in {path}: {cause?.Message}", cause);
    }

    // TLS on Windows cannot use a key that exists only in memory.
    private static X509Certificate2 ForTls(X509Certificate2 pair) =>
        OperatingSystem.IsWindows() ? X509CertificateLoader.LoadPkcs12(pair.Export(X509ContentType.Pkcs12), null) : pair;

    // The binary formats begin with 0x30 and a byte above 0x7F, which is no text.
    private static string HintFor(string text, string command) => text is ['0', '\uFFFD', ..]
        ? $" in PEM format, but a binary one. 'openssl {command} -inform der -in FILE' converts it, or, if it is a .pfx or .p12 file, "
            + "'openssl pkcs12 -nodes -in FILE'"
        : " in PEM format";
}
