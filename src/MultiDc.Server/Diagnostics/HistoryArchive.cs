using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// A console's copy of the journals of all silos. It outlives the silos that are killed. Figures are added up for each datacenter, so the
/// size does not grow with the number of silos. Any thread may call it.
/// </summary>
internal sealed class HistoryArchive(TimeProvider time)
{
    /// <summary>The most notes.</summary>
    public const int MaxNotes = 4000;

    private const long KeptMs = FigureStep.Kept * FigureStep.LengthMs;

    // A silo's clock may be ahead.
    private const long AheadMs = 60_000;

    // A process that has not answered for so long will hardly end its notes.
    private const long GoneMs = 10_000;

    private readonly Lock access = new();
    private readonly NoteShelf shelf = new(MaxNotes);
    private readonly Dictionary<Guid, Source> sources = [];
    private readonly Dictionary<(string Datacenter, long AtMs), FigureStep> steps = [];
    private HistoryStory? story;
    private long completeUntilMs;
    private long lastAddedMs;
    private int? mostShards;

    /// <summary>The incidents and events.</summary>
    public HistoryStory Story
    {
        get
        {
            lock (access)
            {
                return story ??= HistoryStory.Of(shelf.All, mostShards ?? int.MaxValue);
            }
        }
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>How much it has of the latest process of each silo.</summary>
    public ImmutableArray<HistoryMark> MarksOf(string datacenter)
    {
        lock (access)
        {
            return
            [
                .. sources.Values.Where(source => source.Silo.Datacenter == datacenter).OrderByDescending(static source => source.HeardMs)
                    .DistinctBy(static source => source.Silo).Select(static source => source.Mark),
            ];
        }
    }

    /// <summary>Takes a silo's answer. What it has already does not count twice.</summary>
    public void Add(string datacenter, SiloHistory history)
    {
        lock (access)
        {
            var (process, author, now) = (history.Mark.Process, new HistoryParty(datacenter, history.Silo), NowMs);
            if (now < lastAddedMs)
            {
                RewindTo(now);
            }

            lastAddedMs = now;
            var had = sources.GetValueOrDefault(process).Mark;
            foreach (var note in history.Notes.Where(note => note.Version > had.Version))
            {
                shelf.Put(new(process, author, note));
                story = null;
            }

            foreach (var step in history.Steps.Where(step => step.AtMs > Math.Max(had.StepMs, now - KeptMs) && step.AtMs < now + AheadMs))
            {
                steps[(datacenter, step.AtMs)] = (steps.GetValueOrDefault((datacenter, step.AtMs)) ?? new(step.AtMs, [], [], 0)).Plus(step);
            }

            // A mark in the future would hide the silo's steps after its clock is corrected.
            var stepMs = Math.Max(had.StepMs, Math.Min(history.Mark.StepMs, now + AheadMs - 1));
            sources[process] = new(author, new(process, Math.Max(had.Version, history.Mark.Version), stepMs), now);
        }
    }

    /// <summary>Takes the number of all shards. No event counts more than there ever were.</summary>
    public void LearnShardCount(int shards)
    {
        lock (access)
        {
            if (shards > mostShards.GetValueOrDefault())
            {
                (mostShards, story) = (shards, null);
            }
        }
    }

    /// <summary>All silos were asked. Drops what is older than an hour, and ends the silences that killed silos have left open.</summary>
    /// <param name="askedAtMs">When they were asked.</param>
    /// <param name="isAwaited">True for those that this silo has not heard since.</param>
    public void EndRound(long askedAtMs, Func<HistoryParty, bool> isAwaited)
    {
        lock (access)
        {
            // A silo ends a step at its next tick.
            completeUntilMs = FigureStep.StartOf(askedAtMs - 1000);
            var now = NowMs;
            foreach (var old in steps.Keys.Where(key => key.AtMs <= now - KeptMs).ToArray())
            {
                steps.Remove(old);
            }

            foreach (var old in sources.Where(source => source.Value.HeardMs <= now - KeptMs).ToArray())
            {
                sources.Remove(old.Key);
            }

            foreach (var open in shelf.All.Where(one => one.Note.ToMs is null
                && sources.GetValueOrDefault(one.Process).HeardMs < now - GoneMs && !isAwaited(one.Note.Party)).ToArray())
            {
                shelf.Put(open with { Note = open.Note with { ToMs = now } });
                story = null;
            }
        }
    }

    /// <summary>The steps that all silos could have told, by datacenter and start.</summary>
    public (long UntilMs, IReadOnlyDictionary<(string Datacenter, long AtMs), FigureStep> Steps) ReadFigures()
    {
        lock (access)
        {
            return (completeUntilMs, steps.Where(step => step.Key.AtMs < completeUntilMs).ToDictionary());
        }
    }

    // This clock was set back. Later steps are collected again, and must not count twice.
    private void RewindTo(long now)
    {
        foreach (var future in steps.Keys.Where(key => key.AtMs > now).ToArray())
        {
            steps.Remove(future);
        }

        foreach (var (process, source) in sources.ToArray())
        {
            var mark = source.Mark with { StepMs = Math.Min(source.Mark.StepMs, now) };
            sources[process] = new(source.Silo, mark, Math.Min(source.HeardMs, now));
        }
    }

    private readonly record struct Source(HistoryParty Silo, HistoryMark Mark, long HeardMs);
}
