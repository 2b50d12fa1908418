using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>A time in which shards could not serve. The console gets it as JSON. Times are Unix milliseconds. Pure.</summary>
/// <param name="From">When it began.</param>
/// <param name="To">When it ended. Null while it lasts.</param>
/// <param name="ShardsDown">The most shards that were down at once.</param>
/// <param name="Shards">All shards then.</param>
/// <param name="SeenFrom">The datacenters whose consoles have seen it.</param>
internal sealed record Downtime(long From, long? To, int ShardsDown, int Shards, ImmutableArray<string> SeenFrom)
{
    // A console that nobody watches sees a loss so much later, at most.
    private const long NoticeMs = 15_000;
    private const long ReconnectMs = 30_000;
    private const long SameMomentMs = 1000;

    /// <summary>Its start and its end.</summary>
    public ImmutableArray<HistoryEvent> Timeline
    {
        get
        {
            var text = $"the service stopped in {ShardsDown} of {HistoryEvent.CountShards(Shards)}";
            var start = new HistoryEvent(From, HistoryEventKind.Change, text, true, null);
            return To is { } to ? [start, new(to, HistoryEventKind.Change, "the service resumed", false, null)] : [start];
        }
    }

    /// <summary>Joins what the consoles have noted. Latest first.</summary>
    /// <param name="notes">All notes, oldest first.</param>
    /// <param name="outages">All outages.</param>
    public static IEnumerable<Downtime> AllIn(IEnumerable<ShelvedNote> notes, IReadOnlyList<Outage> outages)
    {
        var all = new Stack<Downtime>();
        foreach (var (_, author, note) in notes.Where(one => one.Note.Kind == NoteKind.ShardsDown && !WasCutOff(one, outages)))
        {
            var next = new Downtime(note.FromMs, note.ToMs, note.Count, note.AllShards, [author.Datacenter]);
            if (all.TryPeek(out var last) && !(last.To < next.From))
            {
                all.Push(all.Pop().Join(next));
                continue;
            }

            // It began with the last loss before it.
            var earliest = Math.Max(next.From - NoticeMs, last?.To ?? 0);
            var lostAt = outages.Where(one => one.FromMs >= earliest && one.FromMs <= next.From + SameMomentMs && !(one.ToMs < next.From))
                .Max(static one => (long?)one.FromMs);
            all.Push(next with { From = lostAt ?? next.From });
        }

        return all;
    }

    public bool BeganWith(Outage outage) => Math.Abs(From - outage.FromMs) <= SameMomentMs;

    // A console that is cut off sees all shards down. It was wrong if it was missed by several datacenters that stayed together.
    private static bool WasCutOff(ShelvedNote seen, IReadOnlyList<Outage> outages)
    {
        var (from, to) = (seen.Note.FromMs, seen.Note.ToMs);
        var middle = ((from + to) / 2) ?? long.MaxValue;
        return outages.Any(outage => outage.Includes(seen.Author) && from >= outage.FromMs - NoticeMs
            && (outage.ToMs is null || to <= outage.ToMs + ReconnectMs) && !(to < outage.FromMs) && outage.Witnesses.Count(Stayed) > 1);

        bool Stayed(string datacenter) =>
            !outages.Any(outage => outage.Party == new HistoryParty(datacenter) && outage.FromMs <= middle && !(outage.ToMs < middle));
    }

    private Downtime Join(Downtime later) => (later.ShardsDown > ShardsDown ? later : this) with
    {
        From = From,
        To = To is null || To > later.To ? To : later.To,
        SeenFrom = [.. SeenFrom.Union(later.SeenFrom).Order(StringComparer.Ordinal)],
    };
}
