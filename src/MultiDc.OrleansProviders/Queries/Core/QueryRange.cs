using System.Text;
using MultiDc.Client;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>The values that a query asks for, and the entries that can have them.</summary>
/// <param name="Entries">Null if no value can match. It may have more entries than match, because long strings are cut.</param>
/// <param name="Matches">Checks a whole value.</param>
/// <param name="IsDescending">True if the greatest entries come first.</param>
internal sealed record QueryRange(KeyInterval? Entries, Func<IndexValue, bool> Matches, bool IsDescending)
{
    public static QueryRange Empty { get; } = new(null, static _ => false, IsDescending: false);

    public static QueryRange Equal(IndexKeys keys, IndexValue value) =>
        new(KeyInterval.OfPrefix($"{keys.AllEntries}{value.Text}/"), other => other.CompareTo(value) == 0, IsDescending: false);

    /// <summary>A null bound leaves that end open.</summary>
    public static QueryRange Between(IndexKeys keys, IndexValue? from, IndexValue? before, bool isDescending)
    {
        if (from is not null && before is not null && from.CompareTo(before) >= 0)
        {
            return Empty;
        }

        // In a key, the slash after a value sorts before every digit, and "h" after every digit and hash.
        var end = before switch
        {
            null => "h",
            { IsLong: true } => $"{before.OrderedText}h",
            _ => $"{before.OrderedText}/",
        };
        return new(
            KeyInterval.Between(keys.AllEntries + from?.OrderedText, keys.AllEntries + end),
            value => (from is null || value.CompareTo(from) >= 0) && (before is null || value.CompareTo(before) < 0),
            isDescending);
    }

    /// <summary>Orders entries as the query returns them.</summary>
    public int Compare(byte[] one, byte[] other) =>
        IsDescending ? other.AsSpan().SequenceCompareTo(one) : one.AsSpan().SequenceCompareTo(other);

    /// <summary>The part of the range that follows an entry, which may be outside it.</summary>
    public QueryRange After(byte[] entry)
    {
        if (Entries is not { Before: { } before } keys)
        {
            return this;
        }

        var from = keys.From;
        byte[] next = [.. entry, 0];
        if (IsDescending && before.Span.SequenceCompareTo(entry) > 0)
        {
            before = entry;
        }
        else if (!IsDescending && from.Span.SequenceCompareTo(next) < 0)
        {
            from = next;
        }

        return this with { Entries = from.Span.SequenceCompareTo(before.Span) < 0 ? KeyInterval.Between(from, before) : null };
    }

    public bool Has(string entry) => Entries?.Contains(Encoding.UTF8.GetBytes(entry)) == true;
}
