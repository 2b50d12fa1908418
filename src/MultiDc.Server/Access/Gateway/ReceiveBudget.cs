using Microsoft.AspNetCore.Connections;

namespace MultiDc.Server.Access.Gateway;

/// <summary>
/// Bounds the bytes that have arrived of unfinished messages. The oldest message is not counted and never waits. So one message can always
/// finish, however large it is, and it holds up no other. The others continue in the order in which they began.
/// </summary>
internal sealed class ReceiveBudget(long maxBytes, TimeProvider time)
{
    /// <summary>A share grows in steps of at least this size. A smaller message needs none.</summary>
    public const int StepBytes = 64 * 1024;

    /// <summary>A message that may grow, but takes longer for a step, loses its connection if another one is waiting.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private readonly List<Share> oldestFirst = [];
    private long takenBytes;

    public long TakenBytes => Volatile.Read(ref takenBytes);

    /// <summary>An empty share for one message.</summary>
    /// <param name="abort">Ends its connection.</param>
    public Share Begin(Action abort)
    {
        lock (gate)
        {
            oldestFirst.Add(new(this, abort) { ProgressAt = time.GetTimestamp() });
            return oldestFirst[^1];
        }
    }

    private async Task GrowAsync(Share share, long bytes, CancellationToken cancellationToken)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            if (!oldestFirst.Contains(share))
            {
                throw new ConnectionAbortedException("The message has lost its share of the memory");
            }

            (share.WantedBytes, share.Turn) = (bytes, turn);
            Grant();
        }

        while (!turn.Task.IsCompleted)
        {
            var waiting = turn.Task.WaitAsync(CheckPeriod, time, cancellationToken);
            AbortStalled();
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private void Grant()
    {
        foreach (var share in oldestFirst)
        {
            if (share.Turn is { } turn && (share == oldestFirst[0] || takenBytes - oldestFirst[0].Bytes < maxBytes))
            {
                takenBytes += share.WantedBytes - share.Bytes;
                (share.Bytes, share.Turn, share.ProgressAt) = (share.WantedBytes, null, time.GetTimestamp());
                turn.SetResult();
            }
        }
    }

    private void AbortStalled()
    {
        List<Share> stalled;
        lock (gate)
        {
            stalled = oldestFirst.FindAll(share => share.Turn is null && time.GetElapsedTime(share.ProgressAt) >= Patience);
            stalled.ForEach(Return);
        }

        stalled.ForEach(static share => share.Abort());
    }

    private void Return(Share share)
    {
        lock (gate)
        {
            takenBytes -= oldestFirst.Remove(share) ? share.Bytes : 0;
            Grant();
        }
    }

    /// <summary>The memory of one message. Disposing of it returns the memory.</summary>
    internal sealed class Share(ReceiveBudget budget, Action abort) : IDisposable
    {
        public Action Abort => abort;

        public long Bytes { get; set; }

        public long WantedBytes { get; set; }

        public long ProgressAt { get; set; }

        /// <summary>Not null while it waits.</summary>
        public TaskCompletionSource? Turn { get; set; }

        /// <summary>Counts the bytes that have arrived, and waits until more may be received.</summary>
        /// <exception cref="ConnectionAbortedException">Its connection was aborted.</exception>
        public Task GrowAsync(long arrivedBytes, CancellationToken cancellationToken) =>
            arrivedBytes < Bytes + StepBytes ? Task.CompletedTask : budget.GrowAsync(this, arrivedBytes, cancellationToken);

        public void Dispose() => budget.Return(this);
    }
}
