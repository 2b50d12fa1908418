namespace MultiDc.Routing.Links;

/// <summary>
/// Chooses the gateway of a datacenter for calls. All calls use the same one, so they usually arrive in order. It changes if that gateway
/// does not answer its pings, or repeatedly does not answer calls. A silo may answer pings, and still never answer calls to some of its
/// grains.
/// </summary>
/// <param name="order">The numbers of all gateways, in the order in which they are tried.</param>
/// <param name="time">The clock.</param>
internal sealed class GatewayChoice(int[] order, TimeProvider time)
{
    /// <summary>
    /// After this many calls without an answer, another gateway is used, even if other calls are answered.
    /// </summary>
    private const int MaxUnanswered = 8;

    /// <summary>For this time after a change, unanswered calls may still belong to the previous gateway.</summary>
    private static readonly TimeSpan LeftOver = TimeSpan.FromSeconds(5);

    private readonly Lock gate = new();
    private volatile bool hasFirstAnswered;
    private volatile int current = order[0];
    private int unanswered;
    private long changedAt = time.GetTimestamp();

    /// <summary>
    /// Spreads processes over the gateways. A random start would not be enough: a rolling restart would push all of them along the list,
    /// until they share one gateway.
    /// </summary>
    public static GatewayChoice InRandomOrder(int count, TimeProvider time, Random random)
    {
        int[] order = [.. Enumerable.Range(0, count)];
        random.Shuffle(order);
        return new(order, time);
    }

    /// <summary>The gateway for the next call. If none answers, any gateway that was reached before.</summary>
    public int Choose(Func<int, bool> isUp, Func<int, bool> wasReached)
    {
        // Connections open in the order of the list. Without this one return, all processes would stay on the first listed gateway.
        if (!hasFirstAnswered && isUp(order[0]))
        {
            hasFirstAnswered = true;
            current = order[0];
        }

        var chosen = current;
        if (!isUp(chosen))
        {
            chosen = Next(chosen, isUp) ?? (wasReached(chosen) ? null : Next(chosen, wasReached)) ?? chosen;
            current = chosen;
        }

        return chosen;
    }

    /// <summary>The same, but it also leaves a gateway that keeps stalling for one that does not.</summary>
    public int Choose(Func<int, bool> isUp, Func<int, bool> wasReached, Func<int, bool> isUpAndSteady)
    {
        var chosen = Choose(isUp, wasReached);
        if (order.Length > 1 && !isUpAndSteady(chosen) && Next(chosen, isUpAndSteady) is { } steady)
        {
            current = steady;
            return steady;
        }

        return chosen;
    }

    /// <summary>Reports a call without an answer. True if calls use another gateway from now on.</summary>
    public bool NoteUnanswered(Func<int, bool> isUp)
    {
        lock (gate)
        {
            if (time.GetElapsedTime(changedAt) < LeftOver || ++unanswered < MaxUnanswered)
            {
                return false;
            }

            unanswered = 0;
            if (Next(current, isUp) is not { } next)
            {
                return false;
            }

            current = next;
            changedAt = time.GetTimestamp();
            return true;
        }
    }

    private int? Next(int from, Func<int, bool> holds)
    {
        var position = Array.IndexOf(order, from);
        for (var step = 1; step < order.Length; step++)
        {
            var candidate = order[(position + step) % order.Length];
            if (holds(candidate))
            {
                return candidate;
            }
        }

        return null;
    }
}
