namespace MultiDc.Server.Pump;

/// <summary>
/// Bounds the bytes that all replicas of a silo read from their backlogs for one datacenter, until they are acknowledged. So thousands of
/// shards fill neither the memory nor the outbox. Readers take turns, and at most one waits for each follower. Any thread may call it.
/// </summary>
/// <param name="maxBytes">No read begins while this much is taken.</param>
internal sealed class BacklogWindow(long maxBytes)
{
    private readonly Lock gate = new();
    private readonly Dictionary<DatacenterId, Line> lines = [];

    /// <summary>Waits for room, and takes the bytes. If it is cancelled, it has taken nothing.</summary>
    public async Task TakeAsync(DatacenterId to, long bytes, CancellationToken stopping)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            if (!lines.TryGetValue(to, out var line))
            {
                lines.Add(to, line = new());
            }

            line.Waiting.Enqueue((turn, bytes));
            Admit(line);
        }

        await using var givingUp = stopping.UnsafeRegister(static turn => ((TaskCompletionSource)turn!).TrySetCanceled(), turn);
        await turn.Task;
    }

    /// <summary>Corrects what a reader has taken, without waiting. A negative number gives bytes back.</summary>
    public void Add(DatacenterId to, long bytes)
    {
        if (bytes == 0)
        {
            return;
        }

        lock (gate)
        {
            lines[to].TakenBytes += bytes;
            Admit(lines[to]);
        }
    }

    private void Admit(Line line)
    {
        while (line.TakenBytes < maxBytes && line.Waiting.TryDequeue(out var next))
        {
            line.TakenBytes += next.Turn.TrySetResult() ? next.Bytes : 0;
        }
    }

    private sealed class Line
    {
        public Queue<(TaskCompletionSource Turn, long Bytes)> Waiting { get; } = new();

        public long TakenBytes { get; set; }
    }
}
