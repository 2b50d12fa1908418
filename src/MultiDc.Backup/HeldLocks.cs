using System.Text;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup;

/// <summary>
/// The locks that were held when a backup was made. A restore must not bring them back: their holders have gone on. But it rejects the
/// guards of these holders, because a new keyspace does not know that others have held the locks since.
/// </summary>
internal sealed class HeldLocks(IMultiDcClient client, TimeSpan timeout)
{
    /// <summary>The lock that chooses the silo that writes backups.</summary>
    public const string OfBackups = "multidc/backup";

    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    private static ReadOnlySpan<byte> Locks => LockKeys.AllLocks;

    /// <summary>True if a key with a lease is a held lock, or a held place of a semaphore.</summary>
    public static bool IsPlace(ReadOnlySpan<byte> key) => LockKeys.IsKey(key);

    /// <summary>Rejects the guards of all former holders. Does nothing if somebody holds the place now: he has done that.</summary>
    /// <exception cref="BackupException">The shard did not answer.</exception>
    public async Task FenceAsync(string keyspace, ReadOnlyMemory<byte> place, CancellationToken cancellationToken)
    {
        foreach (var guard in GuardsOf(place.Span))
        {
            var fence = BatchOperation.Of([Compare.Absent(place)], [new FenceOperation(place, guard)]);
            var result = await client.WriteAsync(keyspace, fence, timeout, cancellationToken).ConfigureAwait(false);
            while (result is Rejected { Reason: RejectionReason.Overloaded } refusal)
            {
                await Task.Delay(OverloadPause + refusal.RetryAfter.GetValueOrDefault(), cancellationToken).ConfigureAwait(false);
                result = await client.WriteAsync(keyspace, fence, timeout, cancellationToken).ConfigureAwait(false);
            }

            // Such a guard is higher already, or no lock can have its name, or the shard is full. The keys matter more.
            if (result is not (Applied or Rejected
                {
                    Reason: RejectionReason.FencingTokenStale or RejectionReason.InvalidArgument
                        or RejectionReason.LimitReached or RejectionReason.QuotaExceeded,
                }))
            {
                throw BackupProblem.Of(keyspace, result);
            }
        }
    }

    // The locks "a" and "{a}" have the same key, but each has a guard of its own name.
    private static string[] GuardsOf(ReadOnlySpan<byte> place) => !place.StartsWith(Locks) ? [Encoding.UTF8.GetString(place)]
        : Encoding.UTF8.GetString(place[Locks.Length..]) switch
        {
            ['{', .. { Length: > 0 } bare, '}'] name => [bare, name],
            var name => [name],
        };
}
