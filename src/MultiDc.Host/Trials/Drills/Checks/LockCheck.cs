using MultiDc.Client.Locks;

namespace MultiDc.Trials.Drills.Checks;

/// <summary>A time during which a process was sure to have the lock, in nanoseconds since the start of the drill.</summary>
/// <param name="Holder">The process.</param>
/// <param name="Token">The fencing token.</param>
/// <param name="From">The time after the lock was acquired.</param>
/// <param name="To">The time before it was released, or when the holder was told that it is lost.</param>
internal sealed record Holding(string Holder, ulong Token, long From, long To);

/// <summary>
/// Checks that a lock has one holder at a time, stays with that holder, and fences off earlier holders. An instance follows a key to which
/// each holder writes its token. That needs no clock, so it also works when holders are paused.
/// </summary>
internal sealed class LockCheck
{
    private long lastWritten;

    /// <summary>Describes the holdings that overlap, or have the same token. Empty if the lock was never held by two.</summary>
    public static IReadOnlyList<string> FindOverlaps(IEnumerable<Holding> holdings)
    {
        var inOrder = holdings.OrderBy(static holding => holding.Token).ToArray();
        return
        [
            .. inOrder.Zip(inOrder.Skip(1)).Where(static pair => pair.First.Token == pair.Second.Token || pair.First.To > pair.Second.From)
                .Select(static pair => $"the lock was held by two: {pair.First}, and {pair.Second}"),
        ];
    }

    public static int CountLost(IEnumerable<DistributedLock> locks) => locks.Count(static held => held.Lost.IsCancellationRequested);

    /// <summary>Records that a new holder has replaced the token that it found with its own.</summary>
    public void SeeTakeover(long token, long found)
    {
        if (found >= token || found < lastWritten)
        {
            throw new ViolationException($"the holder of token {token} found token {found}, after {lastWritten} was written");
        }

        lastWritten = token;
    }

    /// <summary>Checks the result of a write with an earlier token than the holder's.</summary>
    public void SeeStaleWrite(ulong staleToken, WriteResult result)
    {
        if (result is Applied)
        {
            throw new ViolationException($"a write with token {staleToken} was applied after token {lastWritten} was given out");
        }
    }

    /// <summary>Checks a token that the holder read while it still had the lock.</summary>
    public void SeeWhileHeld(long found)
    {
        if (found != lastWritten)
        {
            throw new ViolationException($"token {found} was written while token {lastWritten} held the lock");
        }
    }
}
