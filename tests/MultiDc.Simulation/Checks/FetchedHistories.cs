using System.Text;

namespace MultiDc.Simulation;

/// <summary>
/// Whenever a replica's watch history grows into the past, the new part has exactly the changes of the committed log. It is recorded at
/// once, because it may be evicted before any watcher reads it.
/// </summary>
internal sealed class FetchedHistories(SimulatedWorld world)
{
    private readonly List<Part> parts = [];

    public void Observe(ReplicaProcess process)
    {
        if (!world.Plan.FetchesHistory)
        {
            return;
        }

        var history = process.Pump!.History;
        var before = process.Sighting.HistoryAfter;
        process.Sighting.HistoryAfter = history.CompactedTo;
        if (history.CompactedTo.Value >= before.Value)
        {
            return;
        }

        var part = new Part($"{process}", history.CompactedTo.Value, before.Value, []);
        for (var after = history.CompactedTo; after.Value < before.Value;)
        {
            var page = history.Read(WatchFilter.Prefix(default), after, 10_000);
            part.Changes.AddRange(
                from revision in page.Revisions
                where revision.Revision.Value <= before.Value
                from change in revision.Events
                select new DumbChange(
                    revision.Revision.Value, Encoding.UTF8.GetString(change.Key.Span), change.Entry is { } one ? DumbEntry.Of(one) : null));
            after = page.IsLast ? before : page.UpTo;
        }

        parts.Add(part);
        world.RareEvents.HitIf(part.Changes.Count > 0, RareEvent.HistoryFetched);
    }

    public void Check(DumbStateMachine model)
    {
        foreach (var part in parts)
        {
            DumbChange[] expected = [.. model.Keys.Changes.Where(change => change.Revision > part.After && change.Revision <= part.UpTo)];
            if (!expected.SequenceEqual(part.Changes))
            {
                var same = expected.Zip(part.Changes).TakeWhile(static pair => pair.First == pair.Second).Count();
                world.Violations.Report(
                    nameof(FetchedHistories),
                    $"{part.Process} fetched {part.Changes.Count} changes after {part.After} up to {part.UpTo}, and the log has "
                        + $"{expected.Length}. The first {same} agree");
            }
        }
    }

    private sealed record Part(string Process, ulong After, ulong UpTo, List<DumbChange> Changes);
}
