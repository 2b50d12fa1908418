using System.Text;
using System.Text.Unicode;

namespace MultiDc;

/// <summary>Parts of results as text for people. It is one line of a bounded length, because it ends up in logs.</summary>
internal static class ResultText
{
    private const int MaxBytes = 100;
    private const int MaxItems = 10;

    /// <summary>Text in quotes, and its size if it is cut short. Of other bytes only the size.</summary>
    public static string Of(ReadOnlyMemory<byte> bytes)
    {
        if (!Utf8.IsValid(bytes.Span))
        {
            return $"({bytes.Length} bytes)";
        }

        var text = new StringBuilder("\"");
        var rest = bytes.Span;
        while (!rest.IsEmpty && bytes.Length - rest.Length < MaxBytes)
        {
            Rune.DecodeFromUtf8(rest, out var rune, out var length);
            text.Append(Rune.IsControl(rune) ? $"\\u{rune.Value:x4}" : rune.ToString());
            rest = rest[length..];
        }

        return text.Append(rest.IsEmpty ? "\"" : $"...\" ({bytes.Length} bytes)").ToString();
    }

    /// <summary>The first items in brackets, and how many follow.</summary>
    public static string OfList<T>(IReadOnlyCollection<T> items) =>
        $"[{string.Join(", ", items.Take(MaxItems))}{(items.Count > MaxItems ? $", and {items.Count - MaxItems} more" : "")}]";

    /// <summary>A record with those members that are not null.</summary>
    public static string OfRecord(string type, params (string Name, object? Value)[] members)
    {
        var shown = members.Where(static member => member.Value is not null).Select(static member => $" {member.Name} = {member.Value}");
        return $"{type} {{{string.Join(",", shown)} }}";
    }
}
