namespace MultiDc.Trials.Drills.Streams;

/// <summary>Compares what the consumers have received with what the producers were told.</summary>
internal static class DeliveryCheck
{
    /// <summary>How many deliveries are outstanding, if each chain has this many grains.</summary>
    public static int CountMissing(StreamHistory history, int links) => ConsumersOf(history, links).Sum(static one => one.Missing.Count());

    public static IEnumerable<string> FindProblems(StreamHistory history, int links, int parked)
    {
        List<string> problems = [];
        foreach (var (name, received, missing) in ConsumersOf(history, links))
        {
            Note($"{name} lacks stored events", missing);
            Note($"{name} has rejected events", received.Where(history.Rejected.Contains));
            Note($"{name} has events that nobody sent", received.Except(history.Sent.Keys));
            Note($"{name} has events out of order", FindOvertaken(received));
            Note(
                $"{name} counted events more than once",
                received.CountBy(static one => one).Where(static count => count.Value > 1).Select(static count => count.Key));
        }

        Note("consumers were told of lost or parked events", history.Errors);
        if (parked > 0)
        {
            problems.Add($"events were parked: {parked:n0}");
        }

        return problems;

        void Note<T>(string what, IEnumerable<T> cases)
        {
            if (cases.ToArray() is [var first, ..] all)
            {
                problems.Add($"{what}: {all.Length:n0}, such as {first}");
            }
        }
    }

    private static IEnumerable<Consumer> ConsumersOf(StreamHistory history, int links)
    {
        // An event with an unknown outcome must reach all consumers or none.
        var received = history.Arrivals.Keys.Concat(Enumerable.Range(0, links).SelectMany(history.CountedBy));
        var stored = history.Acknowledged.Union(received.Where(history.Sent.ContainsKey).Except(history.Rejected)).ToArray();
        yield return new("the plain consumer", [.. history.Arrivals.Keys], stored.Except(history.Arrivals.Keys));
        for (var link = 0; link < links; link++)
        {
            DrillEvent[] counted = [.. history.CountedBy(link)];
            yield return new($"grain {link + 1} of the chain", counted, stored.Where(static one => !one.IsWaiting).Except(counted));
        }
    }

    private static IEnumerable<DrillEvent> FindOvertaken(DrillEvent[] received) => received.Distinct()
        .GroupBy(static one => (one.Stream, one.Producer))
        .SelectMany(static own => own.Zip(own.Skip(1)))
        .Where(static pair => pair.Second.Number < pair.First.Number)
        .Select(static pair => pair.Second);

    private sealed record Consumer(string Name, DrillEvent[] Received, IEnumerable<DrillEvent> Missing);
}
