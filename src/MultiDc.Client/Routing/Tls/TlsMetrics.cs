using System.Diagnostics.Metrics;
using MultiDc.Routing.Certificates;

namespace MultiDc.Routing.Tls;

/// <summary>What is measured about TLS.</summary>
internal sealed class TlsMetrics
{
    private readonly Counter<long> refusals;
    private readonly UpDownCounter<long> plain;

    /// <param name="meter">The meter of the process.</param>
    /// <param name="files">The certificates. Null if TLS is off.</param>
    /// <param name="limit">Knows how many connections begin.</param>
    /// <param name="time">The clock.</param>
    public TlsMetrics(Meter meter, CertificateFiles? files, HandshakeLimit limit, TimeProvider time)
    {
        refusals = meter.CreateCounter<long>(
            "multidc.tls.refusals", "{connection}", "Connections that were refused because of TLS, by port and fault.");
        plain = meter.CreateUpDownCounter<long>(
            "multidc.tls.plain_connections", "{connection}", "Open inbound connections without TLS. Counted only while TLS is on.");
        if (files is not null)
        {
            meter.CreateObservableGauge(
                "multidc.tls.handshakes",
                () => limit.Taken,
                "{connection}",
                "Inbound TLS handshakes in progress. The limit is 1000 in total, and 250 per address.");
            meter.CreateObservableGauge(
                "multidc.tls.time_left",
                () => TimeLeft(files.Current, time.GetUtcNow()),
                "s",
                "Time until the certificate of this process, or a CA in its chain, expires.");
        }
    }

    public void Refused(SiloPort port, CertificateFault fault) =>
        refusals.Add(1, new("port", port.ToString()), new("fault", fault.ToString()));

    public void AddPlain(SiloPort port, int change) => plain.Add(change, new KeyValuePair<string, object?>("port", port.ToString()));

    private static IEnumerable<Measurement<double>> TimeLeft(CertificateSet current, DateTimeOffset now) =>
    [
        new((current.OwnEnd - now).TotalSeconds, new KeyValuePair<string, object?>("certificate", "own")),
        new((current.AuthorityEnd - now).TotalSeconds, new KeyValuePair<string, object?>("certificate", "ca")),
    ];
}
