namespace MultiDc.Routing.Links;

/// <summary>Times the silences of a connection. A busy connection answers its pings late too, but it keeps receiving bytes.</summary>
internal sealed class SilenceWatch(TimeProvider time)
{
    private readonly long startedAt = time.GetTimestamp();
    private readonly LinkStalls stalls = new();
    private readonly Lock gate = new();
    private TimeSpan receivedAt;
    private TimeSpan? pingedAt;
    private TimeSpan longest;

    /// <summary>The time since bytes last arrived.</summary>
    public TimeSpan Length
    {
        get
        {
            lock (gate)
            {
                return Now - receivedAt;
            }
        }
    }

    /// <inheritdoc cref="IDatacenterLink.IsSteady"/>
    public bool IsSteady => !stalls.WasEverUnsteady || !stalls.IsUnsteady(Now);

    private TimeSpan Now => time.GetElapsedTime(startedAt);

    public void NotePing()
    {
        lock (gate)
        {
            pingedAt ??= Now;
        }
    }

    public void NoteBytes()
    {
        lock (gate)
        {
            var now = Now;
            if (now - (receivedAt > pingedAt ? receivedAt : pingedAt) is { } silence && silence > longest)
            {
                longest = silence;
            }

            receivedAt = now;
        }
    }

    /// <inheritdoc cref="LinkStalls.NoteTimeout"/>
    public void NoteTimeout(TimeSpan? usual)
    {
        lock (gate)
        {
            stalls.NoteTimeout(usual, Now);
        }
    }

    /// <param name="usual">The usual round trip.</param>
    public void NoteAnswer(TimeSpan? usual)
    {
        // Orleans may deliver the answer before it reports that it has read the bytes.
        NoteBytes();
        lock (gate)
        {
            stalls.NoteAnswer(longest, usual, Now);
            pingedAt = null;
            longest = TimeSpan.Zero;
        }
    }
}
