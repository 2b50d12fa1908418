using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// Keeps keys free for the next attempt of a batch that could starve. Only younger batches give way, so no two block each other. It is
/// only in the leader's memory, and decides nothing but the order. Any thread may use it.
/// </summary>
internal sealed class KeyReservations(TimeProvider time)
{
    /// <summary>Further keys are not reserved.</summary>
    public const int MaxKeys = 1024;

    /// <summary>How long a writer keeps new readers from a key that others hold shared. It asks again with its next attempt.</summary>
    public static readonly TimeSpan AgainstReaders = TimeSpan.FromMilliseconds(300);

    /// <summary>No reservation lasts longer, whatever time limit a client has sent.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    private readonly Lock access = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, Reservation> byKey = new(ByteMemoryComparer.Instance);

    /// <summary>True if an older batch has reserved one of the keys, and one of the two writes it.</summary>
    public bool IsInTheWayOf(IEnumerable<KeyUse> uses, long begunAtTicks)
    {
        lock (access)
        {
            return byKey.Count > 0 && uses.Any(use => byKey.TryGetValue(use.Key, out var other)
                && other.BegunAtTicks < begunAtTicks && (other.IsWrite || use.IsWrite) && !IsOver(other));
        }
    }

    /// <summary>Reserves the keys that no older batch has reserved.</summary>
    /// <param name="uses">The keys, each once.</param>
    /// <param name="begunAtTicks">When the batch has begun. It also names the batch.</param>
    /// <param name="length">They are free again after this time.</param>
    /// <param name="attempt">Its attempt, if it has one.</param>
    public void Reserve(KeyUse[] uses, long begunAtTicks, TimeSpan length, AttemptId? attempt = null)
    {
        lock (access)
        {
            Remove(null, null);
            foreach (var (key, isWrite) in uses)
            {
                if (byKey.TryGetValue(key, out var other) ? begunAtTicks <= other.BegunAtTicks : byKey.Count < MaxKeys)
                {
                    byKey[key.ToArray()] = new(begunAtTicks, attempt, isWrite, time.GetTimestamp(), length < Longest ? length : Longest);
                }
            }
        }
    }

    /// <summary>The batch has had its turn.</summary>
    public void End(long begunAtTicks) => Remove(begunAtTicks, null);

    /// <summary>The attempt is committed.</summary>
    public void End(AttemptId attempt) => Remove(null, attempt);

    // Also those that are over.
    private void Remove(long? begunAtTicks, AttemptId? attempt)
    {
        lock (access)
        {
            foreach (var (key, reservation) in byKey)
            {
                if (reservation.BegunAtTicks == begunAtTicks || (attempt is not null && reservation.Attempt == attempt)
                    || IsOver(reservation))
                {
                    byKey.Remove(key);
                }
            }
        }
    }

    private bool IsOver(Reservation reservation) => time.GetElapsedTime(reservation.MadeAt) >= reservation.Length;

    private readonly record struct Reservation(long BegunAtTicks, AttemptId? Attempt, bool IsWrite, long MadeAt, TimeSpan Length);
}
