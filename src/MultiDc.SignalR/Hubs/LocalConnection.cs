using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Hubs;

/// <summary>A hub message that any number of connections share.</summary>
internal sealed record Outgoing(SerializedHubMessage Message, long Bytes)
{
    /// <summary>Completes when the message is written or its connection is closed. Null if no sender waits for that.</summary>
    public TaskCompletionSource? Ended { get; init; }

    public static Outgoing Of(Payload[] payloads) => new(
        new([.. payloads.Select(static payload => new SerializedMessage(payload.Protocol, payload.Bytes))]),
        payloads.Sum(static payload => (long)payload.Bytes.Length));
}

/// <summary>A connection of this server. It has its own queue, so that a slow client delays nobody else.</summary>
internal sealed class LocalConnection(HubConnectionContext context, BackplaneMetrics metrics)
{
    private readonly Lock gate = new();
    private readonly Queue<Outgoing> queue = new();
    private long queuedBytes;
    private bool isWriting;
    private bool isClosed;
    private int invocations;

    public HubConnectionContext Context => context;

    public string Id { get; } = context.ConnectionId;

    public string? User { get; } = context.UserIdentifier;

    public TimeSpan ConnectedAt { get; } = Uptime.Now;

    /// <summary>The lock of its <see cref="LocalHub"/> protects them.</summary>
    public HashSet<string> Groups { get; } = new(StringComparer.Ordinal);

    /// <summary>Every slot that has concerned it. The lock of its <see cref="LocalHub"/> protects them.</summary>
    public HashSet<int> Slots { get; } = [];

    /// <summary>Waits as SignalR's own sends do, so that a hub cannot outrun its caller's connection.</summary>
    public Task WriteAndWaitAsync(Outgoing message)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Write(message with { Ended = ended });
        return ended.Task;
    }

    public void Write(Outgoing message)
    {
        bool isFull;
        lock (gate)
        {
            if (isClosed)
            {
                message.Ended?.TrySetResult();
                return;
            }

            isFull = queuedBytes >= Limits.MaxConnectionBytes;
            if (isWriting && !isFull)
            {
                queue.Enqueue(message);
                Count(message.Bytes);
                return;
            }

            isWriting = true;
        }

        if (isFull)
        {
            Close(CloseReason.Slow);
            message.Ended?.TrySetResult();
        }
        else if (TaskScheduler.Current == TaskScheduler.Default && SynchronizationContext.Current is null)
        {
            WriteAllAsync(message).Ignore();
        }
        else
        {
            // SignalR would continue a write on the scheduler of the sending grain, which may be gone by then.
            StartWriting(message);
        }
    }

    /// <summary>Writes nothing more, and lets the client reconnect. False if it was closed already.</summary>
    public bool Close(CloseReason reason)
    {
        if (!StopWriting())
        {
            return false;
        }

        metrics.CountClosed(reason);
        if (context.Features.Get<IConnectionLifetimeNotificationFeature>() is { } lifetime)
        {
            lifetime.RequestClose();
        }
        else
        {
            Task.Run(AbortAsync).Ignore();
        }

        return true;
    }

    /// <summary>False if it had stopped already.</summary>
    public bool StopWriting()
    {
        lock (gate)
        {
            var wasOpen = !isClosed;
            isClosed = true;
            while (queue.TryDequeue(out var dropped))
            {
                dropped.Ended?.TrySetResult();
            }

            Count(-queuedBytes);
            return wasOpen;
        }
    }

    /// <summary>False if the client owes too many results. Call <see cref="EndInvocation"/> in either case.</summary>
    public bool BeginInvocation() => Interlocked.Increment(ref invocations) <= Limits.MaxInvocationsOfConnection;

    public void EndInvocation() => Interlocked.Decrement(ref invocations);

    private void StartWriting(Outgoing message) => Task.Run(() => WriteAllAsync(message)).Ignore();

    // If a write fails, SignalR logs that and closes the connection with allowReconnect.
    private async Task WriteAllAsync(Outgoing first)
    {
        for (var message = first; message is not null; message = TakeNext())
        {
            await context.WriteAsync(message.Message).ConfigureAwait(false);
            message.Ended?.TrySetResult();
        }
    }

    private Outgoing? TakeNext()
    {
        lock (gate)
        {
            if (queue.TryDequeue(out var message))
            {
                Count(-message.Bytes);
            }

            isWriting = message is not null;
            return message;
        }
    }

    private void Count(long bytes)
    {
        queuedBytes += bytes;
        metrics.AddToConnection(bytes);
    }

    // Abort alone would tell the client not to reconnect.
    private async Task AbortAsync()
    {
        await context.WriteAsync(new CloseMessage(error: null, allowReconnect: true)).AsTask().WaitAsync(Limits.SendTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        context.Abort();
    }
}
