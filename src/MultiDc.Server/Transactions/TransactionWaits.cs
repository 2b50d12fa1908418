using MultiDc.Grains;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// Counts the requests that a replica coordinates or keeps waiting, and keeps new intents from starving them. A waiting request claims
/// keys, and the leader takes no new intent on these. A transaction cannot claim, because two would block each other. It uses
/// <see cref="KeyReservations"/>. Any thread may use this class.
/// </summary>
internal sealed class TransactionWaits(TransactionSetup setup)
{
    private readonly Lock access = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, int> claims = new(ByteMemoryComparer.Instance);
    private readonly List<ScanRequest> claimedRanges = [];
    private int count;
    private volatile bool wasShardFull;

    /// <summary>Why <see cref="TryEnter"/> has last refused.</summary>
    public string Refusal => "too many requests wait for transactions: at most "
        + (wasShardFull ? $"{TransactionLimits.MaxOpenOfShard} in a shard" : $"{setup.Budget.MaxBytes} bytes in a silo");

    /// <summary>Counts a request until the result is disposed of. Null if there is no room for it.</summary>
    public Place? TryEnter(long requestBytes)
    {
        var isShardFull = Interlocked.Increment(ref count) > TransactionLimits.MaxOpenOfShard;
        if (!isShardFull && setup.Budget.TryAdd(requestBytes))
        {
            setup.Metrics.CallsWaitingForTransactions.Add(1);
            return new(this, requestBytes);
        }

        Interlocked.Decrement(ref count);
        wasShardFull = isShardFull;
        setup.Metrics.RequestsRefused.Add(1);
        return null;
    }

    /// <summary>True if a new intent for this part would pass somebody who waits.</summary>
    public bool WouldPass(BatchOperation part)
    {
        lock (access)
        {
            return claims.Count + claimedRanges.Count > 0 && KeyUse.Of(part).Any(use => claims.ContainsKey(use.Key)
                || (use.IsWrite && claimedRanges.Exists(range => range.Covers(use.Key.Span))));
        }
    }

    private void ChangeRange(ScanRequest? from, ScanRequest? to)
    {
        lock (access)
        {
            if (from is not null)
            {
                claimedRanges.Remove(from);
            }

            if (to is not null)
            {
                claimedRanges.Add(to);
            }
        }
    }

    private void ChangeClaims(IEnumerable<Intent> holders, int change)
    {
        lock (access)
        {
            foreach (var (key, _) in holders.SelectMany(static holder => holder.Keys))
            {
                if ((claims[key] = claims.GetValueOrDefault(key) + change) == 0)
                {
                    claims.Remove(key);
                }
            }
        }
    }

    private void Leave(long requestBytes)
    {
        setup.Budget.Remove(requestBytes);
        setup.Metrics.CallsWaitingForTransactions.Add(-1);
        Interlocked.Decrement(ref count);
    }

    /// <summary>One request.</summary>
    public sealed class Place(TransactionWaits all, long requestBytes) : IDisposable
    {
        private readonly List<Intent> claimed = [];
        private ScanRequest? range;

        /// <summary>Claims a range against writers, including keys that do not exist yet. It replaces the last range.</summary>
        public void ClaimRange(ScanRequest keys)
        {
            all.ChangeRange(range, keys);
            range = keys;
        }

        /// <summary>Claims the keys of intents until the request ends, and waits for these intents. False if the time is up.</summary>
        public async Task<bool> ClaimAndWaitAsync(Intent[] holders, TimeLimit limit)
        {
            claimed.AddRange(holders);
            all.ChangeClaims(holders, 1);
            foreach (var holder in holders)
            {
                await limit.WaitAsync(holder.Ended, limit.LeftToWait);
            }

            return limit.LeftToWait > TimeSpan.Zero;
        }

        public void Dispose()
        {
            all.ChangeClaims(claimed, -1);
            all.ChangeRange(range, null);
            all.Leave(requestBytes);
        }
    }
}
