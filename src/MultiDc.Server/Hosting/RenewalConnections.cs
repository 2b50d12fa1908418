using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.Locks;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Access;
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Serving;
using Orleans.Connections.Security;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Serves the connections of <see cref="DirectRenewal"/>, behind TLS and instead of Orleans. Each carries one request. The application in
/// another silo of this cluster comes to the port for silos, because it knows no other.
/// </summary>
internal sealed partial class RenewalConnections(
    DirectRenewals renewals, AccessGate gate, ReceiveMemory memories, IOptions<MultiDcOptions> options, TimeProvider time,
    ILogger<RenewalConnections> logger)
{
    public static void AddServices(IServiceCollection services)
    {
        services.AddSingleton<DirectRenewals>().AddSingleton<RenewalConnections>();
        services.AddSingleton(static provider => OthersOf(provider.GetRequiredService<ISiloStatusOracle>()));
    }

    public static void Divert(IConnectionBuilder pipe) => pipe.Use(next => async connection =>
    {
        // FirstBytes has waited for as many bytes as the mark has.
        var first = await connection.Transport.Input.ReadAsync();
        var isRenewal = new SequenceReader<byte>(first.Buffer).IsNext(RenewalWire.Mark);
        connection.Transport.Input.AdvanceTo(first.Buffer.Start);
        if (!first.IsCanceled)
        {
            await (isRenewal ? pipe.ApplicationServices.GetRequiredService<RenewalConnections>().ServeAsync(connection) : next(connection));
        }
    });

    private static OwnSilos OthersOf(ISiloStatusOracle silos) => new(() => silos.GetApproximateSiloStatuses(onlyActive: true).Keys
        .Where(silo => !silo.Equals(silos.SiloAddress)).OrderBy(static silo => silo.GetConsistentHashCode())
        .Select(static silo => silo.Endpoint));

    // Nobody has logged in yet, so the declared length allocates nothing.
    private static async Task<RenewalRequest> ReadAsync(PipeReader input, IMessageMemory memory, CancellationToken cancellationToken)
    {
        while (true)
        {
            var read = await input.ReadAsync(cancellationToken);
            var arrived = read.Buffer;
            var bodyBytes = arrived.Length < RenewalWire.HeadBytes
                ? 0 : RenewalWire.BodyBytesOf(arrived.Slice(0, RenewalWire.HeadBytes).ToArray());
            await memory.GrowAsync(arrived, cancellationToken);
            if (arrived.Length >= RenewalWire.HeadBytes + bodyBytes)
            {
                var body = arrived.Slice(RenewalWire.HeadBytes, bodyBytes);
                var request = RenewalWire.DecodeRequest(body.ToArray());
                input.AdvanceTo(body.End);
                return request;
            }

            input.AdvanceTo(arrived.Start, arrived.End);
            if (read.IsCompleted || read.IsCanceled)
            {
                throw new EndOfStreamException();
            }
        }
    }

    private async Task ServeAsync(ConnectionContext connection)
    {
        using var patience = new CancellationTokenSource(FirstBytes.Patience, time);
        var memory = memories.For(connection);
        try
        {
            var request = await ReadAsync(connection.Transport.Input, memory, patience.Token);

            // It gets at most two answers for each lock.
            var answers = Channel.CreateUnbounded<RenewalAnswer>();
            _ = AnswerAsync(connection, request, answers.Writer, patience.Token);
            await foreach (var answer in answers.Reader.ReadAllAsync(patience.Token))
            {
                await connection.Transport.Output.WriteAsync(RenewalWire.Encode(answer), patience.Token);
            }

            // The caller hangs up first. Orleans would close the connection before all is sent.
            memory.Release();
            await connection.Transport.Input.CopyToAsync(Stream.Null, patience.Token);
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException or OperationCanceledException)
        {
            LogEnded(logger, connection.RemoteEndPoint, exception.Message);
        }
        finally
        {
            memory.Release();
            await patience.CancelAsync();
        }
    }

    private async Task AnswerAsync(
        ConnectionContext connection, RenewalRequest request, ChannelWriter<RenewalAnswer> answers, CancellationToken cancellationToken)
    {
        try
        {
            if (request.ClusterId == options.Value.ClusterId)
            {
                await renewals.RenewAsync(Identify(connection, request.Ticket), request, one => answers.TryWrite(one), cancellationToken);
            }
            else
            {
                answers.TryWrite(new(RenewalOutcome.Failed, [], "the silo belongs to another system"));
            }

            answers.TryWrite(new(RenewalOutcome.End, []));
            answers.Complete();
        }
        catch (Exception exception)
        {
            answers.Complete(exception);
        }
    }

    // A starved process cannot log in again when its ticket ends. But TLS has checked the certificate with which it would.
    // The application's own TLS does not count, because it may trust other authorities.
    private Caller Identify(ConnectionContext connection, byte[] ticket)
    {
        var caller = gate.Identify(ticket);
        return caller.Holder is null && options.Value.Tls.IsOn
            && connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate is { } certificate
            && CertificateLogin.NameOf(certificate) is (var user, null)
            ? new(TicketHolder.User, user)
            : caller;
    }

    [LoggerMessage(1310, LogLevel.Debug, "The direct renewal of locks for {Caller} has ended early: {Reason}")]
    private static partial void LogEnded(ILogger logger, EndPoint? caller, string reason);
}
