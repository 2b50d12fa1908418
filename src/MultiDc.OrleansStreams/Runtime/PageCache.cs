using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// The pages that a provider's streams have recently read from the store. The subscribers of a stream share them, and none can keep one:
/// when the cache is full, the least recently used page leaves.
/// </summary>
internal sealed class PageCache(ByteBudget budget)
{
    private const int EntryOverheadBytes = 512;

    private readonly Lock gate = new();
    private readonly LinkedList<Entry> byUse = new();
    private readonly Dictionary<ReplayReader, List<LinkedListNode<Entry>>> byReader = [];

    public ByteBudget Budget => budget;

    /// <summary>Finds a page that has the next event after the cursor.</summary>
    public Page? Find(ReplayReader reader, Position cursor)
    {
        lock (gate)
        {
            var node = byReader.GetValueOrDefault(reader)?.FindLast(one => one.Value.After <= cursor && cursor < one.Value.Page.Through);
            if (node is null)
            {
                return null;
            }

            byUse.Remove(node);
            byUse.AddLast(node);
            return node.Value.Page;
        }
    }

    public void Add(ReplayReader reader, Position after, Page page)
    {
        var entry = new Entry(reader, after, page, EntryOverheadBytes + page.Records.Sum(static record => record.Size));
        lock (gate)
        {
            while (!budget.HasRoom && byUse.First is { } oldest)
            {
                byReader[oldest.Value.Reader].Remove(oldest);
                Evict(oldest);
            }

            byReader.TryAdd(reader, []);
            byReader[reader].Add(byUse.AddLast(entry));
            budget.Take(entry.Bytes);
        }
    }

    public void RemoveAll(ReplayReader reader)
    {
        lock (gate)
        {
            if (byReader.Remove(reader, out var nodes))
            {
                nodes.ForEach(Evict);
            }
        }
    }

    private void Evict(LinkedListNode<Entry> node)
    {
        byUse.Remove(node);
        budget.Release(node.Value.Bytes);
    }

    private sealed record Entry(ReplayReader Reader, Position After, Page Page, long Bytes);
}
