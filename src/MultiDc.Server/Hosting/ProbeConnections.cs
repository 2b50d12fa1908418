using System.Buffers;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Routing.Tls;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics.Reconnecting;

namespace MultiDc.Server.Hosting;

/// <summary>Answers the probes of <see cref="LinkProber"/> at the gateway port, behind TLS and instead of Orleans.</summary>
internal sealed partial class ProbeConnections(
    SiloSettings settings, ILocalSiloDetails self, IClusterMembershipService membership, SiloAuthenticator gate, TimeProvider time,
    ILogger<ProbeConnections> logger)
{
    public static void Divert(IConnectionBuilder pipe) => pipe.Use(next => async connection =>
    {
        // FirstBytes has waited for as many bytes as the mark has.
        var first = await connection.Transport.Input.ReadAsync();
        var isProbe = new SequenceReader<byte>(first.Buffer).IsNext(ProbeWire.Mark);
        connection.Transport.Input.AdvanceTo(first.Buffer.Start);
        if (isProbe)
        {
            await pipe.ApplicationServices.GetRequiredService<ProbeConnections>().ServeAsync(connection);
        }
        else if (!first.IsCanceled)
        {
            await next(connection);
        }
    });

    private async Task ServeAsync(ConnectionContext connection)
    {
        using var patience = new CancellationTokenSource(FirstBytes.Patience, time);
        try
        {
            await using var input = connection.Transport.Input.AsStream(leaveOpen: true);
            var request = await ProbeWire.ReadRequestAsync(input, patience.Token);
            await connection.Transport.Output.WriteAsync(ProbeWire.Encode(Answer(request)), patience.Token);

            // The caller hangs up first. Orleans would close the connection before everything is sent.
            await input.CopyToAsync(Stream.Null, patience.Token);
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException or OperationCanceledException)
        {
            LogEnded(logger, connection.RemoteEndPoint, exception.Message);
        }
    }

    private ProbeAnswer Answer(ProbeRequest request)
    {
        var options = settings.Options;
        var knowsOpenSilo = membership.CurrentSnapshot.Members.Values
            .Any(member => member.Status != SiloStatus.Dead && member.SiloAddress.ToParsableString() == request.OpenSilo);
        return new(
            options.ClusterId, self.ClusterId, options.Datacenter, self.SiloAddress.ToParsableString(), knowsOpenSilo,
            gate.Prove(new(options.Datacenter), request.Challenge).ToArray());
    }

    [LoggerMessage(1835, LogLevel.Debug, "The link probe of {Caller} has ended early: {Reason}")]
    private static partial void LogEnded(ILogger logger, EndPoint? caller, string reason);
}
