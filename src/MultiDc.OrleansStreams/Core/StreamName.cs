using System.Globalization;
using System.Text;
using System.Text.Unicode;
using MultiDc.OrleansProviders.GlobalGrains;

namespace MultiDc.OrleansStreams.Core;

/// <summary>Identifies a stream as <c>provider:namespace:key</c>. This is the key of its grain, and a stored format.</summary>
internal readonly record struct StreamName(string Text)
{
    public GrainId Grain => GrainId.Create(StreamGrains.Type, Text);

    public string Provider => Encoding.UTF8.GetString(PartAt(0));

    public StreamId Id => StreamId.Create(PartAt(1), PartAt(2));

    public static StreamName Of(string provider, StreamId id)
    {
        if (id.Key.IsEmpty || id.FullKey.Length > StreamLimits.StreamIdBytes)
        {
            throw new ArgumentException(
                $"A stream id needs a key, and at most {StreamLimits.StreamIdBytes} bytes including its namespace. "
                + $"This one has {id.FullKey.Length} bytes.", nameof(id));
        }

        return new($"{Escape(Encoding.UTF8.GetBytes(provider))}:{Escape(id.Namespace.Span)}:{Escape(id.Key.Span)}");
    }

    /// <summary>Converts an id to text without a colon. Orleans' ids are bytes, which need not be UTF-8.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        var isText = Utf8.IsValid(bytes);
        var escaped = new StringBuilder(bytes.Length);
        foreach (var c in (isText ? Encoding.UTF8 : Encoding.Latin1).GetString(bytes))
        {
            if (c is '%' or ':' or < ' ' || (!isText && !char.IsAscii(c)))
            {
                escaped.Append(CultureInfo.InvariantCulture, $"%{(int)c:X2}");
            }
            else
            {
                escaped.Append(c);
            }
        }

        return escaped.ToString();
    }

    public static byte[] Unescape(string text)
    {
        if (!text.Contains('%'))
        {
            return Encoding.UTF8.GetBytes(text);
        }

        var parts = text.Split('%');
        List<byte> bytes = [.. Encoding.UTF8.GetBytes(parts[0])];
        foreach (var part in parts.Skip(1))
        {
            if (part.Length < 2)
            {
                throw new FormatException($"In '{text}', a percent sign must be followed by two hexadecimal digits.");
            }

            bytes.AddRange(Convert.FromHexString(part.AsSpan(0, 2)));
            bytes.AddRange(Encoding.UTF8.GetBytes(part[2..]));
        }

        return [.. bytes];
    }

    public override string ToString() => Text;

    private byte[] PartAt(int index) => Text.Split(':') is [_, _, not ""] parts
        ? Unescape(parts[index])
        : throw new FormatException($"'{Text}' is not a stream name. Use the form provider:namespace:key.");
}
