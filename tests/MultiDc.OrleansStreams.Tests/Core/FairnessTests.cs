using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Tests.Core;

/// <summary>Blocked streams must leave the process's shared resources to the others.</summary>
public sealed class FairnessTests : IStreamTransport
{
    private static readonly StreamName Healthy = new("events:plain:healthy");
    private static readonly StreamName Backlogged = new("events:plain:backlogged");

    private int calls;

    [Fact]
    public async Task Blocked_streams_that_fill_the_outgoing_buffer_make_room_for_a_healthy_one()
    {
        await using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var provider = new ProviderContext(
            "events", new() { BufferBytes = 4_000_000 }, new(services.GetRequiredService<IMeterFactory>()), NullLogger.Instance);
        var publisher = new Publisher(new(this, TimeSpan.FromMinutes(1), TimeProvider.System), provider);
        Task[] blocked =
        [
            .. Enumerable.Range(0, 400)
                .Select(number => publisher.PublishAsync(new($"events:plain:{number % 4}"), [new(new byte[50_000], [])])),
        ];
        var refused = blocked.Count(static one => one.IsFaulted);
        Assert.False(provider.Outgoing.HasRoom);

        await publisher.PublishAsync(Healthy, [new([1], [])]);

        Assert.Equal(refused + 1, blocked.Count(static one => one.Exception?.InnerException is StreamRejectedException));
    }

    [Fact]
    public async Task The_scan_asks_a_backlogged_stream_only_once()
    {
        var caller = new StreamCaller(this, TimeSpan.FromSeconds(1), TimeProvider.System);

        var reply = await caller.CallUnlessBackloggedAsync(Backlogged, new StreamRequest.Collect("{cart/ada}"));

        Assert.Equal((ReplyStatus.Full, 1), (reply.Status, calls));
    }

    Task<StreamReply> IStreamTransport.SendAsync(StreamName stream, StreamRequest request)
    {
        Interlocked.Increment(ref calls);
        if (stream == Backlogged)
        {
            return Task.FromResult(new StreamReply(ReplyStatus.Full) { IsBacklogged = true });
        }

        return stream == Healthy ? Task.FromResult(StreamReply.Done) : new TaskCompletionSource<StreamReply>().Task;
    }

    void IStreamTransport.Detach(Func<Task> work) => work().Ignore();
}
