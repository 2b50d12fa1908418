using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Console;

/// <summary>The last hour in columns, with a row for each step of time. Null: no silo has a figure.</summary>
internal sealed record HistoryPage(
    long StepMs, long[] At, double?[] ReadsPerSecond, double?[] WritesPerSecond, double?[] ErrorsPerSecond, double?[] ReadP50,
    double?[] ReadP99, double?[] WriteP50, double?[] WriteP99, IReadOnlyList<DatacenterColumn> Datacenters,
    IReadOnlyList<OutageSpan> Outages, IReadOnlyList<HistoryEvent> Events, IReadOnlyList<Downtime> Downtimes)
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(FigureStep.LengthMs);

    public static HistoryPage Of(HistoryArchive archive)
    {
        var ((untilMs, steps), story) = (archive.ReadFigures(), archive.Story);
        var oldestMs = steps.Keys.Select(static key => key.AtMs).Append(untilMs).Min();
        var count = Math.Min(FigureStep.Kept, (untilMs - oldestMs) / FigureStep.LengthMs);
        long[] at = [.. Enumerable.Range(0, (int)count).Select(i => untilMs - ((count - i) * FigureStep.LengthMs))];
        var sums = steps.Values.GroupBy(static step => step.AtMs)
            .ToDictionary(static same => same.Key, static same => same.Aggregate(static (sum, step) => sum.Plus(step)));
        var traffic = sums.ToDictionary(static sum => sum.Key, static sum => Traffic.Of([.. sum.Value.Reads], [.. sum.Value.Writes], Step));
        return new(
            FigureStep.LengthMs, at, OfTraffic(static one => one.ReadsPerSecond), OfTraffic(static one => one.WritesPerSecond),
            Column(ms => sums.GetValueOrDefault(ms)?.Errors / Step.TotalSeconds),
            OfTraffic(static one => one.ReadP50), OfTraffic(static one => one.ReadP99),
            OfTraffic(static one => one.WriteP50), OfTraffic(static one => one.WriteP99),
            [
                .. steps.Keys.Select(static key => key.Datacenter).Distinct().Order(StringComparer.Ordinal)
                    .Select(name => new DatacenterColumn(name, Column(ms => RequestsOf(steps.GetValueOrDefault((name, ms)))))),
            ],
            [.. story.Incidents.Select(static incident => new OutageSpan(incident.Title, incident.LastHeard, incident.Back))],
            [.. story.ListEvents(HistoryStory.MaxEvents)], story.Downtimes);

        static double? RequestsOf(FigureStep? step) => (step?.Reads.Sum() + step?.Writes.Sum()) / Step.TotalSeconds;

        double?[] OfTraffic(Func<Traffic, double?> read) => Column(ms => traffic.TryGetValue(ms, out var one) ? read(one) : null);

        double?[] Column(Func<long, double?> read) => [.. at.Select(ms => read(ms) is { } value ? Math.Round(value, 3) : (double?)null)];
    }
}

/// <summary>The reads and writes that the leaders of a datacenter have answered.</summary>
internal sealed record DatacenterColumn(string Name, double?[] RequestsPerSecond);

/// <summary>The time of an incident.</summary>
internal sealed record OutageSpan(string What, long From, long? To);

/// <summary>The last incidents and downtimes, latest first.</summary>
internal sealed record IncidentPage(IReadOnlyList<SystemIncident> Incidents, IReadOnlyList<Downtime> Downtimes)
{
    public static IncidentPage Of(HistoryStory story) => new(RecurringOutages.Merge(story.Incidents), story.Downtimes);
}
