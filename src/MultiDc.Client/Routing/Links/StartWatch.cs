namespace MultiDc.Routing.Links;

/// <summary>What <see cref="StartWatch"/> concludes about a gateway.</summary>
internal enum StartVerdict
{
    /// <summary>There is nothing new to report.</summary>
    Wait,

    /// <summary>The gateway greeted the client and then closed the connection, as a silo port can do.</summary>
    HungUp,

    /// <summary>The gateway does not answer on an open connection, which must be replaced.</summary>
    Silent,
}

/// <summary>
/// Decides why an Orleans client does not finish starting. Orleans reports only attempts that fail before the gateway's greeting. After
/// that, it retries without telling anyone. A connection can also stay silent forever: a busy gateway causes that if it greets an abandoned
/// attempt after the current one.
/// </summary>
/// <param name="renewAfter">See <see cref="LinkOptions.RenewAfter"/>.</param>
/// <param name="time">The clock.</param>
internal sealed class StartWatch(TimeSpan renewAfter, TimeProvider time)
{
    private static readonly TimeSpan LongestBackoff = TimeSpan.FromSeconds(30);

    private readonly Lock access = new();
    private long? beganAt;
    private TimeSpan patience;
    private bool hasHungUp;

    public void BeginAttempt()
    {
        lock (access)
        {
            beganAt = time.GetTimestamp();
            patience = GatewayHost.LongestAttempt + renewAfter;
            hasHungUp = false;
        }
    }

    /// <summary>Orleans has reported why the attempt failed, so there is nothing to conclude until the next one.</summary>
    public void EndAttempt()
    {
        lock (access)
        {
            beganAt = null;
        }
    }

    /// <summary>A connection was closed after the greeting, and not in order to replace it.</summary>
    public void NoteHangUp()
    {
        lock (access)
        {
            hasHungUp = true;
        }
    }

    /// <param name="openFor">The age of the oldest open connection, or zero if there is none.</param>
    public StartVerdict Check(TimeSpan openFor)
    {
        lock (access)
        {
            if (beganAt is not { } since)
            {
                return StartVerdict.Wait;
            }

            // Orleans reconnects within one attempt, and a new connection has not had time to answer yet.
            var waited = time.GetElapsedTime(since);
            if (waited > patience && openFor >= renewAfter)
            {
                // The next connection gets more time, in case the gateway is only slow.
                patience = waited + (waited < LongestBackoff ? 2 * waited : LongestBackoff);
                hasHungUp = false;
                return StartVerdict.Silent;
            }

            return hasHungUp && waited > GatewayHost.LongestAttempt ? StartVerdict.HungUp : StartVerdict.Wait;
        }
    }
}
