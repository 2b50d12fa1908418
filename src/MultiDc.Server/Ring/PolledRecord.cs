using System.Text;

namespace MultiDc.Server.Ring;

/// <summary>
/// Reads one record of the ring's shard again and again, linearizably. Its value crosses the network only if the shard has changed.
/// Calls must not overlap.
/// </summary>
/// <param name="key">The record's key.</param>
/// <param name="read">Reads a key from the shard's leader.</param>
internal sealed class PolledRecord(byte[] key, Func<byte[], CancellationToken, Task<ReadResult>> read)
{
    /// <summary>After this many polls the value is read anyway, because a shard that was founded anew can repeat a revision.</summary>
    public const int MaxReuses = 30;

    private static readonly byte[] NoRecord = Encoding.UTF8.GetBytes(RingRecords.NoRecord);

    private ReadServed? last;
    private int reuses;

    public async Task<ReadResult> ReadAsync(CancellationToken cancellationToken)
    {
        // Without an entry, the record's own reply is as short as any other.
        if (last is { Entry: not null } && reuses < MaxReuses)
        {
            var look = await read(NoRecord, cancellationToken);
            if (look is not ReadServed { Revision: var revision })
            {
                last = null;
                return look;
            }

            if (revision == last.Revision)
            {
                reuses++;
                return last;
            }
        }

        var result = await read(key, cancellationToken);
        last = result as ReadServed;
        reuses = 0;
        return result;
    }
}
