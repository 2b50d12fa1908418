namespace MultiDc.Server.Pump;

/// <summary>
/// The ticks of one pump. Most of them change nothing, such as a follower's ticks while its leader lives
/// (<see cref="RaftNode.UneventfulTicks"/>). These are only counted, and do not wake the pump. In each round the node gets its inputs in
/// this order:
/// <list type="number">
/// <item>All ticks that change nothing. After a message, the node would count them as time since that message.</item>
/// <item>The messages. A heartbeat that waited here must count before the replica stands for election.</item>
/// <item>At most one other tick, however late the pump is. Otherwise it would take its own delay for the silence of its leader, and could
/// vote while the leader's lease holds (§6.4.1).</item>
/// </list>
/// </summary>
internal sealed class PumpTicks(WakeSignal wake, RaftNode node, int maxUneventful, PumpKeepalive? keepalive = null) : IDisposable
{
    private int waiting;
    private int uneventful;
    private bool isOtherDue;
    private IDisposable? registration;

    /// <summary>Ticks the pump while the node needs ticks. Null: the caller does.</summary>
    public ITickSource? Source { private get; set; }

    /// <summary>One tick has passed. Can be called from any thread.</summary>
    public void Tick()
    {
        if (keepalive?.Tick() != false && Interlocked.Increment(ref waiting) > Volatile.Read(ref uneventful))
        {
            wake.Set();
        }
    }

    /// <summary>Begins a round: gives the node the ticks that change nothing.</summary>
    /// <returns>Their number.</returns>
    public int GiveUneventful()
    {
        var taken = Interlocked.Exchange(ref waiting, 0);
        isOtherDue = taken > uneventful;
        var given = Math.Min(taken, uneventful);
        for (var i = 0; i < given; i++)
        {
            node.Tick();
        }

        return given;
    }

    /// <summary>Gives the node another tick, if one has passed. Call this after the messages.</summary>
    public bool GiveOther()
    {
        if (Interlocked.Exchange(ref waiting, 0) == 0 && !isOtherDue)
        {
            return false;
        }

        node.Tick();
        return true;
    }

    /// <summary>Ends a round: finds out how many of the next ticks will change nothing, and whether the node needs ticks at all.</summary>
    /// <param name="most">The number of ticks until the pump has something to check itself.</param>
    public void Expect(int most)
    {
        var count = Math.Min(node.UneventfulTicks, Math.Min(most, maxUneventful));
        Interlocked.Exchange(ref uneventful, count);
        if (Volatile.Read(ref waiting) > count)
        {
            wake.Set();
        }

        if (node.IsQuiesced)
        {
            Dispose();
        }
        else
        {
            registration ??= Source?.Register(Tick);
        }
    }

    public void Dispose()
    {
        registration?.Dispose();
        registration = null;
    }
}
