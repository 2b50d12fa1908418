using System.Collections.Concurrent;
using System.Net;
using System.Threading.Channels;
using Grpc.Core;
using Grpc.Net.Client;
using MultiDc.Comparison.Kahuna.Api;

namespace MultiDc.Comparison.Kahuna;

/// <summary>One gRPC stream with many calls in progress, as Kahuna's own client has it. Calls that wait share a message.</summary>
internal sealed class KahunaConnection : IAsyncDisposable
{
    // Kahuna's limits of a frame.
    private const int MaxItems = 256;
    private const int MaxBytes = 1 << 20;

    private readonly ConcurrentDictionary<int, TaskCompletionSource<Answer>> calls = new();
    private readonly Channel<Call> waiting = Channel.CreateUnbounded<Call>(new() { SingleReader = true });
    private readonly GrpcChannel channel;
    private readonly AsyncDuplexStreamingCall<Call, Response> stream;
    private readonly Task running;
    private int lastId;

    public KahunaConnection(IPEndPoint node)
    {
        channel = GrpcChannel.ForAddress($"http://{node}");
        stream = new KeyValuer.KeyValuerClient(channel).BatchClientKeyValueRequests([new("kahuna-batch-frames", "1")]);
        running = Task.WhenAll(SendAsync(), ReceiveAsync());
    }

    public async Task<Answer> CallAsync(Call request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        request.Id = Interlocked.Increment(ref lastId);
        var answer = calls[request.Id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await waiting.Writer.WriteAsync(request, cancellationToken).ConfigureAwait(false);
            return await answer.Task.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            calls.TryRemove(request.Id, out _);
        }
    }

    public async ValueTask DisposeAsync()
    {
        stream.Dispose();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        channel.Dispose();
    }

    private async Task SendAsync()
    {
        await foreach (var first in waiting.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            var (frame, bytes) = (new Calls { Items = { first } }, first.CalculateSize());
            while (frame.Items.Count < MaxItems && waiting.Reader.TryPeek(out var next) && (bytes += next.CalculateSize()) <= MaxBytes)
            {
                frame.Items.Add(next);
                waiting.Reader.TryRead(out _);
            }

            var message = frame.Items.Count == 1 ? first : new() { Kind = Kind.Frame, Frame = frame };
            await stream.RequestStream.WriteAsync(message).ConfigureAwait(false);
        }
    }

    private async Task ReceiveAsync()
    {
        try
        {
            await foreach (var message in stream.ResponseStream.ReadAllAsync().ConfigureAwait(false))
            {
                foreach (var response in message.Frame?.Items ?? [message])
                {
                    calls.GetValueOrDefault(response.Id)?.TrySetResult((response.Set ?? response.Get).Answer);
                }
            }
        }
        finally
        {
            waiting.Writer.Complete();
            foreach (var call in calls.Values)
            {
                call.TrySetException(new IOException("the connection has ended"));
            }
        }
    }
}
