namespace MultiDc.Routing.Links;

/// <summary>
/// Chooses the gateway of a datacenter for calls. All calls use the same one, so they usually arrive in order. It changes if that gateway
/// does not answer its pings, or repeatedly does not answer calls. A silo may answer pings, and still never answer calls to some of its
/// grains.
/// </summary>
/// <param name="count">The number of gateways.</param>
/// <param name="time">The clock.</param>
/// <param name="first">The gateway to begin with. Clients choose it at random, so that they spread over all gateways.</param>
internal sealed class GatewayChoice(int count, TimeProvider time, int first = 0)
{
    /// <summary>
    /// After this many calls without an answer, another gateway is used, even if other calls are answered.
    /// </summary>
    private const int MaxUnanswered = 8;

    /// <summary>While late answers arrive, calls are probably slow rather than lost, and a change would only send them all again.</summary>
    private const int MaxUnansweredWhileSlow = 128;

    /// <summary>For this time after a change, unanswered calls may still belong to the previous gateway.</summary>
    private static readonly TimeSpan LeftOver = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ConnectingTime = TimeSpan.FromSeconds(10);

    private readonly Lock gate = new();
    private readonly long createdAt = time.GetTimestamp();
    private readonly int firstChoice = first;
    private volatile bool hasFirstAnswered;
    private volatile int current = first;
    private int unanswered;
    private long? lateAt;
    private long changedAt = time.GetTimestamp();

    /// <summary>The gateway for the next call. If none answers, any gateway that was reached before.</summary>
    public int Choose(Func<int, bool> isUp, Func<int, bool> wasReached)
    {
        var chosen = current;
        if (!isUp(chosen))
        {
            var isConnecting = IsConnecting(chosen);
            chosen = Next(chosen, isUp) ?? (wasReached(chosen) ? null : Next(chosen, wasReached)) ?? chosen;
            if (!isConnecting)
            {
                current = chosen;
            }
        }
        else if (!hasFirstAnswered)
        {
            hasFirstAnswered = true;
        }

        return chosen;
    }

    /// <summary>The same, but it also leaves a gateway that keeps stalling for one that does not.</summary>
    public int Choose(Func<int, bool> isUp, Func<int, bool> wasReached, Func<int, bool> isUpAndSteady)
    {
        if (count > 1 && !isUpAndSteady(current) && !IsConnecting(current) && Next(current, isUpAndSteady) is { } steady)
        {
            current = steady;
        }

        return Choose(isUp, wasReached);
    }

    /// <summary>Reports that a call was answered after it had begun to look lost.</summary>
    public void NoteLateAnswer()
    {
        lock (gate)
        {
            lateAt = time.GetTimestamp();
        }
    }

    /// <summary>Reports a call without an answer. True if calls use another gateway from now on.</summary>
    public bool NoteUnanswered(Func<int, bool> isUp)
    {
        lock (gate)
        {
            var isSlow = lateAt is { } at && time.GetElapsedTime(at) < LeftOver;
            if (time.GetElapsedTime(changedAt) < LeftOver || ++unanswered < (isSlow ? MaxUnansweredWhileSlow : MaxUnanswered))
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

    // Connections open in the order of the list. Without this wait, all clients would settle on the first gateway.
    private bool IsConnecting(int gateway) => !hasFirstAnswered && gateway == firstChoice && time.GetElapsedTime(createdAt) < ConnectingTime;

    private int? Next(int from, Func<int, bool> holds)
    {
        for (var step = 1; step < count; step++)
        {
            var candidate = (from + step) % count;
            if (holds(candidate))
            {
                return candidate;
            }
        }

        return null;
    }
}
