using System.Security.Cryptography.X509Certificates;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;

namespace MultiDc.CommandLine.Certificates;

/// <summary>A folder with the system's own CA, and the certificates that it has issued.</summary>
/// <param name="path">The folder. It is created when it is needed.</param>
/// <param name="time">The clock.</param>
internal sealed class CertificateFolder(string path, TimeProvider time)
{
    private const string AuthorityFile = "ca.pem";
    private const string AuthorityKeyFile = "ca-key.pem";
    private const UnixFileMode OwnerOnly = PrivateFile.OwnerOnly;
    private const UnixFileMode Everybody = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private static readonly TimeSpan AuthorityLifetime = TimeSpan.FromDays(10 * 365);

    /// <summary>Makes a new CA. Certificates of earlier ones stay valid, because the file of CAs keeps them.</summary>
    /// <returns>The written files. The first one has the CAs to trust.</returns>
    /// <exception cref="CommandException">The folder cannot be used.</exception>
    public IReadOnlyList<CertificateFile> CreateAuthority()
    {
        var now = time.GetUtcNow();
        var issuer = CertificateIssuer.CreateUnique($"MultiDc CA {now:yyyy-MM-dd HH:mm:ss}", now, AuthorityLifetime);
        var trusted = File.Exists(At(AuthorityFile)) ? ReadText(AuthorityFile) : "";

        // The key comes last: what it signs is trusted by then.
        return
        [
            Write(
                AuthorityFile, $"{issuer.Authority.ExportCertificatePem()}\n{trusted}", Everybody,
                "the CAs to trust, for all silos and clients"),
            Write(
                AuthorityKeyFile, CertificateIssuer.PemOf(issuer.Authority), OwnerOnly,
                "the CA's private key. Keep it secret, and off the silos"),
        ];
    }

    /// <summary>Trusts only the present CA, and not those before it.</summary>
    /// <exception cref="CommandException">
    /// The folder cannot be used, or has certificates that nobody would trust any more.
    /// </exception>
    public CertificateFile ForgetAuthorities()
    {
        var present = ReadIssuer().Authority;
        string[] old =
        [
            .. Directory.EnumerateFiles(path, "*.pem").Select(static file => Path.GetFileName(file))
                .Where(file => file is not (AuthorityFile or AuthorityKeyFile) && !IsIssuedBy(present, FirstIn(file)))
                .Order(StringComparer.Ordinal),
        ];
        return old.Length == 0
            ? Write(AuthorityFile, $"{present.ExportCertificatePem()}\n", Everybody, "the only CA to trust, for all silos and clients")
            : throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{string.Join(", ", old)}: not issued by the current CA, so they would not be trusted. Create them again with 'multidc "
                + "certs silo' or 'certs client', or delete them");
    }

    /// <summary>True if there is a CA.</summary>
    public bool HasAuthority => File.Exists(At(AuthorityKeyFile));

    /// <summary>Issues a certificate for the silos of a datacenter, and replaces the former one.</summary>
    /// <exception cref="CommandException">The folder cannot be used.</exception>
    public CertificateFile IssueForSilos(string datacenter, TimeSpan lifetime)
    {
        RequireSameKind(datacenter, isOfSilos: true);
        return Write(
            $"{datacenter}.pem",
            ReadIssuer().IssueForSilos(ServerNames.Default.Of(datacenter), time.GetUtcNow(), lifetime),
            $"for the silos of datacenter {datacenter}");
    }

    /// <summary>Issues a certificate for a client, and replaces the former one.</summary>
    /// <exception cref="CommandException">The folder cannot be used.</exception>
    public CertificateFile IssueForClient(string user, TimeSpan lifetime)
    {
        RequireSameKind(user, isOfSilos: false);
        return Write($"{user}.pem", ReadIssuer().IssueForClient(user, time.GetUtcNow(), lifetime), $"for the client {user}");
    }

    // Silos that got a client's certificate instead of theirs would refuse it, and go on with the old one until that ends.
    private void RequireSameKind(string name, bool isOfSilos)
    {
        var file = $"{name}.pem";
        if (File.Exists(At(file)) && CertificateIssuer.IsForSilos(FirstIn(file)) != isOfSilos)
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{At(file)} is the certificate of {(isOfSilos ? "a client" : "silos")}. Choose another name, or another folder");
        }
    }

    private CertificateIssuer ReadIssuer()
    {
        if (!HasAuthority)
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable, $"{At(AuthorityKeyFile)} does not exist: create a CA with 'multidc certs init'");
        }

        var file = At(AuthorityKeyFile);
        var text = ReadText(AuthorityKeyFile);
        var (authority, _) = Try(() => PemFile.WithKey(file, PemFile.CertificatesOf(file, text), file, text));
        return CertificateCheck.EndOf(authority) is var end && end <= time.GetUtcNow()
            ? throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"the CA in {file} expired on {end:yyyy-MM-dd}: create a new one with 'multidc certs renew-ca'")
            : new(authority);
    }

    private X509Certificate2 FirstIn(string file) => Try(() => PemFile.CertificatesOf(At(file), PemFile.Read(At(file))))[0];

    private static bool IsIssuedBy(X509Certificate2 authority, X509Certificate2 certificate) =>
        certificate.IssuerName.RawData.AsSpan().SequenceEqual(authority.SubjectName.RawData);

    private string ReadText(string file) => Try(() => PemFile.Read(At(file)));

    private static T Try<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (CertificateFileException exception)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, exception.Message, exception);
        }
    }

    private CertificateFile Write(string file, X509Certificate2 certificate, string purpose) => Write(
        file, CertificateIssuer.PemOf(certificate), OwnerOnly, $"{purpose}, until {CertificateCheck.EndOf(certificate):yyyy-MM-dd}");

    // In one step, because a running silo may read the file at any time.
    private CertificateFile Write(string file, string text, UnixFileMode mode, string purpose)
    {
        var unfinished = At($".{file}.new");
        try
        {
            PrivateFolder.Create(path);
            File.Delete(unfinished);
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            using (var writer = new StreamWriter(PrivateFile.Open(unfinished, options, mode)))
            {
                writer.Write(text);
            }

            File.Move(unfinished, At(file), overwrite: true);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"{At(file)} cannot be written: {exception.Message}", exception);
        }

        return new(At(file), purpose);
    }

    private string At(string file) => Path.Combine(path, file);
}

/// <summary>A file that was written.</summary>
/// <param name="Path">The file.</param>
/// <param name="Purpose">What it is for.</param>
internal sealed record CertificateFile(string Path, string Purpose);
