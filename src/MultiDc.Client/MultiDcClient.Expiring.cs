using MultiDc.Client.Expiring;
using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Writes with a time to live.</summary>
internal sealed partial class MultiDcClient
{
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

        var sent = ExpiringOperations.ForSilos(operation);
        var result = await WriteAsync(keyspace, sent, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        return ExpiringOperations.ResultOf(operation, result);
    }
}
