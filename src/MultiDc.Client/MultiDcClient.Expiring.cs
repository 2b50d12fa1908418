using MultiDc.Client.Expiring;
using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Writes with a time to live.</summary>
internal sealed partial class MultiDcClient
{
    // The shard ends the keys by its own clock. While a silo of release 0.2.0 runs it has none, and only shared leases are left.
    private async Task<WriteResult> WriteExpiringAsync(
        string keyspace, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken)
    {
        var (descriptor, unknown) = await ring.FindAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        if (descriptor is null)
        {
            return unknown!;
        }

        if (descriptor.HasRegisters)
        {
            return new Rejected(RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(keyspace, "times to live"));
        }

        var sharing = operation is ExpiringPutOperation put && put.TimeToLive.Length <= SharedLeases.MaxLength ? put : null;
        if (sharing is null || ReleaseGate.ShardClocks.Ask(ring.Known).IsYes)
        {
            var sent = ExpiringOperations.ForSilos(operation);
            var result = await WriteAsync(keyspace, sent, deadline.Remaining, cancellationToken).ConfigureAwait(false);
            if (result is not Rejected { Reason: RejectionReason.LeaseNotFound } || ExpiringOperations.NamesLease(operation))
            {
                return ExpiringOperations.ResultOf(operation, result);
            }
        }

        return sharing is not null
            ? await expiringPuts.PutAsync(keyspace, sharing, deadline, WriteAsync, cancellationToken).ConfigureAwait(false)
            : new Rejected(
                RejectionReason.InvalidArgument,
                $"a time to live in a batch, of a counter, or of more than {SharedLeases.MaxLength.TotalHours} hours needs release 0.3.0 "
                    + "on all silos. Upgrade the others");
    }
}
