using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Limits how many replicas of a silo are founded at the same time. The others wait in order. All replicas of a new keyspace start at the
/// same moment, and each asks the ring and the other datacenters. Thousands of such requests at once would overload the ring and the silos.
/// </summary>
internal sealed class FoundingTurns(ReplicaMetrics metrics) : IDisposable
{
    /// <summary>This many keep the ring busy, and it can still process their requests together.</summary>
    public const int AtOnce = 32;

    private readonly SemaphoreSlim free = new(AtOnce);

    /// <summary>Waits for a turn. Dispose of the result to end the turn.</summary>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public async ValueTask<IDisposable> TakeAsync(CancellationToken cancellationToken)
    {
        metrics.FoundingsWaiting.Add(1);
        try
        {
            await free.WaitAsync(cancellationToken);
        }
        finally
        {
            metrics.FoundingsWaiting.Add(-1);
        }

        return new Turn(free);
    }

    public void Dispose() => free.Dispose();

    private sealed class Turn(SemaphoreSlim free) : IDisposable
    {
        private int ended;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref ended, 1) == 0)
            {
                try
                {
                    free.Release();
                }
                catch (ObjectDisposedException)
                {
                    // The silo has stopped, and nobody waits any more.
                }
            }
        }
    }
}
