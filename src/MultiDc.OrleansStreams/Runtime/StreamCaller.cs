using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Retries a request until the timeout. Once an attempt's outcome is unknown, only a success can settle it.</summary>
internal sealed class StreamCaller(IStreamTransport transport, TimeSpan responseTimeout, TimeProvider time)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    public IStreamTransport Transport => transport;

    /// <summary>A retry must arrive while the stream still has the receipt of the first attempt.</summary>
    public TimeSpan Timeout { get; } = TimeSpan.FromTicks(Math.Min(responseTimeout.Ticks, Receipts.Lifetime.Ticks / 4));

    public Task<StreamReply> CallAsync(StreamName stream, StreamRequest request) => CallAsync(stream, request, time.GetTimestamp());

    public Task<StreamReply> CallAsync(StreamName stream, StreamRequest request, long beganAt) =>
        CallAsync(stream, request, beganAt, waitsForSubscribers: true);

    /// <summary>Gives up at once if the stream waits for a slow subscriber, because other streams need the caller too.</summary>
    public Task<StreamReply> CallUnlessBackloggedAsync(StreamName stream, StreamRequest request) =>
        CallAsync(stream, request, time.GetTimestamp(), waitsForSubscribers: false);

    private async Task<StreamReply> CallAsync(StreamName stream, StreamRequest request, long beganAt, bool waitsForSubscribers)
    {
        var backoff = new Backoff(FirstPause, LongestPause);
        var isUnknown = false;
        while (true)
        {
            var reply = await transport.SendAsync(stream, request);
            if (reply.Status is ReplyStatus.Done or ReplyStatus.NotFound)
            {
                return reply;
            }

            isUnknown |= reply.Status == ReplyStatus.Unknown;
            var isFinal = reply.IsPermanent || (reply.IsBacklogged && !waitsForSubscribers);
            if (!isFinal)
            {
                await Task.Delay(backoff.Next(), time);
            }

            // The relay refuses a call shortly before its timeout. Another attempt would then double the wait.
            if (isFinal || time.GetElapsedTime(beganAt) >= Timeout * 0.9)
            {
                return isUnknown ? reply with { Status = ReplyStatus.Unknown } : reply;
            }
        }
    }
}
