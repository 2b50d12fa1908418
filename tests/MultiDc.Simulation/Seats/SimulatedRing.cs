using MultiDc.Server.Ring;

namespace MultiDc.Simulation;

/// <summary>
/// The ring's shard: small records, each written only if it is still as it was read. A call takes time, so others come between. It may get
/// no answer, although the record was written.
/// </summary>
internal sealed class SimulatedRing(SimulatedWorld world, RunRandom random)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<string, ReadOnlyMemory<byte>> records = new(StringComparer.Ordinal);

    /// <summary>One call in so many gets no answer; zero: each gets one.</summary>
    public int LostOneIn { get; init; }

    /// <summary>The records as they are at this moment.</summary>
    public IRingRecords Now => new Caller(this, null);

    /// <summary>The records as the silo at this endpoint of the network reaches them.</summary>
    public IRingRecords From(int endpoint) => new Caller(this, endpoint);

    // Whoever reaches most silos reaches most of the ring's replicas.
    private bool IsReachedFrom(int endpoint) =>
        2 * world.Replicas.Count(other => !world.Network[endpoint, other.Number].IsCut && !world.Network[other.Number, endpoint].IsCut)
            > world.Replicas.Count;

    private async Task<T> CallAsync<T>(int? endpoint, Func<T> call)
    {
        if (endpoint is not { } from)
        {
            return call();
        }

        var isLost = LostOneIn > 0 && !world.Network.IsCalm && random.OneIn(LostOneIn);
        await DelayAsync(random.BetweenMilliseconds(1, 50));
        var answer = IsReachedFrom(from) && (!isLost || random.OneIn(2)) ? call() : default;
        if (isLost || !IsReachedFrom(from))
        {
            await DelayAsync(Patience);
            throw new RingUnavailableException("the ring does not answer");
        }

        await DelayAsync(random.BetweenMilliseconds(1, 50));
        return answer!;
    }

    private Task DelayAsync(TimeSpan delay)
    {
        // Runs no continuation by itself that belongs to a process.
        var over = new TaskCompletionSource();
        world.Events.After(delay, over.SetResult);
        return over.Task;
    }

    private ReadOnlyMemory<byte>? Find(string key) => records.TryGetValue(key, out var value) ? value : (ReadOnlyMemory<byte>?)null;

    private bool Is(string key, ReadOnlyMemory<byte>? expected) => (Find(key), expected) switch
    {
        (null, null) => true,
        ({ } has, { } wanted) => has.Span.SequenceEqual(wanted.Span),
        _ => false,
    };

    private sealed class Caller(SimulatedRing ring, int? endpoint) : IRingRecords
    {
        public Task<ReadOnlyMemory<byte>?> GetAsync(string key) => ring.CallAsync(endpoint, () => ring.Find(key));

        public Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix) =>
            ring.CallAsync<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>>(endpoint, () => ring.records
                .Where(record => record.Key.StartsWith(prefix, StringComparison.Ordinal)).ToDictionary());

        public async Task<bool> TryReplaceAsync(
            string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
            IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged = null)
        {
            try
            {
                return await ring.CallAsync(endpoint, () =>
                {
                    var isWritten = ring.Is(key, expected) && unchanged?.All(other => ring.Is(other.Key, other.Value)) != false;
                    if (isWritten)
                    {
                        ring.records[key] = value.ToArray();
                    }

                    return isWritten;
                });
            }
            catch (RingUnavailableException)
            {
                // It may be written.
                return false;
            }
        }
    }
}
