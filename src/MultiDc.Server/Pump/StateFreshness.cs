using MultiDc.Client.Clocks;

namespace MultiDc.Server.Pump;

/// <summary>
/// Measures how old a replica's state is. The replica asks its leader for the commit index (dissertation §6.4). This covers every write
/// that was acknowledged before the request. When the replica has applied it, its state is not older than the request. Both times are from
/// this silo's own <see cref="Clock"/>, which counts a suspension.
/// </summary>
/// <param name="ask">Asks the leader. Null if it does not return an index.</param>
/// <param name="wait">Waits until the index is applied here. False if it will not be.</param>
/// <param name="time">The clock.</param>
internal sealed class StateFreshness(Func<CancellationToken, Task<LogIndex?>> ask, Func<LogIndex, Task<bool>> wait, TimeProvider time)
{
    // A later answer would prove an age that is too great for nearly every read.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private Task<bool> asking = Task.FromResult(false);
    private Task<bool>? next;
    private long? freshAt;

    /// <summary>
    /// The latest known time for which this is true: the state contains every write that was acknowledged before it. Null if none is known.
    /// </summary>
    public long? FreshAt
    {
        get
        {
            lock (gate)
            {
                return freshAt;
            }
        }
    }

    /// <summary>The clock of <see cref="FreshAt"/>.</summary>
    public WaryClock Clock { get; } = new(time);

    /// <summary>Treats every state as the newest. Only for tests that must notice this.</summary>
    public bool UnsafeAnyAge { get; init; }

    /// <summary>The greatest possible age of the state now. Null if not known.</summary>
    public TimeSpan? Age => AgeOf(FreshAt);

    /// <summary>Reads the state, if it is fresh enough.</summary>
    /// <param name="atMost">The greatest allowed age when the result is ready. Null: any age.</param>
    /// <param name="read">Reads the state. Null if it cannot be used.</param>
    /// <returns>
    /// The result, with its age if that is known. Null if the state is too old, its age is not known, or it cannot be used.
    /// </returns>
    public async Task<ReadResult?> ReadAsync(TimeSpan? atMost, Func<Task<ReadResult?>> read)
    {
        // Get the age before the state is read. What the leader confirms meanwhile applies to a newer state than the one that is read.
        var known = FreshAt;
        if (atMost is { } most)
        {
            var age = AgeOf(known);
            if (age is null || age > most / 2)
            {
                // Refresh early, so that regular readers never wait.
                _ = RefreshAsync();
            }

            if (age is null || age > most)
            {
                return null;
            }
        }

        var result = await read();
        return result is not ReadServed served ? result
            : AgeOf(known) is not { } now ? served
            : now <= (atMost ?? TimeSpan.MaxValue) ? served with { Staleness = now }
            : null;
    }

    /// <summary>
    /// Asks the leader, unless a request is already in progress. Completes when the index is applied, or when it is clear that it will not
    /// be. Never fails.
    /// </summary>
    public Task RefreshAsync()
    {
        lock (gate)
        {
            // One request at a time serves all callers. If it began before a reader came, it may not prove enough for that reader, who then
            // asks again.
            return asking.IsCompleted ? asking = AskAsync() : asking;
        }
    }

    /// <summary>
    /// Waits until the state contains every write that was acknowledged before this call. One request to the leader can serve many callers,
    /// but only those who called before it was sent.
    /// </summary>
    /// <returns>False if the leader did not return the commit index, or it was not applied.</returns>
    public Task<bool> CatchUpAsync()
    {
        lock (gate)
        {
            if (asking.IsCompleted)
            {
                return asking = AskAsync();
            }

            return next ??= AskAfterAsync(asking);
        }
    }

    private TimeSpan? AgeOf(long? at) => UnsafeAnyAge ? TimeSpan.Zero : at is { } fresh ? Clock.GetElapsedTime(fresh) : null;

    private async Task<bool> AskAfterAsync(Task before)
    {
        // Continue outside the lock, even if the previous request has just ended.
        await Task.Yield();
        await before;
        Task<bool> own;
        lock (gate)
        {
            // Callers from here on need another request. If yet another request has begun meanwhile, it may be too early for some of them.
            next = null;
            asking = own = AskAsync();
        }

        return await own;
    }

    private async Task<bool> AskAsync()
    {
        // Leave the lock, and take the time before the request: writes that are acknowledged after this moment do not count.
        await Task.Yield();
        var askedAt = Clock.GetTimestamp();
        using var patience = new CancellationTokenSource(Patience, time);
        try
        {
            if (await ask(patience.Token) is { } index && await wait(index).WaitAsync(patience.Token))
            {
                lock (gate)
                {
                    freshAt = freshAt > askedAt ? freshAt : askedAt;
                }

                return true;
            }
        }
        catch (Exception)
        {
            // No leader is known or in reach, or it does not answer: the state grows older, and readers are told how old.
        }

        return false;
    }
}
