namespace MultiDc.Server.Leaders;

/// <summary>A round trip that a silo has reported.</summary>
internal readonly record struct MeasuredTrip(DatacenterId From, DatacenterId To, TimeSpan RoundTrip);

/// <summary>
/// The distances between datacenters. Load only ever lengthens a round trip, so a distance is the shortest one that either side has
/// reported in the recent rounds.
/// </summary>
internal sealed class Distances
{
    /// <summary>Five minutes.</summary>
    public const int Rounds = 20;

    private readonly Queue<IReadOnlyList<MeasuredTrip>> recent = new(Rounds);
    private Dictionary<(DatacenterId From, DatacenterId To), TimeSpan> least = [];

    /// <summary>Call this once in each round.</summary>
    public void Observe(IReadOnlyList<MeasuredTrip> trips)
    {
        if (recent.Count == Rounds)
        {
            recent.Dequeue();
        }

        recent.Enqueue([.. trips, .. trips.Select(static trip => trip with { From = trip.To, To = trip.From })]);
        least = recent.SelectMany(static round => round).GroupBy(static trip => (trip.From, trip.To), static trip => trip.RoundTrip)
            .ToDictionary(static way => way.Key, static way => way.Min());
    }

    /// <summary>Null if it is not known.</summary>
    public TimeSpan? Between(DatacenterId from, DatacenterId to)
    {
        if (from == to)
        {
            return TimeSpan.Zero;
        }

        return least.TryGetValue((from, to), out var distance) ? distance : null;
    }
}
