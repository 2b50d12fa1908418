using MultiDc.Grains;

namespace MultiDc.Client.Snapshots;

/// <summary>The keys that the pages of one shard have counted, and how later changes correct that number. Pure.</summary>
internal sealed class ShardCount
{
    private readonly Queue<(byte[]? LastKey, Revision Revision)> pages = [];

    public long Keys { get; private set; }

    public void Add(ScanReply page)
    {
        Keys += page.KeysLeftOut + page.Entries.Count;
        pages.Enqueue((page is { HasMore: true, Entries: [.., var last] } ? last.Key.ToArray() : null, page.Revision));
    }

    /// <summary>Counts a key that was created or deleted after its page was read. Changes come in key order, after all pages.</summary>
    public void Apply(ShardChange change)
    {
        while (pages.Peek().LastKey is { } last && change.Event.Key.Span.SequenceCompareTo(last) > 0)
        {
            pages.Dequeue();
        }

        if (change.Revision.Value > pages.Peek().Revision.Value)
        {
            Keys += (change.Event.Entry is null ? 0 : 1) - (change.Event.PreviousRevision is null ? 0 : 1);
        }
    }
}
