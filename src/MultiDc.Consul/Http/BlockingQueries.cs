using MultiDc.Consul.Following;

namespace MultiDc.Consul.Http;

/// <summary>One read of a query.</summary>
/// <param name="Revision">The revision of the shard.</param>
/// <param name="Index">The index for the client. It is greater than the one that he has sent if something has changed for him.</param>
/// <param name="Staleness">How old the state may be.</param>
/// <param name="Answer">Makes the answer, if it is needed.</param>
internal sealed record Reading(ulong Revision, ulong Index, TimeSpan? Staleness, Func<Reply> Answer);

/// <summary>
/// Serves reads. One with <c>?index</c> waits until something has changed since then, or until its visitor's rights have. While it waits,
/// it reads nothing.
/// </summary>
internal sealed class BlockingQueries(Mirror mirror, Door door, TimeProvider time, CancellationToken stopping)
{
    public const int MaxWaiting = 50_000;

    private static readonly TimeSpan DefaultWait = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RightsCheckPeriod = TimeSpan.FromSeconds(5);

    private int waiting;

    public int Waiting => Volatile.Read(ref waiting);

    /// <summary>The index that the client has. Zero: he does not want to wait.</summary>
    public static ulong IndexOf(ConsulRequest request) => request.Text("index").Length == 0 ? 0 : request.Number("index")!.Value;

    /// <param name="request">The request.</param>
    /// <param name="topics">What can change its answer.</param>
    /// <param name="read">Reads. It gets the change that has woken the query, if that is newer than the last read.</param>
    /// <param name="hash">It also waits while the answer has this <see cref="Reply.ContentHash"/>.</param>
    public async Task<Reply> ServeAsync(ConsulRequest request, Topic[] topics, Func<Change?, Task<Reading>> read, string hash = "")
    {
        var (asked, wait, begunAt) = (IndexOf(request), WaitOf(request), time.GetTimestamp());
        var admitted = request.Rights;
        for (Change? change = null; ;)
        {
            using var waiter = asked == 0 && hash.Length == 0 ? null : mirror.Waiters.Add(topics);
            var (reply, revision) = Decide(await read(change), asked, IsOver());
            if (reply is not null && (reply.ContentHash != hash || IsOver()))
            {
                return reply;
            }

            request.Memory.KeepOnly(0);
            change = await WaitAsync(waiter!, wait - time.GetElapsedTime(begunAt), request) is { } woken
                && woken.Revision > revision ? woken : null;
            request.Rights = await door.AdmitAsync(request.Context);
            await mirror.RequireKeyspaceAsync();
        }

        bool IsOver() => time.GetElapsedTime(begunAt) >= wait || stopping.IsCancellationRequested || !request.Rights.AreSameAs(admitted);
    }

    /// <summary>Serves a read of services or sessions, from the mirror.</summary>
    /// <param name="request">The request.</param>
    /// <param name="topics">What can change its answer.</param>
    /// <param name="index">The revision of the last such change. It is read before the answer, so the answer is never older.</param>
    /// <param name="answer">Makes the answer.</param>
    /// <param name="hash">It also waits while the answer has this <see cref="Reply.ContentHash"/>.</param>
    public Task<Reply> ServeAsync(ConsulRequest request, Topic[] topics, Func<ulong> index, Func<Reply> answer, string hash = "") =>
        ServeAsync(request, topics, hash: hash, read: async change =>
        {
            var served = change is null ? await mirror.CatchUpAsync(request.Level) : null;
            var (last, revision, asked) = (index(), Math.Max(served?.Revision.Value ?? 0, mirror.Revision), IndexOf(request));

            // The index may be of another gateway, which has started later.
            return new(
                revision, asked <= revision ? Math.Max(last, asked) : last, served is null ? TimeSpan.Zero : served.Staleness, answer);
        });

    // An index that the shard has not reached is of another system, or from before a restore.
    private static (Reply? Reply, ulong Revision) Decide(Reading reading, ulong asked, bool isOver) => (
        asked == 0 || asked > Math.Max(1, reading.Revision) || reading.Index > asked || isOver
            ? reading.Answer() with { Index = reading.Index, Staleness = reading.Staleness } : null,
        reading.Revision);

    private async Task<Change?> WaitAsync(Waiters.Waiter waiter, TimeSpan patience, ConsulRequest request)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(request.Aborted, stopping);

        // Timers count whole milliseconds, and may fire a little early.
        Task woken =
            waiter.Woken.WaitAsync(TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(patience.TotalMilliseconds))), time, ended.Token);
        try
        {
            if (Interlocked.Increment(ref waiting) > MaxWaiting)
            {
                throw RefusedException.Failed($"overloaded: {MaxWaiting} blocking queries wait already. Try again, or ask another silo");
            }

            await WaitWhileRightsStayAsync(woken, request);
        }
        finally
        {
            Interlocked.Decrement(ref waiting);
            await ended.CancelAsync();
        }

        request.Aborted.ThrowIfCancellationRequested();
        return waiter.Woken.IsCompleted ? await waiter.Woken : null;
    }

    // All queries of one visitor share the door's calls.
    private async Task WaitWhileRightsStayAsync(Task woken, ConsulRequest request)
    {
        var period = request.Rights.AreEnforced ? RightsCheckPeriod : Timeout.InfiniteTimeSpan;
        do
        {
            await woken.WaitAsync(period, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!woken.IsCompleted && request.Rights.AreSameAs(await door.AdmitAsync(request.Context)));
    }

    private static TimeSpan WaitOf(ConsulRequest request)
    {
        var text = request.Text("wait");
        var wait = text.Length == 0 ? TimeSpan.Zero
            : GoDuration.Parse(text) ?? throw RefusedException.BadRequest($"Invalid wait time \"{text}\": write it like 30s or 5m");
        return wait == TimeSpan.Zero ? DefaultWait : wait < MaxWait ? wait : MaxWait;
    }
}
