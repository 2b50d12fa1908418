using System.Collections.Immutable;

namespace MultiDc;

/// <summary>Adds up the fields of one request, and remembers the first of the <see cref="RequestLimits"/> that it exceeds.</summary>
internal struct RequestSize
{
    private const int BytesOfItem = 8;

    private long bytes;

    public string? Problem { get; private set; }

    public void Add(long count)
    {
        bytes += count;
        if (bytes > RequestLimits.MaxRequestBytes)
        {
            Problem ??= $"the request has more than {RequestLimits.MaxRequestBytes} bytes";
        }
    }

    public void AddField(string name, ReadOnlyMemory<byte> field) => AddField(name, field.Length, "bytes");

    public void AddText(string name, string? text) => AddField(name, text?.Length ?? 0, "characters");

    public void AddFields(string listName, string name, ImmutableArray<ReadOnlyMemory<byte>> fields)
    {
        foreach (var field in AddList(listName, fields.AsSpan()))
        {
            AddField(name, field);
        }
    }

    /// <summary>Returns the items that are still to be measured. After a problem there are none, which bounds the work.</summary>
    public ReadOnlySpan<T> AddList<T>(string name, ReadOnlySpan<T> items)
    {
        if (items.Length > RequestLimits.MaxListItems)
        {
            Problem ??= $"there are {items.Length} {name}; no list in a request may have more than {RequestLimits.MaxListItems} items";
        }

        Add((long)items.Length * BytesOfItem);
        return Problem is null ? items : [];
    }

    private void AddField(string name, int length, string unit)
    {
        if (length > RequestLimits.MaxFieldBytes)
        {
            Problem ??= $"the {name} has {length} {unit}; only a value may have more than {RequestLimits.MaxFieldBytes}";
        }

        Add(length);
    }
}
