using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Server.Hosting;
using MultiDc.Server.OrleansInternals;
using Orleans.Metadata;

namespace MultiDc.Server.Access.Gateway;

/// <summary>
/// Lets clients speak only for themselves. Orleans believes what a message says about its sender. So a client with altered libraries could
/// call grains as if it were a silo, or answer a silo's question before another silo does. Runs behind TLS, before Orleans.
/// </summary>
internal sealed class GatewayGuard(
    AccessKeeper keeper, AuditLog audit, ClientAddresses addresses, GrainTypeResolver types, IOptions<MultiDcOptions> settings)
{
    private readonly byte[][] own =
    [
        .. typeof(GatewayGuard).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Grain)) && !type.IsAbstract)
            .Select(type => types.GetGrainType(type).AsSpan().ToArray()),
    ];

    private readonly bool hasStreams = ClientCallFilter.IsListed(settings.Value.Access, ClientInterfaces.PubSub.FullName);

    /// <summary>Puts a guard before each connection of a client.</summary>
    public static void AddTo(IConnectionBuilder pipe) =>
        pipe.Use(next => connection => pipe.ApplicationServices.GetRequiredService<GatewayGuard>().RunAsync(connection, next));

    private async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var open = connection.Transport;
        var address = ClientAddresses.Of((connection.RemoteEndPoint as IPEndPoint)?.Address);
        IDisposable? noted = null;
        connection.Transport = new Guarded(new GuardedInput(open.Input, head =>
        {
            Check(head, address);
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

    private void Check(ReadOnlySpan<byte> head, IPAddress? address)
    {
        if (MessageHead.FindProblem(head, own, hasStreams) is not { } problem)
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
