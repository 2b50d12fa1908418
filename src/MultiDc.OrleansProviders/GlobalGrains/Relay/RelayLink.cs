using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>One connection to another silo's relay, and the calls that await an answer on it.</summary>
internal sealed class RelayLink(SiloRecord peer, RelayIdentity identity, Func<string, bool> reaches)
{
    public static readonly TimeSpan ConnectPatience = TimeSpan.FromSeconds(10);

    private const int BackOffMilliseconds = 50;

    private readonly TaskCompletionSource opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<long, TaskCompletionSource<Frame?>> waiting = new();
    private volatile FrameConnection? connection;
    private long lastNumber;
    private long resumesAtMilliseconds;

    /// <summary>Ends when it has connected, or has failed to.</summary>
    public Task Opened => opened.Task;

    public bool HasConnected => connection is not null;

    public bool IsAnswering => connection is { IsSilent: false } && Failure is null;

    public bool IsFull => connection is { IsFull: true } || Environment.TickCount64 < Volatile.Read(ref resumesAtMilliseconds);

    public bool IsIdle => waiting.IsEmpty;

    /// <summary>Why it has ended. Null before.</summary>
    public string? Failure { get; private set; }

    /// <summary>Returns the answer, or null if the link has ended after the call was sent. The task is null if it was not sent.</summary>
    public Task<Frame?>? TrySend(FrameKind kind, RelayedCall call, byte[] body)
    {
        var number = Interlocked.Increment(ref lastNumber);
        var answer = waiting[number] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (connection is { IsFull: false } open && reaches(peer.Cluster)
            && open.TrySend(new(kind, number, call.RemainingMilliseconds, body)))
        {
            return WaitAsync(number, answer.Task, call);
        }

        waiting.TryRemove(number, out _);
        return null;
    }

    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
            patience.CancelAfter(ConnectPatience);
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            RequireReach();
            await socket.ConnectAsync(IPEndPoint.Parse(peer.Relay), patience.Token);
            await using var stream = new SslStream(new NetworkStream(socket));
            await stream.AuthenticateAsClientAsync(identity.AsClientOf(peer.Certificate), patience.Token);
            var version = new byte[1];
            if (await stream.ReadAsync(version, patience.Token) == 0 || version[0] != Frame.Version)
            {
                throw new IOException(version[0] == 0 ? "it has not accepted this silo" : $"it has version {version[0]} of the relay");
            }

            connection = new(stream);
            opened.SetResult();
            await connection.RunAsync(Receive, stop);
        }
        catch (Exception exception)
        {
            Failure = stop.IsCancellationRequested ? "its lease has ended"
                : exception is OperationCanceledException ? $"no answer within {ConnectPatience.TotalSeconds} s"
                : exception.Message;
        }

        opened.TrySetResult();
        foreach (var answer in waiting.Values)
        {
            answer.TrySetResult(null);
        }
    }

    /// <summary>The link counts as full for a moment, so that waiting calls are not sent again and again.</summary>
    public void BackOff() => Volatile.Write(ref resumesAtMilliseconds, Environment.TickCount64 + BackOffMilliseconds);

    private async Task<Frame?> WaitAsync(long number, Task<Frame?> answer, RelayedCall call)
    {
        try
        {
            await ((Task)answer).WaitAsync(call.Remaining, call.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!answer.IsCompleted && call.Cancellation.IsCancellationRequested)
            {
                connection!.TrySend(new(FrameKind.Cancel, number, 0, []));
                if (!call.WaitsForAcknowledgement)
                {
                    throw new OperationCanceledException(call.Cancellation);
                }
            }

            return await answer.WaitAsync(call.Remaining).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"The call to {call.Target} in cluster '{peer.Cluster}' has no response in time. It may have run.");
        }
        finally
        {
            waiting.TryRemove(number, out _);
        }
    }

    private void Receive(Frame frame)
    {
        RequireReach();
        waiting.GetValueOrDefault(frame.Number)?.TrySetResult(frame);
    }

    private void RequireReach()
    {
        if (!reaches(peer.Cluster))
        {
            throw new IOException("the test has cut this link");
        }
    }
}
