namespace MultiDc.Simulation.Availability;

/// <summary>One direction of a connection. Messages arrive in order, so a lost packet or a large message delays all later ones.</summary>
internal sealed class TcpStream(AvailabilityWorld world, Machine from, Machine to, Func<bool> isBlocked)
{
    private const int PacketBytes = 1500;
    private const double SecondsPerTurn = 0.005;

    private readonly Route route = world.RouteOf(from.Site, to.Site);
    private readonly Queue<Message> unsent = new();
    private TimeSpan lastArrival;
    private int retransmissions;
    private bool isWaiting;
    private bool isClosed;

    /// <summary>When bytes last passed through it.</summary>
    public TimeSpan LastProgress { get; private set; } = world.Now;

    public Action? Progressed { get; init; }

    public void Send(long bytes, Action arrive)
    {
        if (isClosed || from.IsKilled)
        {
            return;
        }

        world.Digest.Add(DigestTag.Sent, (ulong)bytes);
        unsent.Enqueue(new(this, arrive) { BytesLeft = bytes });
        if (!isWaiting)
        {
            Transmit();
        }
    }

    public void Close()
    {
        isClosed = true;
        unsent.Clear();
    }

    private void Transmit()
    {
        isWaiting = false;
        while (unsent.TryPeek(out var message))
        {
            if (route.Link.IsCut || isBlocked())
            {
                Wait(route.RetransmitAfter * Math.Pow(2, retransmissions++));
                return;
            }

            retransmissions = 0;
            if (route.BytesPerSecond is { } rate && message.BytesLeft > 0)
            {
                Wait(route.Occupy(TimeSpan.FromSeconds(TakeTurn(rate) / rate), world.Now));
                return;
            }

            world.Events.At(NextArrival(), unsent.Dequeue());
        }
    }

    // Connections take turns of equal size, which approximates TCP's fair shares.
    private long TakeTurn(double rate)
    {
        var limit = Math.Max(PacketBytes, (long)(rate * SecondsPerTurn));
        var taken = 0L;
        foreach (var message in unsent.TakeWhile(_ => taken < limit))
        {
            var part = Math.Min(message.BytesLeft, limit - taken);
            message.BytesLeft -= part;
            taken += part;
        }

        NoteProgress();
        return taken;
    }

    private TimeSpan NextArrival()
    {
        var arrival = route.Link.Arrival(world.Now, world.Random);
        for (var timeout = route.RetransmitAfter; route.Link.Loses(world.Random, isCalm: true); timeout *= 2)
        {
            arrival += timeout;
        }

        return lastArrival = arrival > lastArrival ? arrival : lastArrival;
    }

    private void NoteProgress()
    {
        LastProgress = world.Now;
        Progressed?.Invoke();
    }

    private void Wait(TimeSpan delay)
    {
        isWaiting = true;
        world.Events.After(delay, Transmit);
    }

    private void Deliver(Action arrive)
    {
        if (!isClosed)
        {
            NoteProgress();
            to.Run(arrive);
        }
    }

    private sealed class Message(TcpStream stream, Action arrive) : IOccurrence
    {
        public long BytesLeft { get; set; }

        public void Happen() => stream.Deliver(arrive);
    }
}
