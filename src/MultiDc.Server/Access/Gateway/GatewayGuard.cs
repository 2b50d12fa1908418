using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client.OrleansInternals;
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
internal sealed partial class GatewayGuard(
    AccessKeeper keeper, AuditLog audit, ClientAddresses addresses, GrainTypeResolver types, IOptions<MultiDcOptions> settings,
    ApplicationAccess application, CertificateLogin login, TimeProvider time, ILogger<GatewayGuard> logger)
{
    // The keeper's first attempt takes up to 2 seconds, and the next one follows within a second.
    private static readonly TimeSpan ReadinessTimeout = TimeSpan.FromSeconds(5);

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
        var address = ClientAddresses.Of((connection.RemoteEndPoint as IPEndPoint)?.Address);
        var user = FindRestrictedUser(connection);
        IDisposable? noted = null;
        try
        {
            await GuardedInput.RunAsync(connection, next, CheckAndNote, head => DelayUntilReady(head, user));
        }
        finally
        {
            noted?.Dispose();
        }

        void CheckAndNote(ReadOnlySpan<byte> head)
        {
            Check(head, address, user);
            noted ??= MessageHead.FindClient(head) is { } client ? addresses.Add(client, address) : null;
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

        return login.IsOfSilo(certificate) ? null : CertificateLogin.NameOf(certificate).User;
    }

    // Calls to MultiDc's own grains never wait, because they must also reach a silo whose system does not exist yet.
    private bool IsUndecided(ReadOnlySpan<byte> head, [NotNullWhen(true)] string? user) =>
        !keeper.IsReady && user is { Length: > 0 } && !keeper.Policy.IsAdministrator(user) && MessageHead.IsForApplication(head, own);

    private Task? DelayUntilReady(ReadOnlySpan<byte> head, string? user) =>
        keeper.Mode == AccessMode.Enforce && IsUndecided(head, user) ? keeper.WhenReady.WaitAsync(ReadinessTimeout, time) : null;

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
        var isServed = keeper.Mode != AccessMode.Enforce;
        var problem = MessageHead.FindProblem(head, own, hasStreams);
        if (problem is null && IsUndecided(head, user))
        {
            if (isServed)
            {
                return;
            }

            LogNotReady(logger, user);
            throw new ConnectionAbortedException("A client's connection was ended: this silo has not read the permissions of users yet");
        }

        problem ??= FindApplicationProblem(head, user);
        if (problem is null)
        {
            return;
        }

        audit.RefusedMessage(address, problem, isServed);
        if (!isServed)
        {
            throw new ConnectionAbortedException($"A client's connection was ended: {problem}");
        }
    }

    [LoggerMessage(
        1248, LogLevel.Warning,
        "The connection of user '{User}' is closed, because this silo has not read the permissions of users yet. The client can retry")]
    private static partial void LogNotReady(ILogger logger, string user);
}
