using System.Globalization;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>What the key of a parked event says about it, so that counting and selecting need no values.</summary>
internal sealed record ParkedKey(string Tag, Guid Subscription, Position Position)
{
    public static ParkedKey Of(KeyValueEntry entry)
    {
        if (StoredValue.KeyOf(entry).Split('/') is [_, _, _, .. var tag, var id, var token]
            && Guid.TryParseExact(id, "N", out var subscription) && ParseToken(token) is { } position)
        {
            return new(string.Join('/', tag), subscription, position);
        }

        throw StoredValue.Unreadable(entry, "its key does not describe a parked event");
    }

    /// <summary>Null unless the text has the form <c>NUMBER.INDEX</c>.</summary>
    public static Position? ParseToken(string text) => text.Split('.') is [var first, var second]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && int.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            ? new(number, index)
            : null;
}
