using System.Net;
using Microsoft.AspNetCore.Connections;
using MultiDc.Routing.OrleansInternals;
using Orleans.Messaging;
using Orleans.Runtime;

namespace MultiDc.Routing.Links;

/// <summary>
/// Gives an Orleans client a loopback address as an alias for a gateway, and connects to the real address. A silo recognizes itself by any
/// loopback address with the port of its gateway, which matters for calls that begin before <see cref="GatewayGreeting"/> knows the silo.
/// </summary>
/// <param name="gateway">The real address.</param>
/// <param name="isConnected">Whether the client has a connection, which a new alias would close.</param>
/// <param name="time">The wall clock.</param>
internal sealed class TranslatedGateway(IGatewayListProvider gateway, Func<bool> isConnected, TimeProvider time) : IGatewayListProvider
{
    private readonly Lock access = new();
    private volatile IPEndPoint? real;
    private DateTimeOffset latest;
    private byte stepsBack;

    /// <summary>Asked before each attempt to connect. If it returns false, the attempt fails without using the network.</summary>
    public Func<bool> MayDial { get; init; } = static () => true;

    public TimeSpan MaxStaleness => gateway.MaxStaleness;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => gateway.InitializeGatewayListProvider();

    public async Task<IList<Uri>> GetGateways()
    {
        var uri = (await gateway.GetGateways().ConfigureAwait(false)).Single();
        var endpoint = uri.ToIPEndPoint()!;
        real = endpoint;
        var steps = CountStepsBack();
        return IPAddress.IsLoopback(endpoint.Address) && steps == 0
            ? [uri]
            : [new IPEndPoint(LoopbackOf(endpoint.Address, steps), endpoint.Port).ToGatewayUri()];
    }

    /// <summary>Wraps Orleans' connection factory, so that it connects to the real address.</summary>
    public IConnectionFactory Redirect(IConnectionFactory network) => new Dialer(this, network);

    // Orleans remembers for each address that it has failed, so different ones should stay different.
    private static IPAddress LoopbackOf(IPAddress address, byte steps)
    {
        var bytes = address.GetAddressBytes();
        return new([127, (byte)(bytes[^3] ^ steps), bytes[^2], bytes[^1]]);
    }

    // Orleans does not retry an address until the wall clock has passed its last failure. So each step back needs a new alias.
    private byte CountStepsBack()
    {
        lock (access)
        {
            var now = time.GetUtcNow();
            if (now >= latest)
            {
                latest = now;
            }
            else if (!isConnected())
            {
                latest = now;
                stepsBack = unchecked((byte)(stepsBack + 1));
            }

            return stepsBack;
        }
    }

    private sealed class Dialer(TranslatedGateway gateway, IConnectionFactory network) : IConnectionFactory
    {
        public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            gateway.MayDial()
                ? network.ConnectAsync(gateway.real ?? endpoint, cancellationToken)
                : ValueTask.FromException<ConnectionContext>(new ConnectionAbortedException("this client does not connect again"));
    }
}
