using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Certificates;

namespace MultiDc.Client.Tests.Certificates;

/// <summary>Certificates as they come: whole, damaged, too old, of others, and exchanged while the process runs.</summary>
[Trait("Tier", "quick")]
public sealed class CertificateFilesTests : IDisposable
{
    private const string Name = "east.dc.multidc";
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);
    private static readonly CertificateDemand OfSilo = CertificateDemand.OfSilo(Name);

    private readonly TemporaryFolder folder = new();
    private readonly FakeTimeProvider time = new(Start);
    private readonly CertificateIssuer issuer = CertificateIssuer.Create("test", Start - (5 * Year), 15 * Year);
    private readonly LogLines log = new();
    private readonly CertificatePaths paths;

    public CertificateFilesTests()
    {
        paths = new(CreateSecret("own.pem"), folder.File("own.pem"), folder.File("ca.pem"));
        Trust(issuer);
        Use(issuer.IssueForSilos(Name, Start, Year));
    }

    public void Dispose() => folder.Dispose();

    private List<string> Lines => [.. log.Records.Select(static line => $"{line.Level}: {line.Message}")];

    [Fact]
    public void A_certificate_of_the_own_CA_can_be_used()
    {
        var read = CertificateSet.Read(paths, OfSilo, time.GetUtcNow());
        Assert.Equal(Start + Year, read.OwnEnd);
        Assert.Equal(Start + (10 * Year), read.AuthorityEnd);
        Assert.True(read.Own.HasPrivateKey);
    }

    [Fact]
    public void A_certificate_of_an_intermediate_CA_brings_it_along()
    {
        var between = issuer.CreateIntermediate("between", Start, 2 * Year);
        var own = between.IssueForSilos(Name, Start, Year);
        Use(own);
        Assert.Equal(CertificateFault.UnknownAuthority, Refusal().Fault);

        File.AppendAllText(paths.Certificate, between.Authority.ExportCertificatePem());
        Assert.Equal(Start + (2 * Year), CertificateSet.Read(paths, OfSilo, time.GetUtcNow()).AuthorityEnd);
    }

    [Fact]
    public void The_reason_of_a_refusal_is_told()
    {
        Use(issuer.IssueForSilos(Name, Start - (2 * Year), Year));
        Expect(CertificateFault.Expired, "has expired: it was valid until 2029-01-01 12:00:00 UTC, and here it is 2030-01-01 12:00:00 UTC");

        Use(issuer.IssueForSilos(Name, Start + TimeSpan.FromHours(2), Year));
        Expect(
            CertificateFault.NotYetValid,
            "is not valid yet: it is valid from 2030-01-01 13:00:00 UTC, and here it is 2030-01-01 12:00:00 UTC");

        Use(issuer.IssueForSilos("west.dc.multidc", Start, Year));
        Expect(CertificateFault.WrongName, "is for 'west.dc.multidc', and not for 'east.dc.multidc'");

        Use(issuer.IssueForClient("east.dc.multidc", Start, Year));
        Expect(CertificateFault.WrongUsage, "is not for servers");

        Use(CertificateIssuer.Create("other", Start, Year).IssueForSilos(Name, Start, Year));
        Expect(CertificateFault.UnknownAuthority, "was issued by 'CN=other', which is not one of the CAs that are trusted here: 'CN=test'");

        // The same name is not the same CA.
        Use(CertificateIssuer.Create("test", Start, Year).IssueForSilos(Name, Start, Year));
        Expect(CertificateFault.UnknownAuthority, "was issued by 'CN=test'");

        File.WriteAllText(
            paths.Certificate,
            $"{issuer.IssueForSilos(Name, Start, Year).ExportCertificatePem()}\n{KeyOf(issuer.IssueForSilos(Name, Start, Year))}");
        Expect(
            CertificateFault.OtherKey,
            $"the private key in {paths.Key} does not belong to a certificate in {paths.Certificate}");

        File.WriteAllText(paths.Certificate, issuer.IssueForSilos(Name, Start, Year).ExportCertificatePem());
        Expect(CertificateFault.Unreadable, "has no private key");

        File.WriteAllText(paths.Certificate, "no certificate");
        Expect(CertificateFault.Unreadable, "has no certificate");

        File.Delete(paths.Certificate);
        Expect(CertificateFault.Unreadable, "cannot be read");
    }

    [Fact]
    public void New_files_are_used_soon()
    {
        using var files = new CertificateFiles(paths, OfSilo, time, log.Logger);
        var before = files.Current;
        Wait();
        Assert.Same(before, files.Current);

        Use(issuer.IssueForSilos(Name, Start, 2 * Year));
        Wait();
        Assert.Equal(Start + (2 * Year), files.Current.OwnEnd);
        Assert.Single(Lines, static line => line.StartsWith("Information: New certificates are used", StringComparison.Ordinal));
    }

    [Fact]
    public void A_pair_that_does_not_fit_is_refused_once_and_the_old_one_kept()
    {
        var apart = paths with { Key = CreateSecret("own.key") };
        var next = issuer.IssueForSilos(Name, Start, 2 * Year);
        File.WriteAllText(apart.Key, File.ReadAllText(paths.Certificate));
        using var files = new CertificateFiles(apart, OfSilo, time, log.Logger);
        var before = files.Current;

        // Whoever writes two files writes one first.
        File.WriteAllText(apart.Certificate, next.ExportCertificatePem());
        Wait();
        Wait();
        Assert.Same(before, files.Current);
        Assert.StartsWith("Warning: New certificates are not used: the private key in", Assert.Single(Lines), StringComparison.Ordinal);

        File.WriteAllText(apart.Key, KeyOf(next));
        Wait();
        Assert.Equal(Start + (2 * Year), files.Current.OwnEnd);
    }

    [Fact]
    public void A_certificate_that_comes_too_early_is_used_when_it_is_valid()
    {
        using var files = new CertificateFiles(paths, OfSilo, time, log.Logger);
        Use(issuer.IssueForSilos(Name, Start + CertificateIssuer.Backdated + TimeSpan.FromMinutes(1), 2 * Year));
        Wait();
        Assert.Equal(Start + Year, files.Current.OwnEnd);
        Wait();
        Assert.NotEqual(Start + Year, files.Current.OwnEnd);
    }

    [Fact]
    public void A_new_CA_is_trusted_beside_the_old_one_before_it_replaces_it()
    {
        using var files = new CertificateFiles(paths, OfSilo, time, log.Logger);
        var next = CertificateIssuer.Create("next", Start, Year);

        // The own certificate is of the old one.
        Trust(next);
        Wait();
        Assert.Equal("'CN=test'", files.Current.Authorities.Names);

        Trust(next, issuer);
        Wait();
        Assert.Equal("'CN=next', 'CN=test'", files.Current.Authorities.Names);

        Use(next.IssueForSilos(Name, Start, Year));
        Trust(next);
        Wait();
        Assert.Equal("'CN=next'", files.Current.Authorities.Names);
    }

    [Fact]
    public void The_end_is_announced_once_a_day_for_a_month()
    {
        var files = new CertificateFiles(paths, OfSilo, time, log.Logger);

        // Its timer would look thousands of times on these days.
        files.Dispose();
        time.SetUtcNow(Start + Year - TimeSpan.FromDays(30));
        files.Look();
        Assert.Empty(Lines);
        time.Advance(TimeSpan.FromHours(1));
        files.Look();
        files.Look();
        Assert.Equal(
            $"Warning: The certificate in {paths.Certificate} ends in 29 days, on 2031-01-01 12:00:00Z. "
                + "Its connections end then: exchange it",
            Assert.Single(Lines));
        time.Advance(TimeSpan.FromHours(24));
        files.Look();
        Assert.Equal(2, Lines.Count);
        time.SetUtcNow(Start + Year + TimeSpan.FromDays(3));
        files.Look();
        Assert.Contains("has ended, on 2031-01-01", Lines[^1], StringComparison.Ordinal);
    }

    /// <summary>Whoever copies a file writes it bit by bit.</summary>
    [Fact]
    public void Files_that_are_being_written_are_not_used_yet()
    {
        var next = CertificateIssuer.Create("next", Start, Year);
        Trust(issuer, next);
        using var files = new CertificateFiles(paths, OfSilo, time, log.Logger);
        var third = CertificateIssuer.Create("third", Start, Year);
        Trust(issuer);
        time.Advance(CertificateFiles.Period);
        Trust(issuer, next, third);
        time.Advance(CertificateFiles.Settling);
        Assert.Equal("'CN=test', 'CN=next'", files.Current.Authorities.Names);
        time.Advance(CertificateFiles.Settling);
        Assert.Equal("'CN=test', 'CN=next', 'CN=third'", files.Current.Authorities.Names);
        Assert.DoesNotContain(Lines, static line => line.StartsWith("Warning", StringComparison.Ordinal));
    }

    [Fact]
    public void A_file_of_which_the_end_is_missing_is_refused()
    {
        Trust(issuer, CertificateIssuer.Create("next", Start, Year));
        File.WriteAllText(paths.Authorities, File.ReadAllText(paths.Authorities)[..^100]);
        Expect(CertificateFault.Unreadable, $"{paths.Authorities} has 2 certificates, but only 1 of them are whole");
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n\uFEFF")]
    public void Files_may_be_joined_without_a_line_break_or_with_their_byte_order_marks(string between)
    {
        var next = CertificateIssuer.Create("next", Start, Year);
        File.WriteAllText(paths.Authorities, issuer.Authority.ExportCertificatePem() + between + next.Authority.ExportCertificatePem());
        File.WriteAllText(paths.Certificate, File.ReadAllText(paths.Certificate).Replace("-\n-", $"-{between}-", StringComparison.Ordinal));
        Assert.Equal("'CN=test', 'CN=next'", CertificateSet.Read(paths, OfSilo, time.GetUtcNow()).Authorities.Names);
    }

    [Fact]
    public void A_key_of_a_type_that_cannot_be_used_is_named()
    {
        var key = new PublicKey(new("1.3.101.112"), null, new(new byte[32]));
        using var signer = System.Security.Cryptography.ECDsa.Create();
        var own = new CertificateRequest(new("CN=ed"), key, System.Security.Cryptography.HashAlgorithmName.SHA256)
            .Create(issuer.Authority.SubjectName, X509SignatureGenerator.CreateForECDsa(signer), Start, Start + Year, new byte[] { 1 });
        File.WriteAllText(paths.Certificate, $"{own.ExportCertificatePem()}\n{signer.ExportPkcs8PrivateKeyPem()}");
        Expect(CertificateFault.Unreadable, $"the certificate 'CN=ed' in {paths.Certificate} has a key of the type Ed25519");
    }

    [Fact]
    public void Each_reason_of_a_refusal_is_logged_once()
    {
        using var files = new CertificateFiles(paths, OfSilo, time, log.Logger);
        File.WriteAllText(paths.Certificate, "no certificate");
        Wait();
        Wait();
        File.WriteAllText(paths.Certificate, issuer.IssueForSilos(Name, Start, Year).ExportCertificatePem());
        Wait();
        Wait();
        Assert.Collection(
            Lines,
            static line => Assert.Contains("has no certificate", line, StringComparison.Ordinal),
            static line => Assert.Contains("has no private key", line, StringComparison.Ordinal));
    }

    /// <summary>A pipe is like a disk that hangs: who reads it waits until somebody writes.</summary>
    [Fact]
    public async Task While_the_disk_hangs_only_one_reading_waits_for_it()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        using var files = new CertificateFiles(paths, OfSilo, time, log.Logger);
        var text = File.ReadAllText(paths.Certificate);
        File.Delete(paths.Certificate);
        (await new TestProcess("mkfifo", paths.Certificate).RunAsync()).EnsureSuccess();

        Task[] readings = [Task.Run(files.Look), Task.Run(files.Look)];
        await await Task.WhenAny(readings).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Contains(readings, static reading => !reading.IsCompleted);
        File.WriteAllText(paths.Certificate, text);
        await Task.WhenAll(readings);
        Assert.Empty(Lines);
    }

    [Fact]
    public void A_key_that_everybody_can_read_is_told()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        const UnixFileMode OfGroup = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        File.SetUnixFileMode(paths.Key, OfGroup);
        var link = folder.File("link.pem");
        File.CreateSymbolicLink(link, paths.Key);
        new CertificateFiles(paths with { Key = link }, OfSilo, time, log.Logger).Dispose();
        Assert.Empty(Lines);
        File.SetUnixFileMode(paths.Key, OfGroup | UnixFileMode.OtherRead);
        new CertificateFiles(paths, OfSilo, time, log.Logger).Dispose();
        Assert.StartsWith("Warning: All users of this machine can use the private key", Assert.Single(Lines), StringComparison.Ordinal);
    }

    private string CreateSecret(string name)
    {
        var path = folder.File(name);
        File.WriteAllText(path, "");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return path;
    }

    // Until changed files are used.
    private void Wait()
    {
        time.Advance(CertificateFiles.Period);
        time.Advance(CertificateFiles.Settling);
    }

    private static string KeyOf(X509Certificate2 certificate)
    {
        var pem = CertificateIssuer.PemOf(certificate);
        return pem[pem.IndexOf("-----BEGIN PRIVATE", StringComparison.Ordinal)..];
    }

    private void Use(X509Certificate2 certificate) => File.WriteAllText(paths.Certificate, CertificateIssuer.PemOf(certificate));

    private void Trust(params CertificateIssuer[] issuers) =>
        File.WriteAllText(paths.Authorities, string.Join('\n', issuers.Select(static one => one.Authority.ExportCertificatePem())));

    private CertificateFileException Refusal() =>
        Assert.Throws<CertificateFileException>(() => CertificateSet.Read(paths, OfSilo, time.GetUtcNow()));

    private void Expect(CertificateFault fault, string text)
    {
        var refusal = Refusal();
        Assert.Contains(text, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(fault, refusal.Fault);
    }
}
