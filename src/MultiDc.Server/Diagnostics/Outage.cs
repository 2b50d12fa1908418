using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>One silence of a datacenter or silo, by all who have noted it.</summary>
/// <param name="first">The note that begins earliest.</param>
internal sealed class Outage(ShelvedNote first)
{
    // All who miss somebody begin at about the same time. So do both sides of a cut.
    private const long SameCutMs = 10_000;

    // For so long after its return, a silo may be too busy to take answers in time.
    private const long RecoveryMs = 120_000;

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

    /// <summary>The datacenters that have missed it.</summary>
    public HashSet<string> Witnesses { get; } = [first.Author.Datacenter];

    // Single silos are asked more rarely.
    private bool IsBrief => ToMs - FromMs < (Party.Silo is null ? 5000 : 10_000);

    /// <summary>Finds the outages, latest first.</summary>
    public static IEnumerable<Outage> AllIn(IEnumerable<ShelvedNote> notes)
    {
        var losses = notes.Where(static one => one.Note.IsOutage).OrderBy(static one => one.Note.FromMs).ToArray();
        var all = new List<Outage>();
        foreach (var ofParty in losses.Where(static one => one.Note.Kind == NoteKind.Silence).GroupBy(static one => one.Note.Party))
        {
            Outage? last = null;
            foreach (var (index, note) in ofParty.Index())
            {
                if (last is not null && last.Takes(note.Note, ofParty.ElementAtOrDefault(index + 1)?.Note))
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
    public bool Covers(HistoryNote own) => Includes(own.Party) && own.ToMs >= FromMs && !(own.FromMs > ToMs);

    /// <summary>True if this is an outage of a silo or of its datacenter.</summary>
    public bool Includes(HistoryParty silo) => silo.Datacenter == Party.Datacenter && (Party.Silo is null || silo.Silo == Party.Silo);

    /// <summary>True if it was brief, and was noted only by silos that were recovering from an outage which this party survived.</summary>
    public bool BlamesSurvivor(IReadOnlyList<Outage> all) => IsBrief && notes.All(note => note.Note.Kind == NoteKind.Silence && all.Any(
        away => away.FromMs < FromMs && !(away.ToMs + RecoveryMs < FromMs) && away is { IsBrief: false, CutFrom: null }
            && away.Includes(note.Author) && away.Witnesses.Contains(Party.Datacenter)));

    // A hiccup that ends just before the next outage must not take a witness from that one.
    private bool Takes(HistoryNote note, HistoryNote? next) => note.FromMs - FromMs < SameCutMs && !(note.FromMs >= ToMs)
        && !(next is not null && next.FromMs >= ToMs && !(next.FromMs >= note.ToMs) && next.FromMs - note.FromMs < note.FromMs - FromMs);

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
        var opposite = Witnesses.Select(witness => datacenters[witness]
            .Where(other => other.Witnesses.Contains(Party.Datacenter) && Math.Abs(other.FromMs - FromMs) < SameCutMs)
            .MinBy(other => Math.Abs(other.FromMs - FromMs))).ToArray();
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
