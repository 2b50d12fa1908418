using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Routing;

/// <summary>Carries out what the <see cref="Outbox"/> of this process decides.</summary>
internal sealed partial class Sender(Guid self, Routers routers, BackplaneMetrics metrics, ILogger logger)
{
    // Single failures are usual while a link opens or a router moves.
    private const int FailuresOfWarning = 4;

    private readonly Lock gate = new();
    private readonly Outbox outbox = new(self);
    private readonly Queue<(long Number, TaskCompletionSource Done)> sends = new();
    private readonly Channel<bool> wakes = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long countedBytes;

    /// <summary>Queues the message, or throws. The task ends when each cluster that keeps up has accepted it.</summary>
    public Task Enqueue(Message message)
    {
        if (message.CountBytes() is > Limits.MaxMessageBytes and var bytes)
        {
            throw new ArgumentException(
                $"The message has {bytes} bytes in all hub protocols, including its recipients. The limit is {Limits.MaxMessageBytes}.");
        }

        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            if (outbox.IsEnding)
            {
                throw new InvalidOperationException("The SignalR backplane has stopped with its silo or Orleans client.");
            }

            var number = outbox.Next;
            if (!outbox.TryAdd(message, Uptime.Now))
            {
                metrics.Refused.Add(1);
                throw new BackplaneOverloadedException(
                    $"The message was not sent, because this process has {Limits.MaxSenderBytes} bytes of unfinished sends. Await them.");
            }

            sends.Enqueue((number, done));
        }

        metrics.Sent.Add(1);
        Wake();
        return done.Task;
    }

    public void Report(SilentSender[] silent)
    {
        lock (gate)
        {
            outbox.Report(silent);
        }
    }

    /// <summary>Takes no more messages. The task ends when all clusters know that.</summary>
    public Task EndAsync()
    {
        lock (gate)
        {
            outbox.IsEnding = true;
        }

        Wake();
        return ended.Task;
    }

    public async Task RunAsync(CancellationToken stop)
    {
        FollowClustersAsync(stop).Ignore();
        using var timer = TimeProvider.System.CreateTimer(_ => Wake(), null, TimeSpan.Zero, Limits.RetryPause);
        try
        {
            await foreach (var _ in wakes.Reader.ReadAllAsync(stop))
            {
                Plan().ForEach(push => PushAsync(push).Ignore());
            }
        }
        finally
        {
            Abandon();
        }
    }

    private void Wake() => wakes.Writer.TryWrite(true);

    private List<Push> Plan()
    {
        lock (gate)
        {
            var pushes = outbox.Plan(Uptime.Now);
            while (sends.TryPeek(out var send) && send.Number < outbox.Completed)
            {
                sends.Dequeue().Done.SetResult();
            }

            metrics.AddToSender(outbox.Bytes - countedBytes);
            countedBytes = outbox.Bytes;
            if (outbox.HasEnded)
            {
                ended.TrySetResult();
            }

            return pushes;
        }
    }

    private void Abandon()
    {
        lock (gate)
        {
            outbox.IsEnding = true;
            metrics.AddToSender(-countedBytes);
            while (sends.TryDequeue(out var send))
            {
                send.Done.SetException(new IOException("The SignalR backplane has stopped. The message may not reach all connections."));
            }
        }
    }

    private async Task PushAsync(Push push)
    {
        var (lane, batch) = push;
        var outcome = PushOutcome.Failed;
        Exception? failure = null;
        try
        {
            outcome = await routers.PushAsync(lane.Cluster, batch) ? PushOutcome.Accepted : PushOutcome.Overtaken;
        }
        catch (Exception exception)
        {
            failure = exception;
        }

        int failures;
        lock (gate)
        {
            lane.Finish(batch, outcome, Uptime.Now);
            failures = lane.Failures;
        }

        Wake();
        if (failure is not null)
        {
            LogNotPushed(logger, LevelOf(failures), lane.Cluster, failure.Message);
        }
    }

    private async Task FollowClustersAsync(CancellationToken stop)
    {
        for (var failures = 0; ;)
        {
            string[] clusters = [];
            try
            {
                clusters = await routers.ListClustersAsync();
                failures = 0;
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                LogNotListed(logger, LevelOf(++failures), exception.Message);
            }

            if (clusters.Length > 0)
            {
                lock (gate)
                {
                    outbox.SetClusters(clusters);
                }

                Wake();
            }

            await Task.Delay(clusters is [] ? Limits.RetryPause : Limits.HeartbeatPeriod, stop);
        }
    }

    private static LogLevel LevelOf(int failures) => failures == FailuresOfWarning ? LogLevel.Warning : LogLevel.Debug;

    [LoggerMessage(EventId = 6900, Message = "SignalR messages do not reach cluster {Cluster}. If this lasts, the connections that miss "
        + "one are closed. Check that its silos run and reference MultiDc.SignalR: {Reason}")]
    private static partial void LogNotPushed(ILogger logger, LogLevel level, string cluster, string reason);

    [LoggerMessage(EventId = 6901, Message = "The SignalR backplane cannot list the clusters, so its messages may not reach them. "
        + "Check that the silos of this cluster run and reference MultiDc.SignalR: {Reason}")]
    private static partial void LogNotListed(ILogger logger, LogLevel level, string reason);
}
