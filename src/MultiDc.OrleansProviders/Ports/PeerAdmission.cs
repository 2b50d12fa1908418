using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using MultiDc.Client.OrleansInternals;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;

namespace MultiDc.OrleansProviders.Ports;

/// <summary>
/// Runs behind TLS, and keeps a connection only while the user at its other end belongs to the application. At the gateway, that end must
/// also speak only as a client.
/// </summary>
/// <param name="access">The rule.</param>
/// <param name="users">Knows the permissions.</param>
/// <param name="siloSubject">Returns the subject of this silo's own certificate. Null in an Orleans client.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class PeerAdmission(
    ApplicationAccess access, KnownUsers users, Func<string?> siloSubject, TimeProvider time, ILogger logger)
{
    /// <summary>How often an open connection is checked again.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <summary>A middleware that requires the permission for a port. An end that calls a silo requires that for the silo port.</summary>
    public Func<ConnectionDelegate, ConnectionDelegate> Require(SiloPort port) => next => connection => RunAsync(connection, port, next);

    /// <summary>Why the peer is refused, as the rest of a sentence about its certificate. Null if it is admitted.</summary>
    public async Task<string?> FindProblemAsync(PeerCertificate peer, SiloPort port)
    {
        if (await users.DescribeAsync(peer).ConfigureAwait(false) is { } user)
        {
            return access.FindProblem(user, port);
        }

        // Silos that could not reach each other during an outage of MultiDc would vote each other dead afterwards.
        var isOwnUser = peer.Subject.Length > 0 && peer.Subject == siloSubject();
        return isOwnUser ? null : "cannot be checked now, because MultiDc does not answer";
    }

    private async Task RunAsync(ConnectionContext connection, SiloPort port, ConnectionDelegate next)
    {
        var peer = connection.Features.Get<PeerCertificate>()!;
        if (await FindProblemAsync(peer, port).ConfigureAwait(false) is { } problem)
        {
            await RefusalNotice.SendAsync(connection, $"your certificate {problem}", time).ConfigureAwait(false);
            throw new TlsException($"its certificate {problem}", isMistake: true);
        }

        using var timer = new PeriodicTimer(Period, time);
        WatchAsync(connection, peer, port, timer).Ignore();
        if (port == SiloPort.Silo)
        {
            await next(connection).ConfigureAwait(false);
            return;
        }

        // Orleans believes what a message says about its sender, and so do call filters.
        await GuardedInput.RunAsync(connection, next, head => Check(head, connection, peer)).ConfigureAwait(false);
    }

    private void Check(ReadOnlySpan<byte> head, ConnectionContext connection, PeerCertificate peer)
    {
        if (MessageHead.FindProblemAtApplication(head) is { } problem)
        {
            LogEnded(logger, connection.RemoteEndPoint, ForeignText.Quoted(peer.Subject), $"was used at the gateway, and {problem}");
            throw new ConnectionAbortedException($"A client's connection was ended: {problem}");
        }
    }

    // It ends when the timer is disposed of.
    private async Task WatchAsync(ConnectionContext connection, PeerCertificate peer, SiloPort port, PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if (await FindProblemAsync(peer, port).ConfigureAwait(false) is { } problem)
            {
                LogEnded(logger, connection.RemoteEndPoint, ForeignText.Quoted(peer.Subject), problem);
                connection.Abort(new($"its certificate {problem}"));
                return;
            }
        }
    }

    [LoggerMessage(6380, LogLevel.Warning, "The connection with {Address} is closed, because its certificate {Subject} {Problem}")]
    private static partial void LogEnded(ILogger logger, EndPoint? address, string subject, string problem);
}
