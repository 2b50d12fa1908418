using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Clients that have sent a write to the leader, and wait for its outcome here too. Unless they get one that the session has
/// recorded, they rely on the leader's reply. Any thread may use this class.
/// </summary>
internal sealed class AwaitedWrites(int max, TimeProvider time, ReplicaMetrics metrics)
{
    // The writes of a call were sent together. One that the leader has refused must not delay the outcomes of the others.
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(2);
    private static readonly Unknown NotSeen = new("this replica has not seen the outcome of the write");
    private static readonly Unknown TooMany = new("too many clients wait at this replica for the outcomes of their writes");

    private readonly Lock access = new();
    private readonly Dictionary<WriteId, Waiter> waiting = [];

    /// <summary>Returns one result for each write. Only the session, the sequence and the timeout of a request are used.</summary>
    public async Task<WriteResult[]> WaitAsync(WriteRequest[] writes)
    {
        var timeout = TimeSpan.FromTicks(Math.Clamp(writes.Max(static write => write.Timeout.Ticks), 0, LongestWait.Ticks));
        var ids = Array.ConvertAll(writes, static write => new WriteId(write.Session, write.Sequence));
        var decisions = new WriteDecisions(ids.Length);
        using var expiry = time.CreateTimer(_ => GiveUp(ids, decisions), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        if (!TryAdd(ids, decisions, expiry, timeout))
        {
            metrics.RequestsRefused.Add(ids.Length);
            return [.. ids.Select(static _ => TooMany)];
        }

        await decisions.All;
        return [.. ids.Select((_, i) => decisions.Of(i)!)];
    }

    /// <summary>Takes the results of entries that were just applied.</summary>
    public void Settle(IReadOnlyList<LogEntry> entries, ApplyResult[] results)
    {
        lock (access)
        {
            for (var i = 0; i < results.Length && waiting.Count > 0; i++)
            {
                if (entries[i].Kind == EntryKind.Command && KeyValueCommandCodec.Decode(entries[i].Payload) is WriteCommand write
                    && waiting.Remove(new(write.Session, write.Sequence), out var waiter))
                {
                    waiter.Expiry.Change(Grace, Timeout.InfiniteTimeSpan);
                    waiter.Decisions.Decide(waiter.Position, results[i].Result);
                }
            }
        }
    }

    private void GiveUp(WriteId[] ids, WriteDecisions decisions)
    {
        lock (access)
        {
            for (var i = 0; i < ids.Length; i++)
            {
                if (decisions.Of(i) is null)
                {
                    waiting.Remove(ids[i]);
                    decisions.Decide(i, NotSeen);
                }
            }
        }
    }

    private bool TryAdd(WriteId[] ids, WriteDecisions decisions, ITimer expiry, TimeSpan timeout)
    {
        lock (access)
        {
            if (waiting.Count + ids.Length > max)
            {
                return false;
            }

            for (var i = 0; i < ids.Length; i++)
            {
                // A retry takes the place of the earlier attempt.
                if (waiting.Remove(ids[i], out var earlier))
                {
                    earlier.Decisions.Decide(earlier.Position, NotSeen);
                }

                waiting.Add(ids[i], new(decisions, i, expiry));
            }

            expiry.Change(timeout, Timeout.InfiniteTimeSpan);
            return true;
        }
    }

    private readonly record struct Waiter(WriteDecisions Decisions, int Position, ITimer Expiry);
}
