using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Certificates;

namespace MultiDc.Host.Tests.Commands;

public sealed class CertsCommandTests : IDisposable
{
    private readonly FakeTimeProvider time = new(new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero));
    private readonly TemporaryFolder temporary = new();
    private readonly CommandRun run;

    public CertsCommandTests() => run = new(new()) { Time = time };

    private string Folder => Path.Combine(temporary.Path, "certs");

    public void Dispose() => temporary.Dispose();

    [Fact]
    public async Task Init_makes_everything_for_a_start()
    {
        var (exitCode, output, error) = await RunAsync("init", "east", "west");
        Assert.Equal((0, ""), (exitCode, error));
        Assert.Equal(["ca.pem", "ca-key.pem", "east.pem", "west.pem", "admin.pem"], FilesIn(output));
        Assert.Equal(time.GetUtcNow().AddDays(365), Read("east", CertificateDemand.OfSilo("east.dc.multidc")).OwnEnd);
        Read("west", CertificateDemand.OfSilo("west.dc.multidc"));
        Assert.Equal("admin", Read("admin", CertificateDemand.OfClient).Own.GetNameInfo(X509NameType.SimpleName, false));

        // A client's certificate is not good enough for a silo.
        Assert.Throws<CertificateFileException>(() => Read("admin", CertificateDemand.OfSilo("admin")));

        // Clocks differ.
        time.SetUtcNow(time.GetUtcNow().AddMinutes(1));
        CertificateSet.Read(PathsOf("east"), CertificateDemand.OfClient, time.GetUtcNow().AddMinutes(-59));
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(Folder, "ca-key.pem")));
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(Folder, "east.pem")));
        }
    }

    [Fact]
    public async Task Init_does_not_replace_a_CA()
    {
        await RunAsync("init", "east");
        var before = File.ReadAllText(Path.Combine(Folder, "ca-key.pem"));
        var (exitCode, _, error) = await RunAsync("init", "east");
        Assert.Equal(73, exitCode);
        Assert.Contains("the folder has a CA already", error, StringComparison.Ordinal);
        Assert.Equal(before, File.ReadAllText(Path.Combine(Folder, "ca-key.pem")));
    }

    [Fact]
    public async Task Silos_and_clients_get_new_certificates()
    {
        await RunAsync("init", "east");
        Assert.Equal(["east.pem", "north.pem"], FilesIn((await RunAsync("silo", "east", "north", "--days", "30")).Out));
        Assert.Equal(time.GetUtcNow().AddDays(30), Read("east", CertificateDemand.OfSilo("east.dc.multidc")).OwnEnd);
        Assert.Equal(["shop.pem"], FilesIn((await RunAsync("client", "shop")).Out));
        Read("shop", CertificateDemand.OfClient);
    }

    [Fact]
    public async Task A_new_CA_is_trusted_beside_the_old_one()
    {
        await RunAsync("init", "east", "west");
        time.Advance(TimeSpan.FromDays(1));
        Assert.Equal(["ca.pem", "ca-key.pem"], FilesIn((await RunAsync("renew-ca")).Out));
        var old = Read("east", CertificateDemand.OfClient).Own.Issuer;
        await RunAsync("silo", "west");
        Assert.NotEqual(old, Read("west", CertificateDemand.OfClient).Own.Issuer);
    }

    [Fact]
    public async Task CAs_of_the_same_second_have_different_names()
    {
        await RunAsync("init", "east");
        var first = Read("east", CertificateDemand.OfClient).Own.Issuer;
        await RunAsync("renew-ca");
        await RunAsync("silo", "east");
        Assert.NotEqual(first, Read("east", CertificateDemand.OfClient).Own.Issuer);
    }

    [Fact]
    public async Task Former_CAs_are_forgotten_when_no_certificate_needs_them()
    {
        await RunAsync("init", "east", "west");
        time.Advance(TimeSpan.FromDays(1));
        await RunAsync("renew-ca");
        await RunAsync("silo", "east");
        var (exitCode, _, error) = await RunAsync("forget-ca");
        Assert.Equal(73, exitCode);
        Assert.Contains(": admin.pem, west.pem: not issued by the current CA", error, StringComparison.Ordinal);

        await RunAsync("silo", "west");
        await RunAsync("client", "admin");
        Assert.Equal(["ca.pem"], FilesIn((await RunAsync("forget-ca")).Out));
        Assert.Single(PemFile.CertificatesOf("ca.pem", File.ReadAllText(Path.Combine(Folder, "ca.pem"))));
        Read("west", CertificateDemand.OfSilo("west.dc.multidc"));
    }

    [Fact]
    public async Task A_clients_certificate_does_not_replace_that_of_silos()
    {
        await RunAsync("init", "east");
        var (exitCode, _, error) = await RunAsync("client", "east");
        Assert.Equal(73, exitCode);
        Assert.Contains("east.pem is the certificate of silos", error, StringComparison.Ordinal);
        await RunAsync("client", "shop");
        (exitCode, _, error) = await RunAsync("silo", "shop");
        Assert.Equal(73, exitCode);
        Assert.Contains("shop.pem is the certificate of a client", error, StringComparison.Ordinal);
        Read("east", CertificateDemand.OfSilo("east.dc.multidc"));
    }

    [Fact]
    public async Task A_CA_that_has_ended_issues_nothing()
    {
        await RunAsync("init", "east");
        time.Advance(TimeSpan.FromDays(4000));
        var (exitCode, _, error) = await RunAsync("silo", "east");
        Assert.Equal(73, exitCode);
        Assert.Contains("expired on 2039-12-30: create a new one with 'multidc certs renew-ca'", error, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync("renew-ca")).ExitCode);
        Assert.Equal(0, (await RunAsync("silo", "east")).ExitCode);
    }

    [Theory]
    [InlineData(2, "'East' is not a valid datacenter name", "init", "East")]
    [InlineData(2, "is not a valid user name", "client", "../east")]
    [InlineData(2, "ca.pem is the name of another file", "init", "us", "ca")]
    [InlineData(2, "ca-key.pem is the name of another file", "client", "ca-key")]
    [InlineData(73, "create a CA with 'multidc certs init'", "silo", "east")]
    public async Task What_is_wrong_is_told(int expected, string text, params string[] arguments)
    {
        var (exitCode, _, error) = await RunAsync(arguments);
        Assert.Contains(text, error, StringComparison.Ordinal);
        Assert.Equal(expected, exitCode);
        Assert.False(Directory.Exists(Folder));
    }

    private static IEnumerable<string> FilesIn(string output) =>
        output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => Path.GetFileName(line.Split("  ")[0]));

    private Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] arguments) =>
        run.RunAsync(["certs", .. arguments, "--folder", Folder]);

    private CertificateSet Read(string name, CertificateDemand demand) => CertificateSet.Read(PathsOf(name), demand, time.GetUtcNow());

    private CertificatePaths PathsOf(string name) =>
        new(Path.Combine(Folder, $"{name}.pem"), Path.Combine(Folder, $"{name}.pem"), Path.Combine(Folder, "ca.pem"));
}
