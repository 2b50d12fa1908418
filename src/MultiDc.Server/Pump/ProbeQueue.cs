using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Sends the questions of this silo's leaders to one other silo. The sending waits behind the pumps that are ready to run, so their
/// questions share a probe. It does not wait for earlier probes, which would cost a round trip. A question never joins a probe that has
/// left: the answer might be older than the read.
/// <para>
/// After a probe has failed, the queue is closed, and leaders send heartbeats. An empty probe finds out when it can open again. So no read
/// waits for a way that is known to be bad.
/// </para>
/// </summary>
internal sealed partial class ProbeQueue(
    IProbeCalls calls, TaskScheduler scheduler, TimeProvider time, ReplicaMetrics metrics, ILogger logger)
{
    /// <summary>With this many waiting questions, the queue is closed.</summary>
    public const int MaxWaiting = 4_096;

    /// <summary>With this many unanswered probes, questions wait.</summary>
    public const int MaxInFlight = 64;

    /// <summary>The time between two empty probes.</summary>
    public static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private List<(ProbeQuestion Question, Action<bool> Answer)> waiting = [];
    private int inFlight;
    private bool isSendQueued;
    private long? failedAt;

    /// <summary>True if the queue takes questions. If the last probe has failed, this may send an empty one.</summary>
    /// <param name="via">A replica of the other silo.</param>
    public bool TryOpen(ReplicaAddress via)
    {
        lock (gate)
        {
            if (failedAt is not { } at)
            {
                return waiting.Count < MaxWaiting;
            }

            if (time.GetElapsedTime(at) < RetryPeriod)
            {
                return false;
            }

            failedAt = time.GetTimestamp();
            inFlight++;
        }

        Run(() => SendAsync(via, []));
        return false;
    }

    /// <summary>Asks in the next probe.</summary>
    /// <param name="question">The question.</param>
    /// <param name="answer">Is called once, and must return at once. False also means that there was no answer.</param>
    public void Add(ProbeQuestion question, Action<bool> answer)
    {
        lock (gate)
        {
            waiting.Add((question, answer));
        }

        QueueSending();
    }

    private void QueueSending()
    {
        lock (gate)
        {
            if (isSendQueued || waiting.Count == 0 || inFlight >= MaxInFlight)
            {
                return;
            }

            isSendQueued = true;
            inFlight++;
        }

        Run(SendWaitingAsync);
    }

    private void Run(Func<Task> work) =>
        _ = Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler);

    private Task SendWaitingAsync()
    {
        List<(ProbeQuestion Question, Action<bool> Answer)> taken;
        lock (gate)
        {
            (taken, waiting, isSendQueued) = (waiting, [], false);
        }

        return SendAsync(taken[0].Question.Follower, taken);
    }

    private async Task SendAsync(ReplicaAddress via, List<(ProbeQuestion Question, Action<bool> Answer)> asked)
    {
        ImmutableArray<bool> answers = default;
        try
        {
            metrics.ProbesSent.Add(1, new KeyValuePair<string, object?>("datacenter", via.Datacenter.Value));
            answers = await calls.ProbeAsync(via, asked.ConvertAll(static one => one.Question));
        }
        catch (Exception exception)
        {
            LogUnanswered(logger, via, exception.Message);
        }

        var isAnswered = !answers.IsDefault && answers.Length == asked.Count;
        lock (gate)
        {
            inFlight--;
            failedAt = isAnswered ? null : time.GetTimestamp();
        }

        for (var i = 0; i < asked.Count; i++)
        {
            asked[i].Answer(isAnswered && answers[i]);
        }

        QueueSending();
    }

    [LoggerMessage(1430, LogLevel.Debug, "The silo of replica {Replica} did not answer a probe, so reads use heartbeats: {Reason}")]
    private static partial void LogUnanswered(ILogger logger, ReplicaAddress replica, string reason);
}
