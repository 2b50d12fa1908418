using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;
using MultiDc.Server.OrleansInternals;
using Orleans.Connections.Security;
using Orleans.Metadata;

namespace MultiDc.Server.Access.Gateway;

/// <summary>
/// Lets clients speak only for themselves. Orleans believes what a message says about its sender. So a client with altered libraries could
/// call grains as if it were a silo, or answer a silo's question before another silo does. Runs behind TLS, before Orleans.
/// It also keeps other users of MultiDc from the application's grains, whose calls carry no ticket.
/// </summary>
internal sealed class GatewayGuard(
    AccessKeeper keeper, AuditLog audit, ClientAddresses addresses, GrainTypeResolver types, IOptions<MultiDcOptions> settings,
    ApplicationAccess application, CertificateLogin login)
{
    private readonly byte[][] own =
    [
        .. typeof(GatewayGuard).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Grain)) && !type.IsAbstract)
            .Select(type => types.GetGrainType(type).AsSpan().ToArray()),
    ];

    private readonly byte[] clientPrefix = Encoding.UTF8.GetBytes(application.PrefixOf(SiloPort.Gateway));
    private readonly bool hasStreams = ClientCallFilter.IsListed(settings.Value.Access, ClientInterfaces.PubSub.FullName);

    /// <summary>Puts a guard before each connection of a client.</summary>
    public static void AddTo(IConnectionBuilder pipe) =>
        pipe.Use(next => connection => pipe.ApplicationServices.GetRequiredService<GatewayGuard>().RunAsync(connection, next));

    private async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var open = connection.Transport;
        var address = ClientAddresses.Of((connection.RemoteEndPoint as IPEndPoint)?.Address);
        var user = FindRestrictedUser(connection);
        IDisposable? noted = null;
        connection.Transport = new Guarded(new GuardedInput(open.Input, head =>
        {
            Check(head, address, user);
            noted ??= MessageHead.FindClient(head) is { } client ? addresses.Add(client, address) : null;
        }), open.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = open;
            noted?.Dispose();
        }
    }

    // Null for another datacenter's silo, whose later release may have grains that are unknown here, and if nobody has a certificate.
    private string? FindRestrictedUser(ConnectionContext connection)
    {
        if (!settings.Value.Tls.IsOn)
        {
            return null;
        }

        if (connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate is not { } certificate)
        {
            return "";
        }

        var isOfSilo = CertificateCheck.FindInName(certificate, [.. login.SiloNames()]) is null;
        return isOfSilo ? null : CertificateLogin.NameOf(certificate).User;
    }

    private string? FindApplicationProblem(ReadOnlySpan<byte> head, string? user)
    {
        if (user is null || !MessageHead.IsForApplication(head, own))
        {
            return null;
        }

        var isClient = user.Length > 0 && keeper.Policy.RightsOf(user, application.Keyspace).Covers(AccessRight.Write, clientPrefix);
        return isClient ? null : $"it has called a grain, but its certificate {application.DescribeLack(user, SiloPort.Gateway)}";
    }

    private void Check(ReadOnlySpan<byte> head, IPAddress? address, string? user)
    {
        if ((MessageHead.FindProblem(head, own, hasStreams) ?? FindApplicationProblem(head, user)) is not { } problem)
        {
            return;
        }

        var isServed = keeper.Mode != AccessMode.Enforce;
        audit.RefusedMessage(address, problem, isServed);
        if (!isServed)
        {
            throw new ConnectionAbortedException($"A client's connection was ended: {problem}");
        }
    }

    private sealed class Guarded(PipeReader input, PipeWriter output) : IDuplexPipe
    {
        public PipeReader Input => input;

        public PipeWriter Output => output;
    }
}
