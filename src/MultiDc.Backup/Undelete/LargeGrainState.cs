using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace MultiDc.Backup.Undelete;

/// <summary>Relates the key of a large grain state to the keys of its parts. LargeState in the Orleans providers writes them.</summary>
internal static partial class LargeGrainState
{
    private const int MaxHeadBytes = 256;

    /// <summary>The keys of the parts that a state names. Empty if the entry is not a large state.</summary>
    public static ReadOnlyMemory<byte>[] PartsOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!value.StartsWith("2:"u8) || value.Length > MaxHeadBytes)
        {
            return [];
        }

        var state = Encoding.UTF8.GetString(key);
        var head = Head().Match(Encoding.UTF8.GetString(value));
        if (!head.Success || state.Split('/') is not [_, "state", .., [.., '}'], _] || !Guid.TryParse(head.Groups["id"].Value, out var id))
        {
            return [];
        }

        var count = ((int.Parse(head.Groups["bytes"].Value, CultureInfo.InvariantCulture) - 1) / KeyLimits.MaxValueBytes) + 1;
        return [.. Enumerable.Range(0, count).Select(number => Encoding.UTF8.GetBytes($"{state}/{id:N}/{number:D2}"))];
    }

    /// <summary>The key of the state that a part belongs to, or null if the key is not that of a part.</summary>
    public static byte[]? StateOf(ReadOnlySpan<byte> key) =>
        Part().Match(Encoding.UTF8.GetString(key)) is { Success: true } part ? Encoding.UTF8.GetBytes(part.Groups["state"].Value) : null;

    [GeneratedRegex("""^2:\{"id":"(?<id>[^"]+)","bytes":(?<bytes>[1-9][0-9]{0,7}),""")]
    private static partial Regex Head();

    [GeneratedRegex(@"^(?<state>[^/]+/state/\{[^{}]*\}/[^/]*)/[0-9a-f]{32}/[0-9]{2}\z")]
    private static partial Regex Part();
}
