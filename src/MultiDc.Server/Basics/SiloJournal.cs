using System.Collections.Immutable;
using MultiDc.Ring;

namespace MultiDc.Server.Basics;

/// <summary>
/// What this silo has seen: an hour of figures, and notes. It is only in memory, and bounded. It knows nothing but the clock and what it is
/// told. Any thread may call it.
/// </summary>
/// <param name="self">This silo.</param>
/// <param name="time">The clock.</param>
internal sealed class SiloJournal(HistoryParty self, TimeProvider time)
{
    /// <summary>The most notes.</summary>
    public const int MaxNotes = 400;

    private const int MaxTextLength = 300;
    private const int MaxShardHashes = 256;
    private const int StepsOfAnswer = 240;

    // Elections that follow each other more quickly share a note.
    private const long ElectionGapMs = 1000;

    // Pings time out after a second, also if it is this process that stands still.
    private static readonly TimeSpan LeastPardonedStall = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LeastNotedStall = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestPardon = TimeSpan.FromSeconds(10);

    private readonly Lock access = new();
    private readonly Guid process = Guid.NewGuid();
    private readonly long startedAt = time.GetTimestamp();
    private readonly NoteShelf shelf = new(MaxNotes);
    private readonly List<FigureStep> steps = [];
    private readonly Dictionary<HistoryParty, Heard> heard = [];
    private readonly Dictionary<string, long> lastElections = [];
    private TaskCompletionSource returned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FigureStep? totalsAtStep;
    private TimeSpan? awakeAt;
    private TimeSpan pardonEnd;
    private long version;

    public HistoryParty Self => self;

    /// <summary>Ends when a silence or a stall ends next.</summary>
    public Task NextReturn => Volatile.Read(ref returned).Task;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Takes the counts of requests since the silo's start. A second without a call means that the process stood still.</summary>
    public void Tick(ImmutableArray<long> reads, ImmutableArray<long> writes, long errors)
    {
        lock (access)
        {
            var now = NowMs;
            if (awakeAt is null)
            {
                awakeAt = time.GetElapsedTime(startedAt);
                Put(new(NoteKind.Start, now, now, self.Datacenter, self.Silo));
            }

            NoticeStall();
            var totals = new FigureStep(FigureStep.StartOf(now), reads, writes, errors);
            totalsAtStep ??= totals;
            if (totals.AtMs > totalsAtStep.AtMs)
            {
                steps.Add(totals.Minus(totalsAtStep) with { AtMs = totalsAtStep.AtMs });
                totalsAtStep = totals;
                if (steps.Count > FigureStep.Kept)
                {
                    steps.RemoveAt(0);
                }
            }
            else if (totals.AtMs < totalsAtStep.AtMs)
            {
                // The clock was set back. Recording continues from here, and the steps must stay in order.
                steps.RemoveAll(step => step.AtMs >= totals.AtMs);
                totalsAtStep = totals;
            }
        }
    }

    /// <summary>True for a few seconds after this process has stood still. Others seem silent then.</summary>
    public bool IsAfterStall()
    {
        lock (access)
        {
            NoticeStall();
            return time.GetElapsedTime(startedAt) < pardonEnd;
        }
    }

    /// <summary>Somebody has answered. That ends his silence.</summary>
    /// <param name="party">Who.</param>
    /// <param name="ago">How long ago.</param>
    public void Hear(HistoryParty party, TimeSpan ago = default)
    {
        lock (access)
        {
            var at = NowMs - (long)ago.TotalMilliseconds;
            if (SilenceOf(party) is { } silence)
            {
                Put(silence with { ToMs = Math.Max(at, silence.FromMs) });
                TellReturn();
            }

            heard[party] = new(at, time.GetElapsedTime(startedAt) - ago, 0);
        }
    }

    /// <summary>Somebody does not answer. Who was never heard is not missed: datacenters start one after the other.</summary>
    /// <param name="party">Who.</param>
    /// <param name="patience">A shorter silence is none.</param>
    /// <param name="cause">The last error.</param>
    public void Miss(HistoryParty party, TimeSpan patience, string? cause)
    {
        lock (access)
        {
            var (isPardoned, text) = (IsAfterStall(), Shorten(cause));
            if (SilenceOf(party) is { } silence)
            {
                if (text is not null && text != silence.Text)
                {
                    Put(silence with { Text = text });
                }
            }
            else if (heard.TryGetValue(party, out var last) && AgeOf(last) >= patience && !isPardoned)
            {
                var fromMs = NowMs - (long)AgeOf(last).TotalMilliseconds;
                var begun = Put(new(NoteKind.Silence, fromMs, null, party.Datacenter, party.Silo) { Text = text });
                heard[party] = last with { Silence = begun };
            }
        }
    }

    /// <summary>Nobody waits for these any more.</summary>
    public void Forget(Func<HistoryParty, bool> hasLeft)
    {
        lock (access)
        {
            foreach (var party in heard.Keys.Where(hasLeft).ToArray())
            {
                if (SilenceOf(party) is { } silence)
                {
                    Put(silence with { ToMs = NowMs, HasLeft = true });
                }

                heard.Remove(party);
            }
        }
    }

    /// <summary>All who were heard and are not forgotten, and when last.</summary>
    public IReadOnlyDictionary<HistoryParty, long> ListHeard()
    {
        lock (access)
        {
            return heard.ToDictionary(static one => one.Key, static one => one.Value.AtMs);
        }
    }

    /// <summary>A replica of this silo was elected.</summary>
    /// <param name="shard">Its shard.</param>
    /// <param name="former">The datacenter of the last leader that it knew.</param>
    /// <returns>What to pass to <see cref="NoteFirstCommit"/>.</returns>
    public long NoteElection(ShardId shard, string? former)
    {
        var hash = unchecked((uint)HashRing.HashOf(shard.ToString()));
        lock (access)
        {
            var now = NowMs;
            var note = shelf.Find(process, lastElections.GetValueOrDefault(former ?? "")) is { } last
                && now >= last.ToMs && now - last.ToMs < ElectionGapMs
                ? last with { ToMs = now }
                : new(NoteKind.Elections, now, now, former);
            var hashes = note.ShardHashes ?? [];
            return lastElections[former ?? ""] = Put(hashes.Contains(hash)
                ? note
                : note with { Count = note.Count + 1, ShardHashes = hashes.Length < MaxShardHashes ? [.. hashes, hash] : hashes });
        }
    }

    /// <summary>An elected replica has committed its first entry.</summary>
    public void NoteFirstCommit(long election)
    {
        lock (access)
        {
            if (shelf.Find(process, election) is { FirstCommitMs: null } note)
            {
                Put(note with { FirstCommitMs = NowMs });
            }
        }
    }

    /// <summary>The replicas of somebody who was silent have caught up.</summary>
    public void NoteCaughtUp(HistoryParty party, long atMs)
    {
        lock (access)
        {
            Put(new(NoteKind.CaughtUp, atMs, atMs, party.Datacenter, party.Silo));
        }
    }

    /// <summary>Shards are down, or were. To change the note, pass a copy of the one that this returns.</summary>
    public HistoryNote NoteDowntime(HistoryNote note)
    {
        lock (access)
        {
            return note with { Number = Put(note) };
        }
    }

    /// <summary>Something else has changed.</summary>
    public void NoteChange(DatacenterId datacenter, string text)
    {
        lock (access)
        {
            var now = NowMs;
            Put(new(NoteKind.Remark, now, now, datacenter.Value) { Text = Shorten(text) });
        }
    }

    /// <summary>Returns what the caller lacks.</summary>
    /// <param name="marks">His marks, also those of other processes.</param>
    public SiloHistory Since(ImmutableArray<HistoryMark> marks)
    {
        var mark = marks.FirstOrDefault(mark => mark.Process == process);
        lock (access)
        {
            ImmutableArray<FigureStep> next = [.. steps.Where(step => step.AtMs > mark.StepMs).Take(StepsOfAnswer)];
            return new(
                self.Silo!, new(process, version, next.IsEmpty ? mark.StepMs : next[^1].AtMs),
                [.. shelf.All.Select(static one => one.Note).Where(note => note.Version > mark.Version)], next);
        }
    }

    private static string? Shorten(string? text) => text?.Length > MaxTextLength ? $"{text[..MaxTextLength]}..." : text;

    private TimeSpan AgeOf(Heard last) => time.GetElapsedTime(startedAt) - last.Uptime;

    private HistoryNote? SilenceOf(HistoryParty party) => shelf.Find(process, heard.GetValueOrDefault(party).Silence);

    // After a stall everybody seems silent, and connections must be made again. That is not the fault of the others.
    private void NoticeStall()
    {
        var now = time.GetElapsedTime(startedAt);
        if (now - awakeAt is not { } stall)
        {
            return;
        }

        awakeAt = now;
        if (stall >= LeastPardonedStall && now + (2 * stall < LongestPardon ? 2 * stall : LongestPardon) is var end && end > pardonEnd)
        {
            pardonEnd = end;
        }

        if (stall >= LeastNotedStall)
        {
            var nowMs = NowMs;
            Put(new(NoteKind.Stall, nowMs - (long)stall.TotalMilliseconds, nowMs, self.Datacenter, self.Silo));
            TellReturn();
        }

        // If somebody fell silent meanwhile, only the others can tell when.
        if (stall.TotalMilliseconds >= HistoryNote.LongStallMs)
        {
            foreach (var party in heard.Keys.Where(party => SilenceOf(party) is null).ToArray())
            {
                heard.Remove(party);
            }
        }
    }

    private void TellReturn() => Interlocked.Exchange(ref returned, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private long Put(HistoryNote note)
    {
        version++;
        var number = note.Number == 0 ? version : note.Number;
        shelf.Put(new(process, self, note with { Number = number, Version = version }));
        return number;
    }

    /// <summary>When somebody was last heard, by both clocks, and the number of the note on his silence, or 0.</summary>
    private readonly record struct Heard(long AtMs, TimeSpan Uptime, long Silence);
}
