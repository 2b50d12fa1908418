using System.Text;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>The reminders of one range in memory. A row is replaced and never modified, because Orleans keeps it.</summary>
internal sealed class LoadedRange(ReminderRange range, ApplicationKeys keys)
{
    private readonly Dictionary<string, ReminderEntry> rows = [];

    public ReminderRange Range => range;

    public KeyInterval[] Intervals { get; } = range.IntervalsIn(keys);

    public int Count => rows.Count;

    /// <exception cref="OrleansException">The value cannot be read.</exception>
    public void Put(KeyValueEntry entry) => rows[NameOf(entry.Key)] = StoredReminder.Read(entry);

    /// <summary>Applies the changes that are within the range.</summary>
    /// <exception cref="OrleansException">A value cannot be read.</exception>
    public void Apply(IEnumerable<WatchEvent> changes)
    {
        foreach (var change in changes.Where(change => Contains(change.Key.Span)))
        {
            if (change.Entry is { } entry)
            {
                Put(entry);
            }
            else
            {
                rows.Remove(NameOf(change.Key));
            }
        }
    }

    public ReminderTableData ToTable() => new(rows.Values);

    private static string NameOf(ReadOnlyMemory<byte> key) => Encoding.Latin1.GetString(key.Span);

    private bool Contains(ReadOnlySpan<byte> key)
    {
        foreach (var interval in Intervals)
        {
            if (interval.Contains(key))
            {
                return true;
            }
        }

        return false;
    }
}
