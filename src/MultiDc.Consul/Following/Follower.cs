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
        var (pause, told) = (ShortestPause, default(RejectionReason?));
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                var from = await copy.LoadAsync(cancellationToken);
                var filter = WatchFilter.Prefix(StoredKeys.Bytes(prefix));
                await foreach (var batch in store.Client.WatchAsync(
                    store.Keyspace, filter, WatchStart.After(from), Patience, cancellationToken))
                {
                    copy.Apply(batch);
                    (pause, told) = (ShortestPause, null);
                }
            }
            catch (WatchCompactedException exception)
            {
                LogBehind(logger, store.Keyspace, exception.Message);
            }
            catch (Exception exception) when (cancellationToken.IsCancellationRequested || exception is ObjectDisposedException)
            {
                copy.Fail(RefusedException.Failed("this process stops"));
                return;
            }
            catch (Exception exception)
            {
                var reason = (exception as RefusedException)?.Reason ?? (exception as MultiDcUnavailableException)?.Reason
                    ?? RejectionReason.Unavailable;
                copy.Fail(exception as RefusedException ?? RefusedException.Of(reason, exception.Message));
                if (told != reason)
                {
                    told = reason;
                    LogNotFollowed(logger, prefix, store.Keyspace, exception.Message);
                }
            }

            await Task.Delay(pause, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = 2 * pause < LongestPause ? 2 * pause : LongestPause;
        }
    }

    [LoggerMessage(7100, LogLevel.Warning, "Cannot follow the keys '{Prefix}…' of keyspace {Keyspace}, and goes on trying: {Reason}")]
    private static partial void LogNotFollowed(ILogger logger, string prefix, string keyspace, string reason);

    [LoggerMessage(7101, LogLevel.Debug, "Reads keyspace {Keyspace} again: {Reason}")]
    private static partial void LogBehind(ILogger logger, string keyspace, string reason);
}
