using System.IO.Pipelines;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Tests.Certificates;

/// <summary>A company's root with several CAs below it, and certificates that were lost.</summary>
public sealed class CertificateBansTests : IDisposable
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly TemporaryFolder folder = new();
    private readonly FakeTimeProvider time = new(DateTimeOffset.UtcNow);
    private readonly LinkMetrics metrics = new(null);
    private readonly CertificateIssuer root;
    private readonly CertificateIssuer ours;
    private readonly ConnectionSecurity silo;

    public CertificateBansTests()
    {
        root = CertificateIssuer.Create("Company", Now, Year);
        ours = root.CreateIntermediate("MultiDc", Now, Year);
        var options = OptionsOf(ours, ours.IssueForSilos("east.dc.multidc", Now, Year));
        options.Tls.IssuersFile = Write("issuers.pem", ours.Authority.ExportCertificatePem());
        options.Tls.RevokedFile = Write("revoked.txt", "");
        silo = ConnectionSecurity.OfSilo(options, time, metrics, NullLoggerFactory.Instance);
    }

    private DateTimeOffset Now => time.GetUtcNow();

    public void Dispose()
    {
        silo.Dispose();
        metrics.Dispose();
        folder.Dispose();
    }

    [Fact]
    public async Task Only_the_named_issuers_count_whatever_others_call_themselves()
    {
        Assert.Null((await ConnectAsync(ours, ours.IssueForClient("admin", Now, Year))).Refusal);
        CertificateIssuer[] others = [root, root.CreateIntermediate("Printers", Now, Year), root.CreateIntermediate("MultiDc", Now, Year)];
        foreach (var other in others)
        {
            var certificate = other.IssueForClient("admin", Now, Year);
            Assert.Contains("Tls:IssuersFile", (await ConnectAsync(other, certificate)).Refusal, StringComparison.Ordinal);

            // Logins and the console check in this way.
            var trusted = silo.Files!.Current.Authorities;
            var problem = CertificateCheck.Find(certificate, [other.Authority], trusted, CertificateUsage.Client, [], Now);
            Assert.Contains("Tls:IssuersFile", problem?.Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_revoked_certificate_loses_its_connection_and_its_successor_keeps_working()
    {
        var (lost, successor) = (ours.IssueForClient("admin", Now, Year), ours.IssueForClient("admin", Now, Year));
        var (ofLost, ofSuccessor) = ((await ConnectAsync(ours, lost)).AtSilo, (await ConnectAsync(ours, successor)).AtSilo);
        Assert.False(ofLost.IsAborted);

        Write("revoked.txt", $"# the laptop\nserial={lost.SerialNumber}\n");
        time.Advance(CertificateFiles.Period);
        time.Advance(CertificateFiles.Settling);
        Assert.Equal((true, false), (ofLost.IsAborted, ofSuccessor.IsAborted));
        Assert.Contains("your certificate is revoked", (await ConnectAsync(ours, lost)).Refusal, StringComparison.Ordinal);
        Assert.Null((await ConnectAsync(ours, successor)).Refusal);
    }

    [Fact]
    public async Task A_connection_ends_when_its_certificate_expires()
    {
        var brief = ours.IssueForClient("admin", Now, TimeSpan.FromMinutes(10));
        var ofBrief = (await ConnectAsync(ours, brief)).AtSilo;
        var ofOther = (await ConnectAsync(ours, ours.IssueForClient("admin", Now, Year))).AtSilo;

        time.Advance(CertificateCheck.EndOf(brief) - Now);
        Assert.False(ofBrief.IsAborted);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((true, false), (ofBrief.IsAborted, ofOther.IsAborted));
    }

    [Fact]
    public async Task A_connection_ends_when_its_CA_is_no_longer_trusted()
    {
        var connection = (await ConnectAsync(ours, ours.IssueForClient("admin", Now, Year))).AtSilo;
        var next = CertificateIssuer.Create("Company", Now, Year);
        Write($"{silo.Files!.Current.Own.SerialNumber}.pem", CertificateIssuer.PemOf(next.IssueForSilos("east.dc.multidc", Now, Year)));
        Write("issuers.pem", $"{ours.Authority.ExportCertificatePem()}\n{next.Authority.ExportCertificatePem()}");

        Trust(root, next);
        Assert.False(connection.IsAborted);
        Trust(next);
        Assert.True(connection.IsAborted);

        void Trust(params CertificateIssuer[] roots)
        {
            Write("ca.pem", string.Join('\n', roots.Select(static one => one.Authority.ExportCertificatePem())));
            time.Advance(CertificateFiles.Period);
            time.Advance(CertificateFiles.Settling);
            Assert.Equal(roots.Length, silo.Files.Current.Authorities.All.Count);
        }
    }

    [Fact]
    public void Serial_numbers_are_read_as_tools_print_them()
    {
        var random = new Random(1);
        for (var i = 0; i < 200; i++)
        {
            var bytes = new byte[random.Next(1, 21)];
            random.NextBytes(bytes);
            bytes[0] |= 1;
            var (hex, pairs) = (Convert.ToHexString(bytes), BitConverter.ToString(bytes));
            string[] forms = [$"serial={hex}\r", $"00{hex} # lost", hex.TrimStart('0'), pairs.Replace('-', ':'), pairs.Replace('-', ' ')];
            Assert.All(forms, form => Assert.True(BansOf($"\n{form.ToLowerInvariant()}\n").IsRevoked(hex), form));
            Assert.False(BansOf($"{hex}00").IsRevoked(hex), hex);
        }
    }

    [Theory]
    [InlineData("admin")]
    [InlineData("0A1B 0C2D")]
    [InlineData("0A1B,0C2D")]
    [InlineData("serial=")]
    [InlineData("-----BEGIN X509 CRL-----")]
    public void A_line_that_is_no_serial_number_is_not_skipped(string line) => Assert.StartsWith(
        "line 2 of revoked.txt is not one serial number", Assert.Throws<CertificateFileException>(() => BansOf($"01\n{line}")).Message,
        StringComparison.Ordinal);

    private static CertificateBans BansOf(string revoked) =>
        CertificateBans.Create(new("", "", "", Revoked: "revoked.txt"), new("", "", "", "", revoked));

    // A client greets the silo, which answers, and keeps the connection.
    private async Task<(string? Refusal, Connection AtSilo)> ConnectAsync(CertificateIssuer issuer, X509Certificate2 certificate)
    {
        using var caller = ConnectionSecurity.OfClient(OptionsOf(issuer, certificate), time, metrics, NullLoggerFactory.Instance);
        var (there, back) = (new Pipe(), new Pipe());
        var far = new Connection(there, back);
        _ = silo.Accept(SiloPort.Gateway)(static async connection =>
        {
            await connection.Transport.Output.WriteAsync("hello, client"u8.ToArray());
            await new TaskCompletionSource().Task;
        })(far);
        var refusal = await Record.ExceptionAsync(() => caller.OpenToOwnCluster()(static async connection =>
        {
            await connection.Transport.Output.WriteAsync("hello, silo"u8.ToArray());
            await connection.Transport.Input.ReadAsync();
        })(new Connection(back, there)).WaitAsync(Patience));
        return (refusal?.Message, far);
    }

    private MultiDcTopologyOptions OptionsOf(CertificateIssuer issuer, X509Certificate2 certificate)
    {
        var options = new MultiDcTopologyOptions { Datacenter = "east", Datacenters = { new() { Name = "east" } } };
        options.Tls.CaFile = Write("ca.pem", root.Authority.ExportCertificatePem());
        options.Tls.CertificateFile =
            Write($"{certificate.SerialNumber}.pem", CertificateIssuer.PemOf(certificate) + issuer.Authority.ExportCertificatePem());
        return options;
    }

    private string Write(string name, string text)
    {
        var path = folder.File(name);
        File.WriteAllText(path, text);
        return path;
    }

    private sealed class Connection : DefaultConnectionContext, IDuplexPipe
    {
        public Connection(Pipe incoming, Pipe outgoing) =>
            (Input, Output, Transport, RemoteEndPoint) = (incoming.Reader, outgoing.Writer, this, new IPEndPoint(IPAddress.Loopback, 1));

        public PipeReader Input { get; }

        public PipeWriter Output { get; }

        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}
