using MultiDc.Routing.Bulk;

namespace MultiDc.Server.Tests.Bulk;

/// <summary>Senders with endless data behind one router, whose queue has no limit. Time is simulated.</summary>
internal sealed class SharedNetwork
{
    private readonly PriorityQueue<(BulkWindow Sender, SentPiece Piece, int Bytes), TimeSpan> confirmations = new();
    private readonly List<double> waits = [];
    private TimeSpan now;
    private TimeSpan freeAt;

    public double Megabits { get; set; }

    public int RoundTripMs { get; set; }

    private double BytesPerSecond => Megabits * 125_000;

    public void AddSender() => Fill(new());

    /// <summary>Returns the share of the rate that was used, and the 90th percentile of the waits in the router.</summary>
    public (double Use, double WaitMs) Run(double seconds)
    {
        waits.Clear();
        var end = now + TimeSpan.FromSeconds(seconds);
        var bytes = 0L;
        while (now < end && confirmations.TryDequeue(out var next, out now))
        {
            bytes += next.Bytes;
            next.Sender.Confirm(next.Piece, now);
            Fill(next.Sender);
        }

        return (bytes / (seconds * BytesPerSecond), waits.Order().ElementAtOrDefault(waits.Count * 9 / 10));
    }

    private void Fill(BulkWindow sender)
    {
        while (sender.HasRoom(now))
        {
            var bytes = sender.PieceBytes(now);
            freeAt = freeAt > now ? freeAt : now;
            waits.Add((freeAt - now).TotalMilliseconds);
            freeAt += TimeSpan.FromSeconds(bytes / BytesPerSecond);
            confirmations.Enqueue((sender, sender.Send(bytes, now), bytes), freeAt + TimeSpan.FromMilliseconds(RoundTripMs));
        }
    }
}
