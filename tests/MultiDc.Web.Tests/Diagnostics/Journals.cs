using System.Collections.Immutable;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Tests.Diagnostics;

/// <summary>The journals of one silo in each of three datacenters, and a console's archive, on a clock that the test moves.</summary>
internal sealed class Journals : TimeProvider
{
    private const int TickMs = 250;

    private readonly Dictionary<string, DurationCounts> answered = [];
    private readonly Dictionary<SiloJournal, (DowntimeRecorder Recorder, SystemPicture? Seen)> consoles = [];
    private long steppedMs;

    public Journals()
    {
        Archive = new(this);
        Array.ForEach(["dc1", "dc2", "dc3"], Start);
    }

    public long NowMs { get; set; } = Pictures.Noon.ToUnixTimeMilliseconds();

    public Dictionary<string, SiloJournal> Of { get; } = [];

    public HistoryArchive Archive { get; }

    /// <summary>Datacenters whose process is paused or dead.</summary>
    public string[] Still { get; set; } = [];

    /// <summary>True if the first one's pings do not come back from the second.</summary>
    public Func<string, string, bool> IsCut { get; set; } = static (_, _) => false;

    public override long TimestampFrequency => 1000;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(NowMs);

    public override long GetTimestamp() => NowMs - steppedMs;

    /// <summary>Moves only the wall clock.</summary>
    public void StepClock(int hours)
    {
        NowMs += hours * TimeSpan.MillisecondsPerHour;
        steppedMs += hours * TimeSpan.MillisecondsPerHour;
    }

    /// <summary>A new process, without the memory of the one before.</summary>
    public void Start(string datacenter) => (Of[datacenter], answered[datacenter]) = (new(new(datacenter, $"{datacenter}-a"), this), new());

    /// <summary>Lets time pass. Each silo that runs answers four reads and writes each second, and pings the others.</summary>
    public void Run(double seconds)
    {
        for (var left = seconds * 1000; left > 0; left -= TickMs)
        {
            NowMs += TickMs;
            foreach (var (name, journal) in Of.Where(one => !Still.Contains(one.Key)))
            {
                ImmutableArray<long> counts = answered[name].Read();
                journal.Tick(counts, counts, 0);
                answered[name].Add(1, TimeSpan.FromMilliseconds(1));
                foreach (var other in Of.Keys.Where(other => other != name))
                {
                    if (Still.Contains(other) || IsCut(name, other))
                    {
                        journal.Miss(new(other), TimeSpan.FromSeconds(2), "no answer within 1 s");
                    }
                    else
                    {
                        journal.Hear(new(other));
                    }
                }
            }
        }
    }

    /// <summary>Lets time pass. The consoles of these datacenters see the same after each second.</summary>
    public void Watch(int seconds, Pictures seen, params string[] datacenters)
    {
        for (var i = 0; i < seconds; i++)
        {
            Run(1);
            foreach (var journal in datacenters.Select(name => Of[name]))
            {
                var (recorder, before) = consoles.GetValueOrDefault(journal, (new(journal), null));
                var now = (seen with { At = GetUtcNow() }).Take().After(before);
                recorder.Learn(now);
                consoles[journal] = (recorder, now);
            }
        }
    }

    /// <summary>The console asks those that run.</summary>
    public HistoryStory Collect()
    {
        foreach (var (name, journal) in Of.Where(one => !Still.Contains(one.Key)))
        {
            Archive.Add(name, journal.Since(Archive.MarksOf(name)));
        }

        Archive.EndRound(NowMs, party => Still.Contains(party.Datacenter));
        return Archive.Story;
    }

    /// <summary>Pauses dc3 for 20 s. dc1 takes two of its shards. Afterwards dc3 needs a while to connect again.</summary>
    /// <returns>When dc3 was paused.</returns>
    public long Pause()
    {
        var pausedAt = NowMs;
        Still = ["dc3"];
        Run(0.5);
        var election = Of["dc1"].NoteElection(new("orders", 0), "dc3");
        Of["dc1"].NoteElection(new("orders", 1), "dc3");
        Run(0.25);
        Of["dc1"].NoteFirstCommit(election);
        Run(19.25);
        (Still, IsCut) = ([], static (from, _) => from == "dc3");
        Run(3);
        IsCut = static (_, _) => false;
        Of["dc1"].NoteCaughtUp(new("dc3"), NowMs);
        return pausedAt;
    }
}
