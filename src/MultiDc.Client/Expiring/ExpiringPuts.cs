using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Expiring;

/// <summary>Writes to the keyspace as it is now, but not to a later one with the same name.</summary>
internal delegate Task<WriteResult> KeyspaceWrite(
    KeyspaceDescriptor keyspace, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken);

/// <summary>
/// Sets keys with a time to live by shared leases, while silos of release 0.2.0 run. The lease is granted first. So whatever happens to the
/// put, everything that it leaves behind expires.
/// </summary>
internal sealed class ExpiringPuts(RingCache ring, TimeProvider time)
{
    private readonly SharedLeases leases = new(time);

    /// <summary>Sets the key, once.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="put">The put. It must be well formed.</param>
    /// <param name="deadline">The time limit.</param>
    /// <param name="write">Writes to the keyspace.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<WriteResult> PutAsync(
        string keyspace, ExpiringPutOperation put, Deadline deadline, KeyspaceWrite write, CancellationToken cancellationToken)
    {
        var (found, problem) = await ring.FindAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        if (found is null)
        {
            return problem!;
        }

        while (true)
        {
            var descriptor = found;
            var shard = descriptor.ShardOf(put.Key.Span);

            // Other calls may wait for this lease, so its grant continues when this call ends.
            var (lease, isNew) = leases.Take(shard, put.TimeToLive.Length, life =>
                write(descriptor, new GrantLeaseOperation(put.Key, life), deadline, CancellationToken.None));
            var granted = await GrantedAsync(lease, deadline.Remaining, cancellationToken).ConfigureAwait(false);
            var result = granted is Applied applied
                ? ExpiringOperations.ResultOf(
                    put, await write(descriptor, put.BoundTo(applied.LeaseOf()), deadline, cancellationToken).ConfigureAwait(false))
                : Refuse(granted);

            // The leases of a dropped keyspace are gone, and leases of the new keyspace may have their numbers.
            if (result is Rejected { Reason: RejectionReason.UnknownKeyspace }
                && await ring.FindSuccessorAsync(descriptor, cancellationToken).ConfigureAwait(false) is { } successor)
            {
                found = successor;
                continue;
            }

            var isOfLease = IsOfLease(result, granted is Applied, put.Guard is not null);
            if (isOfLease && granted is Applied)
            {
                leases.Forget(shard, lease);
            }

            // Another lease would not help either: this one is new and has not ended.
            if (!isOfLease || (isNew && lease.Left > TimeSpan.Zero) || deadline.Remaining == TimeSpan.Zero)
            {
                return result;
            }
        }
    }

    /// <summary>True if the put may succeed with another lease.</summary>
    private static bool IsOfLease(WriteResult result, bool isGranted, bool isGuarded) => result switch
    {
        Rejected { Reason: RejectionReason.LeaseNotFound } => true,

        // The shard has no room for another lease or guard, or the lease has no room for the key. The latter is rare, because this client
        // counts the keys of its leases. So a put with a guard was rejected because of the guard.
        Rejected { Reason: RejectionReason.LimitReached } => isGranted && !isGuarded,

        // The grant had the time limit of the put that started it.
        _ => !isGranted,
    };

    // The put was not sent, so its result is a rejection even if the grant's outcome is unknown.
    private static Rejected Refuse(WriteResult granted) =>
        granted as Rejected ?? new(RejectionReason.Unavailable, $"no lease for the key's time to live: {(granted as Unknown)?.Detail}");

    // The grant may end at the same moment as the wait. So look at the grant, not at how the wait ended.
    private async Task<WriteResult> GrantedAsync(SharedLease lease, TimeSpan patience, CancellationToken cancellationToken)
    {
        Task granted = lease.Granted;
        await granted.WaitAsync(patience, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return granted.IsCompleted
            ? await lease.Granted.ConfigureAwait(false)
            : new Unknown("it was not granted before the deadline");
    }
}
