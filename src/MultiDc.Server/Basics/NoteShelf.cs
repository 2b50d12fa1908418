namespace MultiDc.Server.Basics;

/// <summary>A note, and the process that has written it.</summary>
internal sealed record ShelvedNote(Guid Process, HistoryParty Author, HistoryNote Note);

/// <summary>
/// Keeps a bounded number of notes. When it is full, outages stay, each with the first notes that followed it. So no flood of other notes
/// pushes an incident out. Not for several threads.
/// </summary>
/// <param name="capacity">The most notes.</param>
internal sealed class NoteShelf(int capacity)
{
    private const int FollowersOfEachKind = 4;

    private Dictionary<(Guid Process, long Number), ShelvedNote> notes = [];

    public IReadOnlyCollection<ShelvedNote> All => notes.Values;

    public HistoryNote? Find(Guid process, long number) => notes.GetValueOrDefault((process, number))?.Note;

    /// <summary>Adds a note, or replaces its earlier version.</summary>
    public void Put(ShelvedNote note)
    {
        notes[KeyOf(note)] = note;
        if (notes.Count > capacity)
        {
            // A quarter goes at once, so that this is rare.
            var latest = notes.Values.OrderByDescending(static one => one.Note.ToMs ?? long.MaxValue).ToArray();
            var byParty = latest.Where(static one => one.Note.Kind is NoteKind.Elections or NoteKind.Stall or NoteKind.CaughtUp)
                .OrderBy(static one => one.Note.FromMs).ToLookup(static one => one.Note.Datacenter);
            notes = latest.Where(static one => one.Note.IsOutage).Take(capacity / 4)
                .SelectMany(outage => byParty[outage.Note.Datacenter].Where(one => one.Note.ToMs >= outage.Note.FromMs)
                    .GroupBy(static one => one.Note.Kind).SelectMany(static kind => kind.Take(FollowersOfEachKind)).Prepend(outage))
                .DistinctBy(KeyOf).Take(capacity / 2).Concat(latest).DistinctBy(KeyOf).Take(capacity * 3 / 4).ToDictionary(KeyOf);
        }
    }

    private static (Guid Process, long Number) KeyOf(ShelvedNote note) => (note.Process, note.Note.Number);
}
