namespace MultiDc.Client.Expiring;

/// <summary>
/// This client's leases for keys with a time to live. A key can use a lease that ends at most a tenth of the key's time too late. So a busy
/// client needs few leases, which matters because a shard has a limited number.
/// </summary>
/// <remarks>
/// A new lease ends in the middle of that tenth. So later keys can use it too: keys with the same time to live for a twentieth of that
/// time, and keys that end at the same moment until half of their time has passed.
/// </remarks>
internal sealed class SharedLeases(TimeProvider time)
{
    /// <summary>A lease lasts at most a day, and a shared lease must last a little longer than its keys.</summary>
    public static readonly TimeSpan MaxLength = TimeSpan.FromHours(22);

    private const int PartLater = 10;

    // Leases that are in use end at least a twenty-first of their time apart. So about 250 are enough for all times to live.
    private const int MaxOfShard = 256;

    private readonly Lock changing = new();
    private readonly Dictionary<ShardId, List<SharedLease>> known = [];

    /// <summary>Finds a lease that lives long enough but not much longer, or creates one.</summary>
    /// <param name="shard">The key's shard.</param>
    /// <param name="length">The key's time to live.</param>
    /// <param name="grant">Grants a lease with a time to live.</param>
    /// <returns>The lease, and whether it is new.</returns>
    public (SharedLease Lease, bool IsNew) Take(ShardId shard, TimeSpan length, Func<TimeSpan, Task<WriteResult>> grant)
    {
        var longest = length + (length / PartLater);
        lock (changing)
        {
            if (!known.TryGetValue(shard, out var leases))
            {
                known[shard] = leases = [];
            }

            leases.RemoveAll(static lease => lease.IsFull || lease.HasFailed || lease.Left < TimeToLive.MinLength);
            var found = leases.Find(lease => lease.Left is var left && left >= length && left <= longest);
            var isNew = found is null;
            if (found is null)
            {
                if (leases.Count == MaxOfShard)
                {
                    leases.RemoveAt(0);
                }

                // Leases have times in whole milliseconds.
                var life = TimeSpan.FromMilliseconds(Math.Ceiling((length + (length / (2 * PartLater))).TotalMilliseconds));
                found = new(time, life, () => grant(life));
                leases.Add(found);
            }

            found.Puts++;
            return (found, isNew);
        }
    }

    /// <summary>Stops using the lease for further keys.</summary>
    public void Forget(ShardId shard, SharedLease lease)
    {
        lock (changing)
        {
            known.GetValueOrDefault(shard)?.Remove(lease);
        }
    }
}
