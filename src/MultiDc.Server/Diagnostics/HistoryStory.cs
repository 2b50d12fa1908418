using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>The notes of all silos as one account. Pure.</summary>
/// <param name="Incidents">The last incidents, latest first. Those that last are never left out for one that is over.</param>
/// <param name="Others">The events that belong to none of them, latest first.</param>
internal sealed record HistoryStory(ImmutableArray<SystemIncident> Incidents, ImmutableArray<HistoryEvent> Others)
{
    public const int MaxIncidents = 20;
    public const int MaxEvents = 200;

    /// <summary>The last times without service, latest first.</summary>
    public ImmutableArray<Downtime> Downtimes { get; private init; } = [];

    /// <param name="all">The notes.</param>
    /// <param name="mostShards">The most shards that the system has had.</param>
    public static HistoryStory Of(IEnumerable<ShelvedNote> all, int mostShards)
    {
        var notes = all.OrderBy(static one => one.Note.FromMs).ToArray();
        var told = new HashSet<ShelvedNote>(ReferenceEqualityComparer.Instance);
        var outages = Outage.AllIn(notes).ToArray();
        ImmutableArray<Downtime> downtimes = [.. Downtime.AllIn(notes, outages).Take(MaxIncidents)];
        ImmutableArray<SystemIncident> incidents =
        [
            .. outages.OrderBy(static outage => outage.ToMs is not null).Where(IsBelieved).Take(MaxIncidents)
                .OrderByDescending(static outage => outage.FromMs).Select(outage => SystemIncident.Of(outage, notes, told, mostShards) with
                {
                    StoppedService = downtimes.Any(downtime => downtime.BeganWith(outage)),
                }),
        ];

        // Every silo notes that a datacenter was added.
        var lastSaid = new Dictionary<string, long>();
        var others = new List<HistoryEvent>();
        foreach (var note in notes.Where(note => !told.Contains(note)))
        {
            var isRepeated = note.Note.Text is { } text && lastSaid.TryGetValue(text, out var at) && note.Note.FromMs - at < 60_000;
            var bounded = note.Note.Count > mostShards ? note with { Note = note.Note with { Count = mostShards } } : note;
            if (!isRepeated && HistoryEvent.Of(bounded) is { } one)
            {
                lastSaid[one.Text] = one.At;
                others.Add(one);
            }
        }

        return new(incidents, [.. others.OrderByDescending(static one => one.At).Take(MaxEvents)]) { Downtimes = downtimes };

        // A silo that says that it stood still or has restarted was silent indeed.
        bool IsBelieved(Outage outage) => !outage.BlamesSurvivor(outages)
            || notes.Any(one => one.Note.Kind is NoteKind.Stall or NoteKind.Start && outage.Covers(one.Note));
    }

    /// <summary>The last events, latest first. Half of the places are kept for those of incidents.</summary>
    public IEnumerable<HistoryEvent> ListEvents(int most)
    {
        var ofIncidents = Downtimes.SelectMany(static one => one.Timeline)
            .Concat(Incidents.SelectMany(static one => one.Timeline.Reverse())).Distinct()
            .OrderByDescending(static one => one.At).ToArray();
        var kept = Math.Min(most / 2, ofIncidents.Length);
        return ofIncidents[..kept].Concat(ofIncidents[kept..].Concat(Others).OrderByDescending(static one => one.At))
            .Take(most).OrderByDescending(static one => one.At);
    }
}

/// <summary>Something that has happened. The console gets it as JSON.</summary>
/// <param name="At">When, in Unix milliseconds.</param>
/// <param name="Kind">What.</param>
/// <param name="Text">The same in a sentence for operators.</param>
/// <param name="IsLoss">True if something was lost, false if it was a plain change or came back.</param>
/// <param name="Datacenter">The datacenter that it is about.</param>
internal sealed record HistoryEvent(long At, HistoryEventKind Kind, string Text, bool IsLoss, string? Datacenter)
{
    /// <summary>Null for the notes that only incidents tell of.</summary>
    public static HistoryEvent? Of(ShelvedNote shelved)
    {
        var (note, here) = (shelved.Note, shelved.Author.Datacenter);
        return note.Kind switch
        {
            NoteKind.Remark => new(note.FromMs, HistoryEventKind.Change, note.Text ?? "", false, note.Datacenter),
            NoteKind.Start => new(note.FromMs, HistoryEventKind.Started, $"{note.Party} has started", false, here),
            NoteKind.Stall => new(
                note.ToMs ?? note.FromMs, HistoryEventKind.StoodStill,
                string.Create(CultureInfo.InvariantCulture, $"{note.Party} stood still for {(note.ToMs - note.FromMs) / 1000.0:0.#} s"),
                true, here),
            NoteKind.Elections => new(
                note.FromMs, HistoryEventKind.Change,
                $"{here} leads {CountShards(note.Count)}{(note.Datacenter is { } former && former != here ? $" that {former} led" : "")}",
                false, here),
            _ => null,
        };
    }

    public static string CountShards(int count) => count == 1 ? "1 shard" : $"{count} shards";
}

/// <summary>The kinds of events.</summary>
[JsonConverter(typeof(CamelCaseEnum<HistoryEventKind>))]
internal enum HistoryEventKind
{
    LastHeard,
    Elected,
    FirstCommit,
    Back,
    CaughtUp,
    StoodStill,
    Started,
    Change,
}
