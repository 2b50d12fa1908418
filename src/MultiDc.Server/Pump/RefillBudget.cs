using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// What the replicas of a silo share when they refill followers. Only a few snapshots at a time are sent to each datacenter, and the others
/// wait. All of them at once would not be quicker, and each log would have to be kept until all have ended.
/// </summary>
/// <param name="maxLogBytes">
/// The size of the logs that they may keep together for those followers, in addition to what each may keep anyway.
/// </param>
/// <param name="metrics">Records the size of these logs.</param>
internal sealed class RefillBudget(long maxLogBytes, ReplicaMetrics metrics)
{
    /// <summary>
    /// The greatest number of snapshots that are sent to a datacenter at the same time. While one waits for its follower's disk, the others
    /// use the connection.
    /// </summary>
    public const int StreamsAtOnce = 4;

    /// <summary>
    /// The greatest number of snapshots to a datacenter that have begun and not ended. A snapshot whose follower is silent pauses, and
    /// others are sent meanwhile. But it keeps a view of the state, which needs a database connection if the store is PostgreSQL.
    /// </summary>
    public const int OpenStreams = StreamsAtOnce + 2;

    private readonly Lock gate = new();
    private readonly Dictionary<DatacenterId, int> streams = [];
    private readonly Dictionary<DatacenterId, int> open = [];
    private readonly Dictionary<DatacenterId, Queue<TaskCompletionSource>> resuming = [];
    private long logBytes;

    public long MaxLogBytes => maxLogBytes;

    /// <summary>True if a snapshot to the datacenter may begin now. Then <see cref="EndStream"/> must follow.</summary>
    public bool TryBeginStream(DatacenterId to)
    {
        lock (gate)
        {
            var begun = open.GetValueOrDefault(to);
            if (begun == OpenStreams || !TryTravel(to))
            {
                return false;
            }

            open[to] = begun + 1;
            return true;
        }
    }

    /// <summary>A snapshot has ended.</summary>
    /// <param name="to">The datacenter.</param>
    /// <param name="isTravelling">False after <see cref="PauseStream"/>.</param>
    public void EndStream(DatacenterId to, bool isTravelling = true)
    {
        lock (gate)
        {
            open[to]--;
            if (isTravelling)
            {
                PauseStream(to);
            }
        }
    }

    /// <summary>The follower is silent, so another snapshot may be sent until <see cref="ResumeStreamAsync"/>.</summary>
    public void PauseStream(DatacenterId to)
    {
        lock (gate)
        {
            // A snapshot that goes on comes before those that have not begun, because its log is kept already.
            while (resuming.TryGetValue(to, out var queue) && queue.TryDequeue(out var next))
            {
                if (next.TrySetResult())
                {
                    return;
                }
            }

            streams[to]--;
        }
    }

    /// <summary>Waits until a snapshot may go on after <see cref="PauseStream"/>.</summary>
    /// <param name="to">The datacenter.</param>
    /// <param name="stopping">Gives up. The snapshot is not resumed then.</param>
    public async Task ResumeStreamAsync(DatacenterId to, CancellationToken stopping)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            if (TryTravel(to))
            {
                return;
            }

            if (!resuming.TryGetValue(to, out var queue))
            {
                resuming.Add(to, queue = new());
            }

            queue.Enqueue(turn);
        }

        await using var givingUp = stopping.UnsafeRegister(static turn => ((TaskCompletionSource)turn!).TrySetCanceled(), turn);
        await turn.Task;
    }

    private bool TryTravel(DatacenterId to)
    {
        var travelling = streams.GetValueOrDefault(to);
        if (travelling == StreamsAtOnce)
        {
            return false;
        }

        streams[to] = travelling + 1;
        return true;
    }

    /// <summary>Changes how much log a replica keeps. False if that would exceed the budget. Then nothing changes.</summary>
    /// <param name="held">How much it keeps now.</param>
    /// <param name="bytes">How much it shall keep.</param>
    public bool TryHold(ref long held, long bytes)
    {
        lock (gate)
        {
            if (bytes > held && logBytes + bytes - held > maxLogBytes)
            {
                return false;
            }

            metrics.RefillLogBytes.Add(bytes - held);
            logBytes += bytes - held;
            held = bytes;
            return true;
        }
    }
}

/// <summary>The place of one snapshot among those to its datacenter. Only its sender uses it.</summary>
/// <param name="budget">Null if the snapshot needs no place.</param>
/// <param name="to">The datacenter.</param>
internal sealed class StreamPlace(RefillBudget? budget, DatacenterId to)
{
    private bool isHeld = true;

    /// <summary>Waits until the bytes may be sent. A snapshot that needs no place does not wait.</summary>
    public Task WaitForRateAsync(RefillRate rate, long bytes, CancellationToken stopping)
    {
        if (budget is not null)
        {
            return rate.WaitAsync(bytes, stopping);
        }

        rate.Pass(bytes);
        return Task.CompletedTask;
    }

    /// <summary>The stream has ended.</summary>
    public void End() => budget?.EndStream(to, isHeld);

    /// <summary>The follower is silent, so another snapshot may be sent.</summary>
    public void GiveBack()
    {
        if (isHeld)
        {
            isHeld = false;
            budget?.PauseStream(to);
        }
    }

    /// <summary>The follower has answered. Waits until there is a place for the snapshot again.</summary>
    public async ValueTask TakeAgainAsync(CancellationToken stopping)
    {
        if (!isHeld && budget is not null)
        {
            await budget.ResumeStreamAsync(to, stopping);
        }

        isHeld = true;
    }
}
