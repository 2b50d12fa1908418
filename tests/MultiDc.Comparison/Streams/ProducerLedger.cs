namespace MultiDc.Comparison.Streams;

/// <summary>Numbers the events of one producer, and records which of them have reached their handler, and when.</summary>
internal sealed class ProducerLedger(TimeProvider time)
{
    private readonly Lock gate = new();
    private readonly HashSet<int> pending = [];
    private readonly List<double> milliseconds = [];
    private TaskCompletionSource? arrival;
    private int lastNumber;

    public Guid Id { get; } = Guid.NewGuid();

    /// <summary>The handler waits for this task.</summary>
    public Task HandlerGate { get; init; } = Task.CompletedTask;

    public int PayloadBytes { get; init; }

    public long LastArrival { get; private set; }

    public int Duplicates { get; private set; }

    public int Missing => pending.Count;

    public TimedEvent CreateEvent()
    {
        var payload = new byte[PayloadBytes];
        Random.Shared.NextBytes(payload);
        lock (gate)
        {
            pending.Add(++lastNumber);
            return new(Id, lastNumber, time.GetTimestamp(), payload);
        }
    }

    public void RecordArrival(TimedEvent item)
    {
        lock (gate)
        {
            if (!pending.Remove(item.Number))
            {
                Duplicates++;
                return;
            }

            LastArrival = time.GetTimestamp();
            milliseconds.Add(time.GetElapsedTime(item.SentAt, LastArrival).TotalMilliseconds);
            arrival?.SetResult();
            arrival = null;
        }
    }

    public double[] GetMilliseconds()
    {
        lock (gate)
        {
            return [.. milliseconds];
        }
    }

    /// <summary>Waits until fewer events than the limit are undelivered. Returns false if no event arrives within the timeout.</summary>
    public async ValueTask<bool> WaitForBacklogBelowAsync(int limit, TimeSpan timeout, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task next;
            lock (gate)
            {
                if (pending.Count < limit)
                {
                    return true;
                }

                arrival ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
                next = arrival.Task;
            }

            try
            {
                await next.WaitAsync(timeout, time, cancellationToken);
            }
            catch (TimeoutException)
            {
                return false;
            }
        }
    }
}
