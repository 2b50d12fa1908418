using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Reads the backlog for followers, while the pump goes on. Each follower has one read at a time, and several pages on their way. Only the
/// pump's own turns use this class.
/// </summary>
internal sealed class BacklogReads(
    ReplicaPumpSetup setup, RaftNode node, BacklogKeeper backlog, PumpTurns turns, BackgroundWork background, CancellationToken stopping)
{
    private readonly Dictionary<ReplicaId, Reader> readers = [];

    /// <summary>Gives back the room of what was acknowledged, and begins the reads that the node wants.</summary>
    public void Begin()
    {
        foreach (var (to, reader) in readers)
        {
            CountUnanswered(to, reader);
            if (reader is { IsReading: false, UnansweredBytes: 0 })
            {
                readers.Remove(to);
            }
        }

        if (node.LogStart == node.CompactedTo.Index)
        {
            return;
        }

        foreach (var to in backlog.Needs!.Others)
        {
            var reader = readers.GetValueOrDefault(to);
            if (reader is not { IsReading: true } && node.WantsBacklog(to, out var after, out var maxBytes))
            {
                readers[to] = reader ??= new(setup.Members.DatacenterOf(to) ?? default);
                reader.IsReading = true;
                background.Add(ReadThenSendAsync(to, reader, after, maxBytes));
            }
        }
    }

    /// <summary>Call this when the background work has ended.</summary>
    public void GiveBackWindow()
    {
        foreach (var reader in readers.Values)
        {
            setup.BacklogWindow.Add(reader.Datacenter, -reader.PageBytes - reader.UnansweredBytes);
        }
    }

    private async Task ReadThenSendAsync(ReplicaId to, Reader reader, LogIndex after, long maxBytes)
    {
        var read = ReadAsync(reader, after, maxBytes);
        await ((Task)read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _ = turns.ContinueAsync(async () =>
        {
            // A failure of the store stops the pump here.
            if (await read is { } page)
            {
                setup.Metrics.BacklogBytesSent.Add(node.SendBacklog(to, page.Previous, page.Entries));
            }
            else
            {
                backlog.Lose(after);
            }

            CountUnanswered(to, reader);
            setup.BacklogWindow.Add(reader.Datacenter, -reader.PageBytes);
            (reader.IsReading, reader.PageBytes) = (false, 0);
            return true;
        });
    }

    private async Task<BacklogPage?> ReadAsync(Reader reader, LogIndex after, long maxBytes)
    {
        // Always room for a whole page, because even one entry may be that large.
        var pageBytes = setup.Options.BacklogPageBytes;
        await setup.BacklogWindow.TakeAsync(reader.Datacenter, pageBytes, stopping);
        reader.PageBytes = pageBytes;
        while (true)
        {
            try
            {
                return await setup.Storage.Backlog!.ReadAsync(after, Math.Min(maxBytes, pageBytes), stopping);
            }
            catch (StoreCorruptedException exception)
            {
                // This replica does not need these entries itself.
                setup.Metrics.BacklogsDropped.Add(1);
                PumpLog.BacklogDamaged(setup.Logger, setup.Sender.Address, exception.Message);
                return null;
            }
            catch (StoreUnavailableException exception)
            {
                // One slow read is no reason for an election. If the store stays away, the pump stops by itself.
                PumpLog.BacklogUnavailable(setup.Logger, setup.Sender.Address, exception.Message);
                await Task.Delay(TimeSpan.FromSeconds(1), setup.Time, stopping);
            }
        }
    }

    private void CountUnanswered(ReplicaId to, Reader reader)
    {
        var bytes = node.UnansweredBacklogBytes(to);
        setup.BacklogWindow.Add(reader.Datacenter, bytes - reader.UnansweredBytes);
        reader.UnansweredBytes = bytes;
    }

    /// <summary>What one follower has taken of the window.</summary>
    private sealed class Reader(DatacenterId datacenter)
    {
        public DatacenterId Datacenter => datacenter;

        public bool IsReading { get; set; }

        public long PageBytes { get; set; }

        public long UnansweredBytes { get; set; }
    }
}
