namespace MultiDc.Routing.Shards;

/// <summary>
/// Limits how many requests this process has in progress on one shard, and how many of them are writes. The others wait here. If only the
/// writes are at their limit, reads pass the writes that wait.
/// <para>
/// The limit of all requests adapts itself like that of TCP. Each prompt answer raises it a little, so it grows by one when all requests in
/// progress are answered. A late or missing answer lowers it by a fifth, but only once in a while. Without this limit, the requests to an
/// overloaded system would wait in the silos. There they would delay the messages between replicas, and would be answered when nobody waits
/// any more.
/// </para>
/// </summary>
internal sealed class ShardAdmission(ShardRouterOptions options, TimeProvider time)
{
    private const int FirstLimit = 128;
    private const double Shrinking = 0.8;
    private const double Smoothing = 0.1;
    private static readonly TimeSpan ShrinkPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestRetryAfter = TimeSpan.FromSeconds(2);

    private readonly Lock access = new();
    private readonly LinkedList<Waiter> waitingReads = new();
    private readonly LinkedList<Waiter> waitingWrites = new();
    private readonly WriteWindow window = new();
    private double limit = Math.Clamp(FirstLimit, options.MinConcurrentRequestsPerShard, options.MaxConcurrentRequestsPerShard);
    private double smoothedSeconds;
    private int underWay;
    private int writesUnderWay;
    private long writeBytesUnderWay;
    private int aside;
    private long lastArrival;
    private long? shrunkAt;

    /// <summary>The current limit of all requests.</summary>
    public int Limit
    {
        get
        {
            lock (access)
            {
                return (int)limit;
            }
        }
    }

    /// <inheritdoc cref="WriteWindow.Typical"/>
    public TimeSpan TypicalWrite => window.Typical;

    /// <summary>The smoothed duration of recent attempts of all kinds.</summary>
    public TimeSpan TypicalAnswer => TimeSpan.FromSeconds(Volatile.Read(ref smoothedSeconds));

    public long WriteBytesInProgress => Volatile.Read(ref writeBytesUnderWay);

    /// <summary>
    /// Waits until the request may start, but for at most half of the caller's time limit, so that there is time left for the request
    /// itself. Requests start in the order in which they came. Afterwards the request must call <see cref="Leave"/>.
    /// </summary>
    /// <param name="isWrite">Whether the request is a write.</param>
    /// <param name="writeBytes">The <see cref="WriteWindow.SizeOf"/> of a write. The same number must be passed when it leaves.</param>
    /// <param name="timeout">The caller's time limit.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="ended">Cancelled when the router ends: <see cref="ObjectDisposedException"/>.</param>
    /// <returns>
    /// Null if the request may start. Otherwise it is rejected, because too many wait or no place became free in time; the result is the
    /// time after which to try again.
    /// </returns>
    public async ValueTask<TimeSpan?> EnterOrRefuseAsync(
        bool isWrite, long writeBytes, TimeSpan timeout, CancellationToken cancellationToken, CancellationToken ended = default)
    {
        LinkedListNode<Waiter> place;
        lock (access)
        {
            // If a place is free here, no waiting request could use it: whatever frees a place gives it to a waiting request at once.
            if (HasPlace(isWrite))
            {
                Start(isWrite, writeBytes);
                return null;
            }

            // If only the writes are at their limit, some places are free for reads. For each of these, one more write may wait.
            var isFull = isWrite
                ? Waiting >= options.MaxWaitingRequestsPerShard + Math.Max(0, (int)limit - underWay)
                : waitingReads.Count >= options.MaxWaitingRequestsPerShard;
            if (isFull)
            {
                return RetryAfter();
            }

            place = (isWrite ? waitingWrites : waitingReads).AddLast(new Waiter(++lastArrival, writeBytes));
        }

        using var ending = ended.UnsafeRegister(
            static waiter => ((Waiter)waiter!).TrySetException(new ObjectDisposedException(nameof(ShardRouter))),
            place.Value);
        try
        {
            await place.Value.Task.WaitAsync(timeout / 2, time, cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            lock (access)
            {
                if (place.List is { } waiting)
                {
                    waiting.Remove(place);
                    return exception is TimeoutException ? RetryAfter() : throw new OperationCanceledException(cancellationToken);
                }
            }

            // It got its place at the same moment.
            if (exception is TimeoutException)
            {
                return null;
            }

            Leave(isWrite, writeBytes);
            throw;
        }
    }

    /// <summary>Takes a place if one is free.</summary>
    public bool TryEnter(bool isWrite, long writeBytes = 0)
    {
        lock (access)
        {
            if (!HasPlace(isWrite))
            {
                return false;
            }

            Start(isWrite, writeBytes);
            return true;
        }
    }

    /// <summary>Frees the place of a request.</summary>
    public void Leave(bool isWrite, long writeBytes = 0)
    {
        lock (access)
        {
            underWay--;
            writesUnderWay -= isWrite ? 1 : 0;
            writeBytesUnderWay -= writeBytes;
            LetIn();
        }
    }

    /// <summary>
    /// Frees the place of a request that waits for a transaction. It must call <see cref="LeaveAside"/> then. False if too many wait.
    /// </summary>
    public bool TryStepAside(bool isWrite, long writeBytes = 0)
    {
        if (Interlocked.Increment(ref aside) > options.MaxWaitingRequestsPerShard)
        {
            LeaveAside();
            return false;
        }

        Leave(isWrite, writeBytes);
        return true;
    }

    public void LeaveAside() => Interlocked.Decrement(ref aside);

    /// <summary>Reports how long a replica took to answer an attempt.</summary>
    /// <param name="took">How long.</param>
    /// <param name="prompt">The longest time that counts as prompt.</param>
    /// <param name="bytesInProgress">If the answer completes a write: <see cref="WriteBytesInProgress"/> when it was sent.</param>
    public void Answered(TimeSpan took, TimeSpan prompt, long? bytesInProgress = null)
    {
        lock (access)
        {
            if (bytesInProgress is { } bytes)
            {
                window.Note(took, bytes);
            }

            smoothedSeconds += Smoothing * (took.TotalSeconds - smoothedSeconds);
            if (took > prompt)
            {
                Shrink();
            }
            else if (underWay >= limit / 2)
            {
                // Raise the limit only if it is used. Otherwise prompt answers do not show that it could be higher.
                limit = Math.Min(limit + (1 / limit), options.MaxConcurrentRequestsPerShard);
                LetIn();
            }
        }
    }

    /// <summary>Reports that a replica did not answer an attempt in time, or rejected it because it is overloaded.</summary>
    public void Overloaded()
    {
        lock (access)
        {
            Shrink();
        }
    }

    private int Waiting => waitingReads.Count + waitingWrites.Count;

    private bool HasPlaceForWrite => writesUnderWay < options.MaxConcurrentWritesPerShard && window.HasRoom(writeBytesUnderWay);

    private bool HasPlace(bool isWrite) => underWay < (int)limit && (!isWrite || HasPlaceForWrite);

    private void Start(bool isWrite, long writeBytes)
    {
        underWay++;
        writesUnderWay += isWrite ? 1 : 0;
        writeBytesUnderWay += writeBytes;
    }

    // Only once for all requests that were sent under the same limit.
    private void Shrink()
    {
        if (shrunkAt is not { } last || time.GetElapsedTime(last) >= ShrinkPause)
        {
            shrunkAt = time.GetTimestamp();
            limit = Math.Max(limit * Shrinking, options.MinConcurrentRequestsPerShard);
        }
    }

    // Of the requests that may start, the one that came first is the next.
    private void LetIn()
    {
        while (true)
        {
            var read = HasPlace(isWrite: false) ? waitingReads.First : null;
            var write = HasPlace(isWrite: true) ? waitingWrites.First : null;
            var isWrite = write is not null && (read is null || write.Value.Arrival < read.Value.Arrival);
            if ((isWrite ? write : read) is not { } next)
            {
                return;
            }

            next.List!.Remove(next);
            Start(isWrite, next.Value.WriteBytes);
            next.Value.TrySetResult();
        }
    }

    // The estimated time until the waiting requests are answered.
    private TimeSpan RetryAfter()
    {
        var after = TimeSpan.FromSeconds(smoothedSeconds * (1 + (Waiting / limit)));
        return after < options.MinBackoff ? options.MinBackoff : after > LongestRetryAfter ? LongestRetryAfter : after;
    }

    /// <param name="arrival">A number that grows with each request that waits.</param>
    /// <param name="writeBytes">The size of a write, or zero for a read.</param>
    private sealed class Waiter(long arrival, long writeBytes) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Arrival => arrival;

        public long WriteBytes => writeBytes;
    }
}
