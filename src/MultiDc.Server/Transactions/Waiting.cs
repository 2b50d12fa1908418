using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// The requests that a replica coordinates or keeps waiting. A request can claim the keys of the intents in its way. The leader takes no
/// new intent on claimed keys, so the request is not passed again and again. Any thread may use this class.
/// </summary>
internal sealed class Waiting(TransactionSetup setup)
{
    private readonly Lock access = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, int> claims = new(ByteMemoryComparer.Instance);
    private int count;

    /// <summary>Why <see cref="TryEnter"/> has refused.</summary>
    public string Refusal => $"too many requests wait for transactions: at most {TransactionLimits.MaxOpenOfShard} in a shard, "
        + $"and {setup.Budget.MaxBytes} bytes in a silo";

    /// <summary>Counts a request until the result is disposed of. Null if there is no room for it.</summary>
    public Place? TryEnter(long requestBytes)
    {
        if (Interlocked.Increment(ref count) <= TransactionLimits.MaxOpenOfShard && setup.Budget.TryAdd(requestBytes))
        {
            setup.Metrics.CallsWaitingForTransactions.Add(1);
            return new(this, requestBytes);
        }

        Interlocked.Decrement(ref count);
        setup.Metrics.RequestsRefused.Add(1);
        return null;
    }

    public bool IsAnyClaimed(IEnumerable<KeyUse> uses)
    {
        lock (access)
        {
            return claims.Count > 0 && uses.Any(use => claims.ContainsKey(use.Key));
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
    public sealed class Place(Waiting all, long requestBytes) : IDisposable
    {
        private readonly List<Intent> claimed = [];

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
            all.Leave(requestBytes);
        }
    }
}
