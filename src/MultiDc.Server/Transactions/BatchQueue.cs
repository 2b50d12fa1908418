using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>
/// Lets the batches of one coordinator take turns at a key, so that they do not abort each other. It decides nothing but the order.
/// <see cref="TransactionWaits"/> bounds and counts those that wait. Any thread may use it.
/// </summary>
internal sealed class BatchQueue
{
    private readonly Lock access = new();
    private readonly HashSet<ReadOnlyMemory<byte>> taken = new(ByteMemoryComparer.Instance);
    private readonly List<Turn> waiting = [];

    /// <summary>Joins the queue, before all with a greater number. The caller must <see cref="Leave"/> it.</summary>
    public Turn Join(long number, IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        var turn = new Turn(number, new(keys, ByteMemoryComparer.Instance));
        lock (access)
        {
            waiting.Insert(waiting.FindLastIndex(other => other.Number <= number) + 1, turn);
            Admit();
        }

        return turn;
    }

    /// <summary>Ends a turn, or the wait for it. A second call does nothing.</summary>
    public void Leave(Turn turn)
    {
        lock (access)
        {
            if (!waiting.Remove(turn))
            {
                taken.ExceptWith(turn.Keys);
            }

            turn.Keys.Clear();
            Admit();
        }
    }

    // Nobody takes a key of the first in the queue, so nobody starves. Others can be passed, so one busy key does not stop all.
    private void Admit()
    {
        for (var at = 0; at < waiting.Count;)
        {
            var turn = waiting[at];
            if (taken.Overlaps(turn.Keys) || (at > 0 && waiting[0].Keys.Overlaps(turn.Keys)))
            {
                at++;
                continue;
            }

            waiting.RemoveAt(at);
            taken.UnionWith(turn.Keys);
            turn.SetResult();
        }
    }

    /// <summary>Its task completes when the batch has all its keys.</summary>
    public sealed class Turn(long number, HashSet<ReadOnlyMemory<byte>> keys)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Number => number;

        public HashSet<ReadOnlyMemory<byte>> Keys => keys;
    }
}
