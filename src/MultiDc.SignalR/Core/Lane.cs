namespace MultiDc.SignalR.Core;

/// <summary>How an attempt to give a batch to a router has ended.</summary>
internal enum PushOutcome
{
    Accepted,
    Overtaken,

    /// <summary>The router may have the batch.</summary>
    Failed,
}

/// <summary>A batch for the router of one cluster.</summary>
internal sealed record Push(Lane Lane, Batch Batch);

/// <summary>A sender's progress with one cluster. After a failure, it goes back to the first message that was not accepted. Pure.</summary>
internal sealed class Lane(string cluster)
{
    // A message need not wait for the answer to the one before it.
    private const int MaxOpenPushes = 16;

    // The last silo of a cluster has no router to say goodbye to.
    private const int MaxLastAttempts = 3;

    private int openPushes;
    private int failedLastAttempts;
    private bool mustGoBack;
    private TimeSpan retryAt;
    private TimeSpan heartbeatAt;

    public string Cluster => cluster;

    /// <summary>The first message that the router has not accepted.</summary>
    public long Accepted { get; private set; } = 1;

    /// <summary>The first message of the next batch.</summary>
    public long Next { get; private set; } = 1;

    /// <summary>The failures since the last success.</summary>
    public int Failures { get; private set; }

    public bool HasEnded { get; private set; }

    public bool IsIdle => openPushes == 0;

    /// <summary>What the next batch reports.</summary>
    public SilentSender[] Silent { get; set; } = [];

    public bool CanPush(TimeSpan now) => !HasEnded && !mustGoBack && openPushes < MaxOpenPushes && now >= retryAt;

    public bool NeedsHeartbeat(TimeSpan now) => IsIdle && now >= heartbeatAt;

    public void Begin(Batch batch, TimeSpan now)
    {
        openPushes++;
        Next = batch.Next;
        Silent = [];
        heartbeatAt = now + Limits.HeartbeatPeriod;
    }

    public void Finish(Batch batch, PushOutcome outcome, TimeSpan now)
    {
        if (outcome == PushOutcome.Accepted)
        {
            Accepted = Math.Max(Accepted, batch.Next);
            Failures = 0;
            HasEnded |= batch.IsLast;
        }
        else
        {
            mustGoBack = true;
        }

        if (outcome == PushOutcome.Failed)
        {
            Failures++;
            heartbeatAt = retryAt = now + Limits.RetryPause;
            HasEnded |= batch is { IsLast: true, Messages: [] } && ++failedLastAttempts == MaxLastAttempts;
        }

        if (--openPushes == 0)
        {
            Next = Accepted;
            mustGoBack = false;
        }
    }
}
