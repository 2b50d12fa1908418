using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>Notes in the journal when a console sees that shards are down. One thread gives it the pictures.</summary>
internal sealed class DowntimeRecorder(SiloJournal journal)
{
    // One late report looks like a lost majority.
    private const long PatienceMs = 2000;

    // This process may stand still. A look says nothing about a much later time.
    private const long LookHoldsMs = 10_000;

    private volatile bool isDown;
    private long fromMs;
    private long lastMs;
    private HistoryNote? noted;

    /// <summary>True if shards were down in the last picture. Then the next one should follow soon.</summary>
    public bool IsDown => isDown;

    public void Learn(SystemPicture picture)
    {
        var (at, wasDown) = (picture.At.ToUnixTimeMilliseconds(), isDown);

        // To a silo that starts, all shards seem down.
        isDown = picture.Table.Down > 0
            && picture.Shards.Any(static shard => shard.Condition is { State: ServiceState.Down, HasServed: true });
        if (!isDown)
        {
            if (noted is not null)
            {
                // The clock may have been set back since it began.
                journal.NoteDowntime(noted with { ToMs = Math.Max(noted.FromMs, Math.Min(at, lastMs + LookHoldsMs)) });
                noted = null;
            }

            return;
        }

        (fromMs, lastMs) = (wasDown && at >= lastMs && at - lastMs <= LookHoldsMs ? fromMs : at, at);
        if (noted is null ? at - fromMs >= PatienceMs : picture.Table.Down > noted.Count)
        {
            var note = noted ?? new(NoteKind.ShardsDown, fromMs, null, null);
            noted = journal.NoteDowntime(note with { Count = picture.Table.Down, AllShards = picture.Shards.Count });
        }
    }
}
