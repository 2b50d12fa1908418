using System.Globalization;
using System.Text;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>A named value of an enum.</summary>
internal readonly record struct EnumEntry(string Type, string Name, long Number);

/// <summary>
/// The names of the numbers that a state stores for its enums, as in <c>Shop.Status, Shop:Open=0,Paid=1;Shop.Size, Shop:Small=0</c>.
/// Every format stores the numbers, which change when a version inserts or reorders values.
/// </summary>
internal sealed class EnumTable(EnumEntry[] entries)
{
    /// <summary>The last member of ordinary JSON for a class. Any other state has the table in a comment.</summary>
    public const string Member = "$enums";

    public static EnumTable Empty { get; } = new([]);

    public EnumEntry[] Entries => entries;

    public bool IsEmpty => entries.Length == 0;

    public string Text => field ??= string.Join(
        ';',
        entries.GroupBy(static one => one.Type).Select(static type =>
            $"{type.Key}:{string.Join(',', type.Select(static one => FormattableString.Invariant($"{one.Name}={one.Number}")))}"));

    private static ReadOnlySpan<byte> MemberStart => ",\"$enums\":\""u8;

    private static ReadOnlySpan<byte> MemberEnd => "\"}"u8;

    private static ReadOnlySpan<byte> CommentStart => "\n/*enums1 "u8;

    private static ReadOnlySpan<byte> CommentEnd => "*/"u8;

    public static EnumTable Parse(string text) => new(
    [
        .. from type in text.Split(';')
           let colon = type.LastIndexOf(':')
           from value in type[(colon + 1)..].Split(',')
           let parts = value.Split('=')
           select new EnumEntry(type[..colon], parts[0], long.Parse(parts[1], CultureInfo.InvariantCulture)),
    ]);

    /// <summary>The text of a stored state's table, or null if it has none. It looks only at the ends of the content.</summary>
    public static string? Find(ReadOnlySpan<byte> content, StoredForm form)
    {
        // A shell may have appended a line break to a value that an operator has copied.
        content = content.TrimEnd("\r\n "u8);
        if (form == StoredForm.Exact)
        {
            var rest = content[1..];
            return rest.StartsWith(CommentStart) ? TextOf(rest[CommentStart.Length..rest.IndexOf(CommentEnd)]) : null;
        }

        if (content.EndsWith(CommentEnd))
        {
            var rest = content[Math.Max(0, content.LastIndexOf((byte)'\n'))..];
            return rest.StartsWith(CommentStart) ? TextOf(rest[CommentStart.Length..^CommentEnd.Length]) : null;
        }

        if (form == StoredForm.Json && content.EndsWith(MemberEnd))
        {
            var start = content[..^MemberEnd.Length].LastIndexOf((byte)'"') + 1;
            return content[..start].EndsWith(MemberStart) ? TextOf(content[start..^MemberEnd.Length]) : null;
        }

        return null;

        static string TextOf(ReadOnlySpan<byte> text) => Encoding.UTF8.GetString(text);
    }

    /// <summary>JSON without the table that follows it as a comment, if there is one.</summary>
    public static ReadOnlyMemory<byte> WithoutComment(ReadOnlyMemory<byte> content) =>
        content.Span.LastIndexOf(CommentStart) is >= 0 and var start ? content[..start] : content;

    public static long NumberOf(object value) => Type.GetTypeCode(value.GetType()) == TypeCode.UInt64
        ? unchecked((long)Convert.ToUInt64(value, CultureInfo.InvariantCulture))
        : Convert.ToInt64(value, CultureInfo.InvariantCulture);

    /// <summary>Adds the table where readers that do not know it skip it.</summary>
    public byte[] AddTo(byte[] content, StoredForm form, bool skipsMembers)
    {
        var text = Encoding.UTF8.GetBytes(Text);
        if (form == StoredForm.Exact)
        {
            return [content[0], .. CommentStart, .. text, .. CommentEnd, .. content.AsSpan(1)];
        }

        if (form == StoredForm.Json && skipsMembers && content is [.., not (byte)'{', (byte)'}'])
        {
            return [.. content.AsSpan(..^1), .. MemberStart, .. text, .. MemberEnd];
        }

        return [.. content, .. CommentStart, .. text, .. CommentEnd];
    }
}
