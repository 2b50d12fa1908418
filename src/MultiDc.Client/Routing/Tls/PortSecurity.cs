using System.Net;
using Microsoft.AspNetCore.Connections;
using MultiDc.Routing.Certificates;

namespace MultiDc.Routing.Tls;

/// <summary>Decides who may use a port of this silo, and encrypts the connections.</summary>
/// <param name="port">The port.</param>
/// <param name="demand">What the certificates of callers must be good for.</param>
/// <param name="settings">Whether connections without TLS are accepted.</param>
/// <param name="files">The certificates of this silo.</param>
/// <param name="limit">Bounds how many connections begin at the same time.</param>
/// <param name="report">Counts and logs refusals.</param>
/// <param name="time">The clock.</param>
internal sealed class PortSecurity(
    SiloPort port, CertificateDemand demand, TlsSettings settings, CertificateFiles files, HandshakeLimit limit, TlsReport report,
    TimeProvider time)
{
    // Telling somebody why he is turned away takes up to a second. It must not become another way to hold connections.
    private readonly HandshakeLimit farewells = new(most: 100, mostOfAddress: 25);

    /// <summary>Runs a connection that somebody has opened.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="next">Runs it if the caller may use the port.</param>
    public async Task AcceptAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var address = AddressOf(connection);
        using var place = limit.TryTake(address);
        if (place is null)
        {
            report.Refused(new(port, address, CertificateFault.TooMany), "too many connections begin at the same time");
            using var farewell = farewells.TryTake(address);
            if (farewell is not null)
            {
                await RefusalNotice.SendAsync(connection, RefusalNotice.TooMany, time).ConfigureAwait(false);
            }

            return;
        }

        if (await FirstBytes.AreTlsAsync(connection.Transport.Input, time).ConfigureAwait(false) is not { } isTls)
        {
            return;
        }

        await (isTls ? EncryptAsync(address, connection, place, next) : AcceptPlainAsync(address, connection, place, next))
            .ConfigureAwait(false);
    }

    private async Task EncryptAsync(IPAddress address, ConnectionContext connection, IDisposable place, ConnectionDelegate next)
    {
        var certificates = files.Current;
        var handshake = new Handshake(certificates, CertificateUsage.Client, demand, time.GetUtcNow());
        await handshake.RunAsync(connection, async encrypted =>
        {
            if (handshake.Problem is { } problem)
            {
                report.Refused(new(port, address, problem.Fault, handshake.Subject), $"its certificate{handshake.Subject} {problem.Text}");
                var hint = port == SiloPort.Silo ? ". This port is only for silos of the same cluster" : "";
                await RefusalNotice.SendAsync(encrypted, $"your certificate {problem.Text}{hint}", time).ConfigureAwait(false);
                return;
            }

            // The caller still speaks first. Who has gone meanwhile, or hangs, is not kept.
            if (!await FirstBytes.HaveComeAsync(encrypted.Transport.Input, time).ConfigureAwait(false))
            {
                return;
            }

            place.Dispose();
            using var use = files.InUse.Add(handshake.Origin!, withdrawn =>
            {
                report.Refused(
                    new(port, address, withdrawn.Fault, handshake.Subject), $"its certificate{handshake.Subject} {withdrawn.Text}");
                connection.Abort(new($"its certificate {withdrawn.Text}"));
            }, CertificatesInUse.Renewal.Of(certificates, connection));
            try
            {
                await NoticeReader.RunAsync(encrypted, next).ConfigureAwait(false);
            }
            catch (TlsException exception)
            {
                // One end has refused the other. That is logged here, and is no error of the connection.
                var refusal = new Refusal(port, address, CertificateFault.Other, handshake.Subject) { Reason = exception.Message };
                report.Refused(refusal, exception.Message);
            }
        }).ConfigureAwait(false);
        if (!handshake.IsDone)
        {
            report.Refused(
                new(port, address, CertificateFault.Other),
                $"the TLS handshake failed: {handshake.Failure?.GetBaseException().Message.TrimEnd('.') ?? "the connection was closed"}");
        }
    }

    private async Task AcceptPlainAsync(IPAddress address, ConnectionContext connection, IDisposable place, ConnectionDelegate next)
    {
        if (!settings.TakesPlain)
        {
            report.Refused(new(port, address, CertificateFault.Missing, Refusal.Plain), "it does not use TLS");
            await RefusalNotice.SendAsync(
                connection, "only connections with TLS are accepted. Set MultiDc:Tls, or --ca and --identity of multidc", time)
                .ConfigureAwait(false);
            return;
        }

        place.Dispose();
        report.PlainBegins(port, settings.Mode == TlsMode.Dial ? address : null);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            report.PlainEnds(port);
        }
    }

    private static IPAddress AddressOf(ConnectionContext connection) =>
        connection.RemoteEndPoint is not IPEndPoint { Address: var address } ? IPAddress.None
            : address.IsIPv4MappedToIPv6 ? address.MapToIPv4()
            : address;
}
