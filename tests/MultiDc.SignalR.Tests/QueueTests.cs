using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.SignalR.Hubs;
using MultiDc.SignalR.Routing;

namespace MultiDc.SignalR.Tests;

/// <summary>The bounds of a process, and its setup, without Orleans.</summary>
public sealed class QueueTests
{
    private static readonly Payload[] Large = [new("json", new byte[512 << 10])];

    private readonly TestMeterFactory meters = new();

    [Fact]
    public void A_client_that_does_not_read_is_closed_when_its_queue_is_full()
    {
        using var readings = new MeterReadings(meters);
        var lifetime = new Lifetime();
        var connection = ConnectStalledClient(lifetime);

        // The first message is being written, and eight fill the queue.
        for (var i = 0; i < 9; i++)
        {
            connection.Write(Outgoing.Of(Large));
        }

        Assert.Equal((0, 4 << 20), (lifetime.Requests, readings.SumOf("multidc.signalr.queued")));
        connection.Write(Outgoing.Of(Large));
        connection.Write(Outgoing.Of(Large));
        Assert.Equal((1, 0), (lifetime.Requests, readings.SumOf("multidc.signalr.queued")));
        Assert.Equal("slow", Assert.Single(readings.Of("multidc.signalr.closed")).Tags.Single().Value);
    }

    [Fact]
    public void A_send_to_one_client_waits_until_it_is_written_or_the_connection_is_closed()
    {
        var connection = ConnectStalledClient(new());
        connection.Write(Outgoing.Of(Large));

        var queued = connection.WriteAndWaitAsync(Outgoing.Of(Large));
        Assert.False(queued.IsCompleted);

        connection.Close(CloseReason.Slow);
        Assert.True(queued.IsCompletedSuccessfully);
        Assert.True(connection.WriteAndWaitAsync(Outgoing.Of(Large)).IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_client_owes_a_bounded_number_of_results_and_only_it_can_give_them()
    {
        var (results, connection) = (new ClientResults(), ConnectStalledClient(new()));
        var calls = Enumerable.Range(0, 1025)
            .Select(id => results.InvokeAsync(connection, $"{id}", typeof(int), [new("json", [1])], CancellationToken.None)).ToArray();

        Assert.Contains("owes 1024", (await calls[^1])!.Error);
        Assert.Throws<InvalidOperationException>(() => results.Complete("stranger", CompletionMessage.WithResult("0", 1)));
        results.Complete(connection.Id, CompletionMessage.WithResult("0", 2));
        Assert.Equal(2, (await calls[0])!.Result);
    }

    [Fact]
    public void Unfinished_sends_are_bounded()
    {
        using var readings = new MeterReadings(meters);
        var sender = new Sender(Guid.NewGuid(), routers: null!, new(meters), NullLogger.Instance);
        var message = new Message(MessageKind.All, "hub", []) { Payloads = Large };
        for (var i = 0; i < 31; i++)
        {
            Assert.False(sender.Enqueue(message).IsCompleted);
        }

        Assert.Throws<BackplaneOverloadedException>(() => sender.Enqueue(message).Ignore());
        Assert.Equal((31, 1), (readings.SumOf("multidc.signalr.sent"), readings.SumOf("multidc.signalr.refused")));
    }

    [Fact]
    public void A_process_without_Orleans_is_told_what_it_lacks()
    {
        using var services = new ServiceCollection().AddLogging().AddSignalR().AddMultiDc().Services.BuildServiceProvider();

        var refusal = Assert.Throws<OrleansConfigurationException>(services.GetRequiredService<IHubContext<ChatHub>>);

        Assert.Contains("UseMultiDcApplication()", refusal.Message);
    }

    private LocalConnection ConnectStalledClient(Lifetime lifetime)
    {
        var transport = new DefaultConnectionContext("stalled") { Transport = new Duplex(new Pipe().Reader, new Pipe().Writer) };
        transport.Features.Set<IConnectionLifetimeNotificationFeature>(lifetime);
        return new(new(transport, new(), NullLoggerFactory.Instance) { Protocol = new JsonHubProtocol() }, new(meters));
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Lifetime : IConnectionLifetimeNotificationFeature
    {
        public int Requests { get; private set; }

        public CancellationToken ConnectionClosedRequested { get; set; }

        public void RequestClose() => Requests++;
    }
}
