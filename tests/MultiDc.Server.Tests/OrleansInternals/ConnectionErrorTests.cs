using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using MultiDc.Routing.Links;
using MultiDc.Routing.OrleansInternals;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>Makes a real Orleans client fail in each way that is recognized by its wording.</summary>
[Collection(nameof(PlainOrleans))]
[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class ConnectionErrorTests(PlainOrleans orleans) : IDisposable
{
    private readonly Socket gateway = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public void Dispose() => gateway.Dispose();

    [Fact]
    public async Task A_refused_connection_and_the_postponed_retry_are_recognized()
    {
        List<Exception> failures = [];
        using var client = orleans.BuildClient(
            builder => builder
                .Configure<ConnectionOptions>(static connection => connection.ConnectionRetryDelay = TimeSpan.FromHours(1))
                .UseConnectionRetryFilter((failure, _) =>
                {
                    failures.Add(failure);
                    return Task.FromResult(failures.Count == 1);
                }),
            port: Bind());

        await FailAsync(client);

        Assert.Equal("connection refused", LinkTrouble.Of(failures[0]).Text);
        Assert.Equal([false, true], failures.Select(LinkTrouble.IsRepetition));
    }

    [Fact]
    public async Task A_gateway_that_never_answers_is_a_timeout()
    {
        using var client = orleans.BuildClient(
            static builder => builder.Configure<ConnectionOptions>(static one => one.OpenConnectionTimeout = TimeSpan.FromMilliseconds(1)),
            port: Listen());

        Assert.True(LinkTrouble.Of(await FailAsync(client)).IsTimeout);
    }

    [Fact]
    public async Task A_gateway_that_closes_before_its_preamble_is_recognized()
    {
        using var client = orleans.BuildClient(
            static builder => ClientConnections.AddOutbound(builder, static next => connection =>
            {
                // A real close would race with Orleans' abort of the connection, which has another exception.
                connection.Transport.Input.CancelPendingRead();
                return next(connection);
            }),
            port: Listen());

        Assert.True(ConnectionErrors.IsClosedBeforePreamble((await FailAsync(client)).GetBaseException()));
    }

    [Fact]
    public async Task A_gateway_of_another_cluster_is_named()
    {
        using var client = orleans.BuildClient(clusterId: "other");

        Assert.Equal(LinkTrouble.OtherCluster(PlainOrleans.ClusterId), LinkTrouble.Of(await FailAsync(client)));
    }

    private static Task<Exception> FailAsync(IHost client) => Assert.ThrowsAnyAsync<Exception>(() => client.StartAsync());

    private int Bind()
    {
        gateway.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)gateway.LocalEndPoint!).Port;
    }

    private int Listen()
    {
        var port = Bind();
        gateway.Listen();
        return port;
    }
}
