namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// This silo's calls that a switch has let pass. They keep its rounds going, because one that is still on its way would otherwise
/// activate a grain just as the silos close, and the calls of that grain would be held.
/// </summary>
internal sealed class PassedCalls
{
    private int open;
    private bool hasAnyEnded;

    /// <summary>True if any call was open since the last round.</summary>
    public bool EndRound()
    {
        var hasOpen = Volatile.Read(ref open) > 0;
        return Interlocked.Exchange(ref hasAnyEnded, false) || hasOpen;
    }

    /// <summary>Counts one call over all its attempts, except while it is held.</summary>
    internal sealed class Ticket(PassedCalls calls) : IDisposable
    {
        private bool isOpen;

        public void Set(bool hasPassed)
        {
            if (hasPassed && !isOpen)
            {
                Interlocked.Increment(ref calls.open);
            }
            else if (!hasPassed && isOpen)
            {
                Volatile.Write(ref calls.hasAnyEnded, true);
                Interlocked.Decrement(ref calls.open);
            }

            isOpen = hasPassed;
        }

        public void Dispose() => Set(hasPassed: false);
    }
}
