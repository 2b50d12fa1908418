namespace MultiDc.Backup;

/// <summary>Repeats a read that is refused. As for batches, overload is waited for without a limit.</summary>
internal sealed class Retries(Reporter progress)
{
    // Without a leader, a shard has a new one after about two seconds.
    private const int MostFailures = 5;

    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(50);

    private int failures;
    private int overloads;

    /// <summary>The pause after a failure, for reads that do not wait for a leader themselves.</summary>
    public TimeSpan Pause { get; init; }

    public void Reset() => (failures, overloads) = (0, 0);

    public async Task<T> RunAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (BackupException problem)
            {
                await WaitOrThrowAsync(problem, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public Task WaitOrThrowAsync(BackupException problem, CancellationToken cancellationToken)
    {
        if (!problem.IsOverload)
        {
            return problem.Error == BackupError.Unavailable && ++failures <= MostFailures
                ? Task.Delay(Pause, cancellationToken)
                : throw problem;
        }

        if (++overloads == MostFailures)
        {
            progress.Notice($"A read is being repeated: {problem.Message}");
        }

        return Task.Delay(OverloadPause * Math.Clamp(overloads - MostFailures, 1, 20), cancellationToken);
    }
}
