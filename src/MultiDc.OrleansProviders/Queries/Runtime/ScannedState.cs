using System.Text;
using MultiDc.OrleansProviders.GrainStorage;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>A large state that a scan has met. It collects its parts from the entries that follow. Pure.</summary>
internal sealed class ScannedState(string key, LargeState large)
{
    private readonly Dictionary<string, Range> missing = large.Parts(key).ToDictionary();
    private readonly byte[] content = new byte[large.Bytes];

    /// <summary>Ignores the entries that are not parts of this state.</summary>
    public void Add(KeyValueEntry entry)
    {
        if (missing.Remove(Encoding.UTF8.GetString(entry.Key.Span), out var range) && entry.Value.Length == content.AsSpan(range).Length)
        {
            entry.Value.CopyTo(content.AsMemory(range));
        }
    }

    /// <summary>Null if a part is missing or was changed.</summary>
    public byte[]? FindContent() => missing.Count == 0 && large.Matches(content) ? content : null;
}
