namespace MultiDc.Routing.Bulk;

/// <summary>
/// Limits the unconfirmed bytes of a bulk connection to what the network delivers in a little more than its shortest round trip. That is
/// enough to keep the network busy, and the rest waits in the process, where it delays nobody else.
/// <para>
/// Each confirmation measures a rate: the bytes that were unconfirmed when its piece left, divided by its round trip. A higher rate widens
/// the window immediately. The window narrows only if most bytes of an interval were late, so a sender with little to send keeps it.
/// </para>
/// </summary>
internal sealed class BulkWindow
{
    public const int MinPieceBytes = 2 * 1024;
    public const int MaxPieceBytes = 1024 * 1024;

    private const long FirstBytes = 16 * 1024;
    private const long MaxBytes = 64 * 1024 * 1024;

    // Within a site, late confirmations usually come from busy processors, and must not bring the transfer to a halt.
    private const long MinNearBytes = 128 * 1024;

    private static readonly TimeSpan MinTarget = TimeSpan.FromMilliseconds(70);
    private static readonly TimeSpan MeasurementPeriod = TimeSpan.FromSeconds(10);

    private long sent;
    private long confirmed;
    private TimeSpan? shortest;
    private TimeSpan shortestSeenAt;
    private bool isCongested;

    // The current interval.
    private TimeSpan intervalStart;
    private long bestBytes;
    private long lateMinusPromptBytes;

    /// <summary>The size of the window.</summary>
    public long Bytes { get; private set; } = FirstBytes;

    public long UnconfirmedBytes => sent - confirmed;

    // The round trip that a full window causes.
    private TimeSpan Target => shortest * 1.5 is { } scaled && scaled > MinTarget ? scaled : MinTarget;

    /// <summary>Whether another piece may leave. It always may if everything is confirmed.</summary>
    public bool HasRoom(TimeSpan now) => isCongested && IsMeasurementDue(now) ? UnconfirmedBytes == 0 : UnconfirmedBytes < Bytes;

    /// <summary>The size of the next piece. Several pieces fit into the window, so that confirmations arrive steadily.</summary>
    public int PieceBytes(TimeSpan now) => IsMeasuring(now) ? MinPieceBytes : (int)Math.Clamp(Bytes / 8, MinPieceBytes, MaxPieceBytes);

    /// <summary>Records a piece. Pass the result to <see cref="Confirm"/> or <see cref="Abandon"/>.</summary>
    public SentPiece Send(long bytes, TimeSpan now)
    {
        var isMeasurement = IsMeasuring(now);
        sent += bytes;
        return new(sent, UnconfirmedBytes, now, isMeasurement);
    }

    /// <summary>Records that a piece has arrived, and with it all earlier ones.</summary>
    public void Confirm(SentPiece piece, TimeSpan now)
    {
        if (piece.End <= confirmed)
        {
            return;
        }

        var bytes = piece.End - confirmed;
        confirmed = piece.End;
        var roundTrip = new TimeSpan(Math.Max(1, (now - piece.SentAt).Ticks));
        if (shortest is null || roundTrip < shortest || piece.IsMeasurement)
        {
            shortest = roundTrip;
        }

        if (roundTrip <= (shortest + Target) / 2)
        {
            shortestSeenAt = now;
        }

        // A lone ping says nothing about the rate.
        if (piece.UnconfirmedBytes >= MinPieceBytes)
        {
            Resize(piece.UnconfirmedBytes, bytes, roundTrip, now);
        }
    }

    /// <summary>Stops waiting for a piece and all earlier ones. The rate is unknown again.</summary>
    public void Abandon(SentPiece piece)
    {
        if (piece.End > confirmed)
        {
            confirmed = piece.End;
            Bytes = Math.Min(Bytes, FirstBytes);
        }
    }

    private void Resize(long unconfirmedBytes, long confirmedBytes, TimeSpan roundTrip, TimeSpan now)
    {
        // The additional piece lets senders that share a link approach equal shares.
        var least = BulkLimits.IsNear(shortest) ? MinNearBytes : MinPieceBytes;
        var fitting = (long)Math.Clamp((unconfirmedBytes * (Target / roundTrip)) + MinPieceBytes, least, MaxBytes);
        if (bestBytes == 0)
        {
            intervalStart = now;
        }

        Bytes = Math.Max(Bytes, fitting);
        bestBytes = Math.Max(bestBytes, fitting);
        lateMinusPromptBytes += roundTrip > Target ? confirmedBytes : -confirmedBytes;
        if (now - intervalStart >= 2 * Target)
        {
            isCongested = lateMinusPromptBytes > 0;
            Bytes = isCongested ? bestBytes : Bytes;
            bestBytes = 0;
            lateMinusPromptBytes = 0;
        }
    }

    private bool IsMeasuring(TimeSpan now) => UnconfirmedBytes == 0 && IsMeasurementDue(now);

    // A longer route looks like a queue. To tell them apart, a sender lets its queue drain and sends one piece alone. All senders do that
    // at the same multiples of the period, so that none takes the queue of another for distance.
    private bool IsMeasurementDue(TimeSpan now) =>
        now.Ticks / MeasurementPeriod.Ticks > (shortestSeenAt + (MeasurementPeriod / 5)).Ticks / MeasurementPeriod.Ticks;
}

/// <summary>A piece that awaits its confirmation.</summary>
/// <param name="End">All bytes that were sent up to its end.</param>
/// <param name="UnconfirmedBytes">The bytes that were unconfirmed when it left, including its own.</param>
/// <param name="SentAt">When it left.</param>
/// <param name="IsMeasurement">True if its round trip replaces the shortest one.</param>
internal readonly record struct SentPiece(long End, long UnconfirmedBytes, TimeSpan SentAt, bool IsMeasurement);
