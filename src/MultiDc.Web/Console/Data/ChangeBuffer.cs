using MultiDc.Client;

namespace MultiDc.Web.Console.Data;

/// <summary>The changes for a stream's next message. Those that do not fit are only counted. Safe for concurrent use.</summary>
internal sealed class ChangeBuffer
{
    public const int MaxChanges = 50;

    private readonly Lock gate = new();
    private List<ShownChange> changes = [];
    private long skipped;

    public void Add(WatchBatch batch, DateTimeOffset now)
    {
        lock (gate)
        {
            var room = Math.Min(MaxChanges - changes.Count, batch.Events.Count);
            skipped += batch.Events.Count - room;
            changes.AddRange(batch.Events.Take(room).Select(change => new ShownChange(
                ShownBytes.Of(change.Key.Span), change.Entry is { } entry ? ShownEntry.Of(entry, ShownEntry.PreviewBytes) : null,
                $"{batch.Revision.Value}", now.ToUnixTimeMilliseconds())));
        }
    }

    public ChangeMessage Take()
    {
        lock (gate)
        {
            var message = new ChangeMessage(changes, skipped, null);
            (changes, skipped) = ([], 0);
            return message;
        }
    }
}
