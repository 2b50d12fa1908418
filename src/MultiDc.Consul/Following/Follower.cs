using MultiDc.Client.Following;

namespace MultiDc.Consul.Following;

/// <summary>A copy in memory of some keys.</summary>
internal interface ICopy
{
    /// <summary>Reads the keys anew.</summary>
    /// <returns>A revision from before the first read. Changes since then may come again.</returns>
    Task<Revision> LoadAsync(CancellationToken cancellationToken);

    void Apply(WatchBatch batch);

    /// <summary>The copy is not kept up to date until it is loaded again.</summary>
    void Fail(RefusedException problem);
}

/// <summary>Keeps a copy up to date by one watch, and loads it again whenever that watch ends.</summary>
internal static partial class Follower
{
    // In a datacenter that is cut off, blocking queries must fail. Only that tells the holder of a lock that he may have lost it.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    /// <summary>Runs until it is cancelled, or the client is disposed of.</summary>
    public static async Task RunAsync(Store store, string prefix, ICopy copy, ILogger logger, CancellationToken cancellationToken)
    {
        var retry = new Retry(TimeProvider.System, ShortestPause, LongestPause);
        var loop = new WatchLoop(retry)
        {
            Open = async () =>
            {
                var from = await copy.LoadAsync(cancellationToken);
                var filter = WatchFilter.Prefix(StoredKeys.Bytes(prefix));
                return store.Client.WatchAsync(store.Keyspace, filter, WatchStart.After(from), Patience, cancellationToken);
            },
            OnBatch = (batch, _) =>
            {
                copy.Apply(batch);
                return ValueTask.FromResult(true);
            },
            OnBehind = exception => LogBehind(logger, store.Keyspace, exception.Message),
            OnFailure = exception =>
            {
                var reason = (exception as RefusedException)?.Reason ?? (exception as MultiDcUnavailableException)?.Reason
                    ?? RejectionReason.Unavailable;
                copy.Fail(exception as RefusedException ?? RefusedException.Of(reason, exception.Message));
                if (retry.IsNews(reason))
                {
                    LogNotFollowed(logger, prefix, store.Keyspace, exception.Message);
                }
            },
        };
        await loop.RunAsync(cancellationToken);
        copy.Fail(RefusedException.Failed("this process stops"));
    }

    [LoggerMessage(7100, LogLevel.Warning, "Cannot follow the keys '{Prefix}…' of keyspace {Keyspace}, and keeps retrying: {Reason}")]
    private static partial void LogNotFollowed(ILogger logger, string prefix, string keyspace, string reason);

    [LoggerMessage(7101, LogLevel.Debug, "Reads keyspace {Keyspace} again: {Reason}")]
    private static partial void LogBehind(ILogger logger, string keyspace, string reason);
}
