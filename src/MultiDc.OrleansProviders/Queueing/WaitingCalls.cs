namespace MultiDc.OrleansProviders.Queueing;

/// <summary>Decides which waiting call is the next. It has no clock and no lock.</summary>
internal sealed class WaitingCalls<T>
{
    // After this many calls of one kind, a less urgent one goes. Otherwise grains that keep writing would let no other activate.
    private const int CallsInRow = 4;

    private readonly LinkedList<T>[] lines = [.. Enum.GetValues<CallKind>().Select(static _ => new LinkedList<T>())];
    private readonly int[] inRow = new int[Enum.GetValues<CallKind>().Length];

    public int Count { get; private set; }

    public LinkedListNode<T> Add(CallKind kind, T call)
    {
        Count++;
        return lines[(int)kind].AddLast(call);
    }

    /// <summary>False if the call was taken or removed before.</summary>
    public bool TryRemove(LinkedListNode<T> call)
    {
        if (call.List is not { } line)
        {
            return false;
        }

        line.Remove(call);
        Count--;
        return true;
    }

    /// <summary>
    /// Takes the oldest call of the kind whose turn it is, but the newest if the oldest is late. Otherwise, in a lasting overload, each
    /// call would be served just when its caller gives up.
    /// </summary>
    public T Take(Func<T, bool> isLate)
    {
        var last = Array.FindLastIndex(lines, static line => line.Count > 0);
        var kind = 0;
        while (kind < last && (lines[kind].Count == 0 || ++inRow[kind] > CallsInRow))
        {
            inRow[kind++] = 0;
        }

        var next = isLate(lines[kind].First!.Value) ? lines[kind].Last! : lines[kind].First!;
        TryRemove(next);
        return next.Value;
    }
}
