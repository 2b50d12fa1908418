using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>One silence of a datacenter or silo, by all who have noted it.</summary>
/// <param name="first">The note that begins earliest.</param>
internal sealed class Outage(ShelvedNote first)
{
    // All who miss somebody begin at about the same time. So do both sides of a cut.
    private const long SameCutMs = 10_000;

    private readonly List<ShelvedNote> notes = [first];

    public HistoryParty Party { get; } = first.Note.Party;

    /// <summary>When anybody has last heard it.</summary>
    public long FromMs { get; private set; } = first.Note.FromMs;

    /// <summary>When anybody has heard it again.</summary>
    public long? ToMs { get; private set; } = first.Note.ToMs;

    /// <summary>The other side, if two datacenters have missed each other, and nobody else has missed either.</summary>
    public string? CutFrom { get; private set; }

    public bool HasLeft => notes.Any(one => one.Note.HasLeft && one.Note.ToMs == ToMs);

    public string? LastError => notes.Select(static one => one.Note.Text).LastOrDefault(static text => text is not null);

    private HashSet<string> Witnesses { get; } = [first.Author.Datacenter];

    /// <summary>Finds the outages, latest first.</summary>
    public static IEnumerable<Outage> AllIn(IEnumerable<ShelvedNote> notes)
    {
        var losses = notes.Where(static one => one.Note.IsOutage).OrderBy(static one => one.Note.FromMs).ToArray();
        var all = new List<Outage>();
        foreach (var ofParty in losses.Where(static one => one.Note.Kind == NoteKind.Silence).GroupBy(static one => one.Note.Party))
        {
            Outage? last = null;
            foreach (var note in ofParty)
            {
                if (last is not null && note.Note.FromMs - last.FromMs < SameCutMs && !(note.Note.FromMs >= last.ToMs))
                {
                    last.Add(note);
                }
                else
                {
                    all.Add(last = new(note));
                }
            }
        }

        foreach (var stall in losses.Where(static one => one.Note.Kind == NoteKind.Stall))
        {
            if (all.FindLast(outage => outage.Covers(stall.Note)) is not { } noticed)
            {
                all.Add(new(stall));
            }
            else if (noticed.Party.Silo is not null)
            {
                // The silo knows the times better than those who ask it now and then.
                noticed.Add(stall);
            }
        }

        var datacenters = all.Where(static outage => outage.Party.Silo is null).ToLookup(static outage => outage.Party.Datacenter);
        return all.OrderByDescending(static outage => outage.FromMs).Where(outage => outage.Judge(datacenters));
    }

    /// <summary>True if a silo's note about itself falls into this outage of it or its datacenter.</summary>
    public bool Covers(HistoryNote own) => own.Datacenter == Party.Datacenter && (Party.Silo is null || own.Silo == Party.Silo)
        && own.ToMs >= FromMs && !(own.FromMs > ToMs);

    private void Add(ShelvedNote note)
    {
        notes.Add(note);
        Witnesses.Add(note.Author.Datacenter);
        FromMs = Math.Max(FromMs, note.Note.FromMs);
        ToMs = ToMs is null || note.Note.ToMs < ToMs ? note.Note.ToMs : ToMs;
    }

    // A datacenter that is cut off misses all others. The side that fewer have missed is not to blame. Returns false for that side.
    private bool Judge(ILookup<string, Outage> datacenters)
    {
        var opposite = Witnesses.Select(witness => datacenters[witness].FirstOrDefault(
            other => other.Witnesses.Contains(Party.Datacenter) && Math.Abs(other.FromMs - FromMs) < SameCutMs)).ToArray();
        if (Party.Silo is not null || opposite.Contains(null))
        {
            return true;
        }

        if (opposite is [{ Witnesses.Count: 1 } only])
        {
            CutFrom = only.Party.Datacenter;
            return string.CompareOrdinal(Party.Datacenter, CutFrom) < 0;
        }

        return opposite.Any(other => other!.Witnesses.Count <= Witnesses.Count);
    }
}
