using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Tests.Tls;

/// <summary>Strangers decide how often they are refused, but not how much a silo logs.</summary>
public sealed class TlsReportTests : IDisposable
{
    private readonly FakeTimeProvider time = new();
    private readonly Meter meter = new("test");
    private readonly LogLines log = new();
    private readonly TlsReport report;

    public TlsReportTests() => report = new(new(meter, null, new(), time), time, log.Logger);

    public void Dispose() => meter.Dispose();

    private List<string> Lines => [.. log.Records.Select(static line => $"{line.Id.Id} {line.Message}")];

    /// <summary>Many clients call from one address if a router or a load balancer is between.</summary>
    [Fact]
    public void Each_certificate_at_an_address_is_logged_once_in_ten_minutes()
    {
        Refuse("ann");
        Refuse("ann");
        Refuse("ben");
        Assert.Equal(2, Lines.Count);
        time.Advance(TlsReport.Again);
        Refuse("ann");
        Assert.Equal(3, Lines.Count);
    }

    [Fact]
    public void Many_strangers_do_not_fill_the_log()
    {
        for (var i = 0; i < 10 * TlsReport.MaxTold; i++)
        {
            Refuse($"{i}");
        }

        Assert.Equal(TlsReport.MaxTold + 1, Lines.Count);
        Assert.StartsWith($"3024 More than {TlsReport.MaxTold} different connections were refused", Lines[^1], StringComparison.Ordinal);
        time.Advance(TlsReport.Again);
        Refuse("ann");
        Assert.Contains("because of ann", Lines[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void Who_still_needs_TLS_is_logged_if_the_silo_asks_for_it()
    {
        report.PlainBegins(SiloPort.Gateway, null);
        Assert.Empty(Lines);
        report.PlainBegins(SiloPort.Gateway, IPAddress.Loopback);
        report.PlainBegins(SiloPort.Gateway, IPAddress.Loopback);
        Assert.StartsWith("3025 127.0.0.1 still connects without TLS on the port Gateway", Assert.Single(Lines), StringComparison.Ordinal);
    }

    private void Refuse(string subject) => report.Refused(
        new(SiloPort.Gateway, IPAddress.Loopback, CertificateFault.Expired, subject), $"because of {subject}");
}
