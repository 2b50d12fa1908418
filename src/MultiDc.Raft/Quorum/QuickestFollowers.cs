namespace MultiDc.Raft;

/// <summary>
/// Orders followers by how soon they have answered the last question to all. Those that have not answered it come last, in their earlier
/// order. A leader that needs only some answers asks the first ones.
/// </summary>
internal sealed class QuickestFollowers
{
    private readonly List<ReplicaId> order = [];
    private ulong askedOfAll;

    /// <summary>How many have answered the last question to all.</summary>
    public int Answers { get; private set; }

    /// <summary>Forgets the order and begins to find it out anew.</summary>
    /// <param name="question">
    /// The number of the question that all are asked now. An answer to a question also counts for all earlier ones.
    /// </param>
    public void Begin(ulong question)
    {
        order.Clear();
        AskAll(question);
    }

    /// <summary>All are asked this question. The first ones to answer it are first from then on.</summary>
    /// <param name="question">Its number.</param>
    /// <param name="hasAnswered">
    /// True if a follower has answered it already, and so keeps its place before the others. Null if none has.
    /// </param>
    public void AskAll(ulong question, Predicate<ReplicaId>? hasAnswered = null)
    {
        (askedOfAll, Answers) = (question, 0);
        for (var i = 0; hasAnswered is not null && i < order.Count; i++)
        {
            if (hasAnswered(order[i]))
            {
                Answered(order[i], question);
            }
        }
    }

    /// <summary>A follower has answered the question, and with it all before it.</summary>
    public void Answered(ReplicaId from, ulong question)
    {
        var place = order.IndexOf(from);
        if (question >= askedOfAll && (place < 0 || place >= Answers))
        {
            order.Remove(from);
            order.Insert(Math.Min(Answers++, order.Count), from);
        }
    }

    /// <summary>Puts these followers first, in this order. Those that have not answered keep their places.</summary>
    public void Reorder(ReadOnlySpan<ReplicaId> first)
    {
        var next = 0;
        foreach (var id in first)
        {
            if (order.IndexOf(id) is var place && place >= next && place < Answers)
            {
                (order[next], order[place]) = (id, order[next]);
                next++;
            }
        }
    }

    /// <summary>The quickest followers. These are fewer than asked for while too few have answered.</summary>
    /// <param name="count">How many.</param>
    /// <param name="isLeftOut">True if a replica does not count. It is then removed from the order.</param>
    public ReadOnlySpan<ReplicaId> First(int count, Predicate<ReplicaId> isLeftOut)
    {
        for (var i = order.Count - 1; i >= 0; i--)
        {
            if (isLeftOut(order[i]))
            {
                order.RemoveAt(i);
                Answers -= i < Answers ? 1 : 0;
            }
        }

        return System.Runtime.InteropServices.CollectionsMarshal.AsSpan(order)[..Math.Min(count, order.Count)];
    }
}
