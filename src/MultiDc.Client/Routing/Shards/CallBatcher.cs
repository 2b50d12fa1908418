using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>
/// Sends one kind of requests to one replica, in batches. If no request is in progress, the next one is sent immediately and alone, unless
/// a batch was just answered. Requests that come meanwhile wait until the current ones are answered, or for a short time, and then travel
/// together in one call. The replica proposes, flushes and answers them together. So their callers continue at the same time, and their
/// next requests travel together again. The busier the system is, the larger the batches are, and the cheaper each request.
/// <para>
/// <see cref="ShardAdmission"/> limits how many requests wait here. Requests whose callers have given up are not sent.
/// <see cref="BundleBatcher{TRequest, TReply}"/> uses this class for several replicas together.
/// </para>
/// </summary>
/// <typeparam name="TRequest">A request.</typeparam>
/// <typeparam name="TReply">Its reply.</typeparam>
internal sealed class CallBatcher<TRequest, TReply> : IThreadPoolWorkItem
    where TReply : class
{
    private const int MaxRequests = Bundle.MaxParts;
    private const long MaxBytes = 512 * 1024;
    private const double Smoothing = 0.2;

    /// <summary>
    /// The longest time that a request waits for others. If calls are quick, it waits for less: until one of them ends.
    /// </summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromMilliseconds(1);

    private readonly Lock access = new();
    private readonly Func<IReplicaGrain, TRequest, Task<TReply>> askOne;
    private readonly Func<IReplicaGrain, TRequest[], Task<TReply[]>> askMany;
    private readonly Func<TRequest, long> bytesOf;
    private readonly TimeProvider time;
    private readonly ITimer hold;
    private readonly List<Waiting> waiting = [];
    private long waitingBytes;
    private int underWay;
    private int mostRequests = MaxRequests;
    private long lastSentAt;
    private TimeSpan smoothedDuration = 2 * LongestHold;
    private bool lastWasMany;
    private bool isFlushQueued;
    private bool isHolding;

    /// <param name="askOne">Sends one request.</param>
    /// <param name="askMany">
    /// Sends several requests. The replies are in the same order. There may be fewer, but at least one; the other requests are sent again.
    /// </param>
    /// <param name="bytesOf">Returns the size of a request in bytes.</param>
    /// <param name="time">The clock.</param>
    public CallBatcher(
        Func<IReplicaGrain, TRequest, Task<TReply>> askOne, Func<IReplicaGrain, TRequest[], Task<TReply[]>> askMany,
        Func<TRequest, long> bytesOf, TimeProvider time)
    {
        this.askOne = askOne;
        this.askMany = askMany;
        this.bytesOf = bytesOf;
        this.time = time;
        hold = Background.Begin(() => time.CreateTimer(
            static self => ((CallBatcher<TRequest, TReply>)self!).HeldLongEnough(),
            this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));
    }

    /// <summary>Finds the reply to a request for which a call of several has returned null, because it is still to come.</summary>
    public Func<TRequest, Task<TReply>>? LateReplyOf { get; init; }

    /// <summary>Sends a request to the replica, alone or with others.</summary>
    /// <param name="grain">The current reference to the replica.</param>
    /// <param name="request">The request.</param>
    /// <param name="patience">The caller's time limit. After that the request is not sent any more.</param>
    /// <param name="lost">
    /// Cancelled when the connection is lost. The call is then cancelled too, but the replica may have received it.
    /// </param>
    /// <returns>The reply. If a call fails, all its requests fail, and their outcome is unknown.</returns>
    public Task<TReply> AskAsync(IReplicaGrain grain, TRequest request, TimeSpan patience, CancellationToken lost)
    {
        var bytes = bytesOf(request);
        lock (access)
        {
            // After a batch, other callers will send requests at the same moment as this one.
            if (underWay > 0 || waiting.Count > 0 || lastWasMany)
            {
                var givenUpAt = time.GetTimestamp() + (long)(patience.TotalSeconds * time.TimestampFrequency);
                var one = new Waiting(grain, request, bytes, givenUpAt, lost);
                waiting.Add(one);
                waitingBytes += bytes;
                FlushOrHold();
                return one.Task;
            }

            Begin(many: false);
        }

        return SendOneAsync(grain, request, lost);
    }

    /// <summary>Runs on a thread of the pool, after the callers that have just got their replies and may send more.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        List<Waiting> batch;
        lock (access)
        {
            isFlushQueued = false;
            batch = Take();
            if (batch.Count == 0)
            {
                return;
            }

            Begin(batch.Count > 1);
            FlushOrHold();
        }

        _ = SendAsync(batch);
    }

    private void FlushOrHold()
    {
        if (isFlushQueued || waiting.Count == 0)
        {
            return;
        }

        if (underWay == 0 || waiting.Count >= mostRequests || waitingBytes >= MaxBytes || time.GetElapsedTime(lastSentAt) >= Hold)
        {
            isFlushQueued = true;
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
        else if (!isHolding)
        {
            isHolding = true;
            hold.Change(LongestHold, Timeout.InfiniteTimeSpan);
        }
    }

    // With quick calls, two batches are in progress at the same time. With slow ones, as over a long distance, there are more.
    private TimeSpan Hold => smoothedDuration / 2 < LongestHold ? smoothedDuration / 2 : LongestHold;

    private void HeldLongEnough()
    {
        lock (access)
        {
            isHolding = false;
            FlushOrHold();
        }
    }

    private List<Waiting> Take()
    {
        var batch = new List<Waiting>(Math.Min(waiting.Count, mostRequests));
        var (bytes, now, taken) = (0L, time.GetTimestamp(), 0);
        while (batch.Count < mostRequests && taken < waiting.Count && (batch.Count == 0 || bytes + waiting[taken].Bytes <= MaxBytes))
        {
            var next = waiting[taken++];
            waitingBytes -= next.Bytes;
            if (next.GivenUpAt <= now)
            {
                next.SetException(new TimeoutException("the caller's timeout expired while the request waited for others"));
                continue;
            }

            batch.Add(next);
            bytes += next.Bytes;
        }

        waiting.RemoveRange(0, taken);
        return batch;
    }

    private void Begin(bool many)
    {
        underWay++;
        lastSentAt = time.GetTimestamp();
        lastWasMany = many;
    }

    private void End(long sentAt)
    {
        underWay--;
        smoothedDuration += Smoothing * (time.GetElapsedTime(sentAt) - smoothedDuration);
        FlushOrHold();
    }

    private async Task<TReply> SendOneAsync(IReplicaGrain grain, TRequest request, CancellationToken lost)
    {
        var sentAt = time.GetTimestamp();
        try
        {
            return await askOne(grain, request).WaitAsync(lost).ConfigureAwait(false);
        }
        finally
        {
            lock (access)
            {
                End(sentAt);
            }
        }
    }

    private async Task SendAsync(List<Waiting> batch)
    {
        var sentAt = time.GetTimestamp();
        var answered = batch.Count;
        try
        {
            // Use the connection of the newest request, which is open now.
            var (grain, lost) = (batch[^1].Grain, batch[^1].Lost);
            TReply[] replies = batch is [var single]
                ? [await askOne(grain, single.Request).WaitAsync(lost).ConfigureAwait(false)]
                : await askMany(grain, [.. batch.Select(static one => one.Request)]).WaitAsync(lost).ConfigureAwait(false);
            if (replies.Length == 0 || replies.Length > batch.Count)
            {
                throw new InvalidDataException($"{replies.Length} replies to {batch.Count} requests");
            }

            answered = replies.Length;
            for (var i = 0; i < answered; i++)
            {
                if (replies[i] is { } reply)
                {
                    batch[i].SetResult(reply);
                }
                else
                {
                    _ = batch[i].FollowAsync(LateReplyOf!(batch[i].Request));
                }
            }
        }
        catch (Exception exception)
        {
            batch.ForEach(one => one.TrySetException(exception));
        }

        lock (access)
        {
            for (var i = batch.Count - 1; i >= answered; i--)
            {
                waiting.Insert(0, batch[i]);
                waitingBytes += batch[i].Bytes;
            }

            // If replies are large, send the other requests immediately, in as many calls as necessary. One call after the other would take
            // much longer.
            mostRequests = answered < batch.Count ? answered
                : batch.Count == mostRequests ? Math.Min(2 * mostRequests, MaxRequests)
                : mostRequests;
            End(sentAt);
        }
    }

    private sealed class Waiting(IReplicaGrain grain, TRequest request, long bytes, long givenUpAt, CancellationToken lost)
        : TaskCompletionSource<TReply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public IReplicaGrain Grain => grain;

        public TRequest Request => request;

        public long Bytes => bytes;

        /// <summary>The time after which nobody waits for the reply.</summary>
        public long GivenUpAt => givenUpAt;

        public CancellationToken Lost => lost;

        public async Task FollowAsync(Task<TReply> late)
        {
            await ((Task)late).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            TrySetFromTask(late);
        }
    }
}
