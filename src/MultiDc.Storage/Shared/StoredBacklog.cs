using Microsoft.Extensions.Logging;

namespace MultiDc.Storage;

/// <summary>What the backlogs of both durable stores have in common. A store changes the bounds before it deletes entries.</summary>
internal abstract class StoredBacklog(ReplicaName replica, ILogger logger) : IReplicaBacklog
{
    /// <summary>How many entries a page has at most.</summary>
    private const ulong MaxPageEntries = 8192;

    public EntryId Start => Bounds.Start;

    public long SizeBytes => Bounds.SizeBytes;

    protected abstract BacklogBounds Bounds { get; }

    public async ValueTask CompactToAsync(SnapshotMetadata to, LogIndex keepAfter, CancellationToken cancellationToken = default)
    {
        RequireLatest();
        EntryId? start = null;
        if (keepAfter <= Start.Index)
        {
            start = Start;
        }
        else if (keepAfter.Value < Math.Max(to.LastIncluded.Index.Value, Bounds.Last))
        {
            try
            {
                start = (await ReadEntriesAsync(keepAfter.Value, keepAfter.Value, 0, cancellationToken).ConfigureAwait(false))[0].Id;
            }
            catch (StoreCorruptedException exception)
            {
                // The replica itself needs none of these entries, so their damage must not stop it.
                await ConfirmLatestAsync(cancellationToken).ConfigureAwait(false);
                StoreLog.BacklogDamaged(logger, replica.Value, exception);
            }
        }

        await CompactAsync(to, start, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<BacklogPage?> ReadAsync(LogIndex after, long maxBytes, CancellationToken cancellationToken = default)
    {
        RequireLatest();
        while (Bounds is var bounds && bounds.HasEntryAfter(after))
        {
            // The entry before the page is read for its term, unless the bounds have that.
            var first = after == bounds.Start.Index ? after.Value + 1 : after.Value;
            var last = Math.Min(bounds.Last, after.Value + MaxPageEntries);
            try
            {
                var entries = await ReadEntriesAsync(first, last, maxBytes, cancellationToken).ConfigureAwait(false);
                RequireLatest();
                var (previous, skipped) = first == after.Value ? (entries[0].Id, 1) : (bounds.Start, 0);
                var bytes = 0L;
                return new(previous, [.. entries.Skip(skipped).TakeWhile((entry, i) => (bytes += entry.SizeBytes) <= maxBytes || i == 0)]);
            }
            catch (StoreCorruptedException)
            {
                // It is no damage if a trim or a later opening has overtaken the read.
                await ConfirmLatestAsync(cancellationToken).ConfigureAwait(false);
                if (Start == bounds.Start)
                {
                    throw;
                }
            }
        }

        return null;
    }

    /// <summary>Moves the start of the recovery, and keeps the entries after <paramref name="keepAfter"/>. Null keeps none.</summary>
    public abstract Task CompactAsync(SnapshotMetadata to, EntryId? keepAfter, CancellationToken cancellationToken);

    /// <summary>Throws if this process knows that the opening has ended.</summary>
    protected abstract void RequireLatest();

    /// <summary>Throws if a later opening exists in any process.</summary>
    protected abstract Task ConfirmLatestAsync(CancellationToken cancellationToken);

    /// <summary>Reads the stored entries of a range, in order. It may stop when those after the first exceed the bytes.</summary>
    protected abstract Task<List<byte[]>> ReadStoredAsync(ulong first, ulong last, long maxBytes, CancellationToken cancellationToken);

    protected abstract string KeyOf(ulong index);

    private async Task<List<LogEntry>> ReadEntriesAsync(ulong first, ulong last, long maxBytes, CancellationToken cancellationToken)
    {
        var stored = await ReadStoredAsync(first, last, Math.Max(0, maxBytes), cancellationToken).ConfigureAwait(false);
        var entries = new List<LogEntry>(stored.Count);
        try
        {
            foreach (var bytes in stored)
            {
                var entry = EntryCodec.Decode(bytes);
                entries.Add(entry.Index.Value == first + (ulong)entries.Count ? entry : throw Corrupted("the backlog has a hole here"));
            }
        }
        catch (CodecException exception)
        {
            throw Corrupted(exception.Message, exception);
        }

        return entries.Count >= (first == last ? 1 : 2) ? entries : throw Corrupted("the backlog has a hole here");

        StoreCorruptedException Corrupted(string problem, Exception? inner = null) =>
            new(replica, KeyOf(first + (ulong)entries.Count), problem, inner);
    }
}
