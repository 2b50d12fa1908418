using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.OrleansInternals;

namespace MultiDc.Server.Tests.OrleansInternals;

[Collection(nameof(PlainOrleans))]
[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
public sealed class BackPressureTests(PlainOrleans orleans)
{
    [Fact]
    public async Task A_connection_that_nobody_reads_stops_receiving_and_still_ends()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var endpoint = new IPEndPoint(IPAddress.Loopback, Testing.TestPorts.Next());
        var sockets = orleans.Services.GetKeyedServices<IConnectionListenerFactory>(KeyedService.AnyKey).First();
        await using var listener = await BackPressure.AddTo(sockets, endpoint.Port).BindAsync(endpoint);
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(endpoint);
        await using var connection = (await listener.AcceptAsync())!;
        var sending = client.SendAsync(new byte[32_000_000]);
        var unread = 0L;

        await BackPressure.ReleaseAtEnd(async open =>
        {
            await Task.WhenAny(sending, Task.Delay(500));
            unread = (await open.Transport.Input.ReadAsync(patience.Token)).Buffer.Length;
            open.Abort();
        })(connection);

        Assert.InRange(unread, 1, 2 * BackPressure.MaxUnreadBytes);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed, patience.Token);
        await Task.Delay(Timeout.Infinite, ended.Token).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.True(connection.ConnectionClosed.IsCancellationRequested);
    }
}
