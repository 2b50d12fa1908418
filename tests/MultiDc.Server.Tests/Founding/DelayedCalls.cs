using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Founding;

/// <summary>Calls that wait until a test delivers them, in any order. A call can take effect although its reply is lost.</summary>
internal sealed class DelayedCalls(Random random)
{
    private readonly List<Action<bool>> waiting = [];

    public bool IsIdle => waiting.Count == 0;

    /// <param name="call">What happens at the receiver.</param>
    /// <param name="isCallerAlive">A caller that has crashed never continues.</param>
    public Task<T> SendAsync<T>(Func<Task<T>> call, Func<bool> isCallerAlive)
    {
        // Continuations run inline, so that a seed always gives the same order.
        var reply = new TaskCompletionSource<T>();
        waiting.Add(isLost =>
        {
            var answer = !isLost || random.Next(2) == 0 ? call() : null;
            if (!isCallerAlive())
            {
                return;
            }

            if (answer is null || isLost)
            {
                reply.SetException(new RingUnavailableException("no answer"));
            }
            else
            {
                reply.SetFromTask(answer);
            }
        });
        return reply.Task;
    }

    public void DeliverOne(bool mayLose)
    {
        if (IsIdle)
        {
            return;
        }

        var at = random.Next(waiting.Count);
        var deliver = waiting[at];
        waiting.RemoveAt(at);
        deliver(mayLose && random.Next(12) == 0);
    }
}

/// <summary>The records of the ring's shard, in memory.</summary>
internal sealed class MemoryRingRecords : IRingRecords
{
    private readonly Dictionary<string, byte[]> records = [];

    public void Put(string key, byte[] value) => records[key] = value;

    public Task<ReadOnlyMemory<byte>?> GetAsync(string key) =>
        Task.FromResult(records.TryGetValue(key, out var value) ? (ReadOnlyMemory<byte>?)value : null);

    public Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix) => throw new NotSupportedException();

    public Task<bool> TryReplaceAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged = null)
    {
        var isExpected = Is(key, expected) && (unchanged ?? []).All(other => Is(other.Key, other.Value));
        if (isExpected)
        {
            records[key] = value.ToArray();
        }

        return Task.FromResult(isExpected);
    }

    private bool Is(string key, ReadOnlyMemory<byte>? expected) =>
        records.TryGetValue(key, out var present) ? expected is { } wanted && wanted.Span.SequenceEqual(present) : expected is null;
}

/// <summary>The same records, as one process reaches them.</summary>
internal sealed class DelayedRingRecords(IRingRecords records, DelayedCalls calls, Func<bool> isCallerAlive) : IRingRecords
{
    public Task<ReadOnlyMemory<byte>?> GetAsync(string key) => calls.SendAsync(() => records.GetAsync(key), isCallerAlive);

    public Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix) => throw new NotSupportedException();

    public Task<bool> TryReplaceAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value,
        IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged = null) =>
        calls.SendAsync(() => records.TryReplaceAsync(key, expected, value, unchanged), isCallerAlive);
}
