using MultiDc.Ring;

namespace MultiDc.Client.Snapshots;

/// <summary>One call for a snapshot.</summary>
/// <param name="Prefix">The prefix of the keys.</param>
/// <param name="Options">The caller's options.</param>
/// <param name="Timeout">The timeout of each request, and the time after which no new attempt begins.</param>
/// <param name="Time">The clock.</param>
/// <param name="Jitter">Returns numbers in [0, 1).</param>
internal sealed record SnapshotCall(
    ReadOnlyMemory<byte> Prefix, SnapshotOptions Options, TimeSpan Timeout, TimeProvider Time, Func<double> Jitter);

/// <summary>Reads a snapshot, and starts over if the keyspace is split or the replicas lose the changes that it needs.</summary>
internal static class SnapshotReader
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(1);

    /// <exception cref="MultiDcUnavailableException">There is no snapshot, for the reason that the exception gives.</exception>
    public static async Task<KeyspaceSnapshot> ReadAsync(ISnapshotSource source, SnapshotCall call, CancellationToken cancellationToken)
    {
        if (WatchFilter.Prefix(call.Prefix).DescribeProblem() is { } problem)
        {
            throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, problem);
        }

        var deadline = new Deadline(call.Time, call.Timeout);
        var backoff = new Backoff(FirstDelay, LongestDelay);
        var keyspace = await source.FindAsync(gone: null, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            if (keyspace.HasRegisters)
            {
                throw new MultiDcUnavailableException(
                    RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(keyspace.Name, "consistent snapshots"));
            }

            string obstacle;
            try
            {
                return await new SnapshotAttempt(source, keyspace, call).RunAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (WatchCompactedException lost)
            {
                obstacle = $"the replicas of shard {lost.Shard} no longer had the changes that were made during the scan";
            }
            catch (MultiDcUnavailableException gone) when (gone.Reason == RejectionReason.UnknownKeyspace)
            {
                obstacle = $"the keyspace was split or dropped ({gone.Message})";
                keyspace = await source.FindAsync(keyspace, cancellationToken).ConfigureAwait(false);
            }

            var delay = backoff.Next();
            if (delay >= deadline.Remaining)
            {
                throw new MultiDcUnavailableException(
                    RejectionReason.Unavailable, $"the snapshot could not start over within the timeout, after {obstacle}");
            }

            await Task.Delay(delay, call.Time, cancellationToken).ConfigureAwait(false);
        }
    }
}
