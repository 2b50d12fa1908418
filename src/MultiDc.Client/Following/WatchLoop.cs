namespace MultiDc.Client.Following;

/// <summary>
/// Loads data, watches it, and starts over after a pause whenever the watch ends. The owner decides what a batch means, and whether its
/// data may still be used after a failure. Callbacks never overlap.
/// </summary>
internal sealed class WatchLoop(Retry retry)
{
    /// <summary>Handles a batch. The first batch of a watch may follow changes that no watch has reported.</summary>
    /// <returns>True if the owner is up to date, which resets the backoff.</returns>
    public delegate ValueTask<bool> BatchHandler(WatchBatch batch, bool isFirst);

    /// <summary>Loads whatever must be read before the watch starts, and returns the watch.</summary>
    public required Func<Task<IAsyncEnumerable<WatchBatch>>> Open { get; init; }

    public required BatchHandler OnBatch { get; init; }

    /// <summary>The watch has missed changes. This is not an outage, and the next load covers them.</summary>
    public required Action<WatchCompactedException> OnBehind { get; init; }

    /// <summary>Called for every failed attempt. Use <see cref="Retry.IsNews(Exception)"/> to log a problem only once.</summary>
    public required Action<Exception> OnFailure { get; init; }

    /// <summary>The owner is up to date again after a problem that it reported to <see cref="Retry"/>.</summary>
    public Action? OnRecovered { get; init; }

    /// <summary>Runs until it is stopped or the client is disposed of, and then returns without an exception.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(stopping).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is ObjectDisposedException || stopping.IsCancellationRequested)
            {
                return;
            }
            catch (WatchCompactedException exception)
            {
                OnBehind(exception);
            }
            catch (Exception exception)
            {
                OnFailure(exception);
            }

            await retry.PauseAsync(stopping).ConfigureAwait(false);
        }
    }

    private async Task FollowAsync(CancellationToken stopping)
    {
        var batches = await Open().ConfigureAwait(false);
        var isFirst = true;
        await foreach (var batch in batches.WithCancellation(stopping).ConfigureAwait(false))
        {
            if (await OnBatch(batch, isFirst).ConfigureAwait(false) && retry.Succeed())
            {
                OnRecovered?.Invoke();
            }

            isFirst = false;
        }
    }
}
