namespace MultiDc.Routing.Links;

/// <summary>
/// The system that a client uses for its whole life: the first one to identify itself. Names are not enough, because many systems keep the
/// default. A client that went on to another system would split its data between the two, and trust sessions and locks that it lacks.
/// </summary>
internal sealed class ChosenSystem
{
    private ulong identity;

    /// <summary>True if the client may use a silo with this identity. Zero stands for a silo that does not know its own.</summary>
    public bool Admits(ulong other)
    {
        var chosen = Interlocked.CompareExchange(ref identity, other, 0);
        return other == 0 || chosen == 0 || chosen == other;
    }
}
