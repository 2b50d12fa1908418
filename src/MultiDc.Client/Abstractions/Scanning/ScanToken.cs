using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using System.Text;

namespace MultiDc;

/// <summary>
/// The position of a scan: all entries up to a key have been returned. Scans return keys in order over all shards, so the token needs only
/// the last key, however many shards there are. Its text can be sent to other processes and datacenters, in a URL or a header. It is
/// neither secret nor a proof. Immutable.
/// </summary>
[System.Text.Json.Serialization.JsonConverter(typeof(Json.ScanTokenJsonConverter))]
public sealed class ScanToken : IEquatable<ScanToken>
{
    /// <summary>The greatest length of a token's text. Only the longest names and keys reach it.</summary>
    public const int MaxTextLength = 1536;

    private const string Marker = "c1.";
    private const int ChecksumBytes = sizeof(uint);

    private ScanToken(string group, int prefixBytes, ReadOnlyMemory<byte> last) => (Group, Prefix, Last) = (group, last[..prefixBytes], last);

    /// <summary>
    /// The name of the keyspace's shards, <see cref="Ring.KeyspaceDescriptor.Group"/>. If the keyspace is dropped and created again, the
    /// new one has another.
    /// </summary>
    public string Group { get; }

    /// <summary>The prefix of the keys. Empty: all keys.</summary>
    public ReadOnlyMemory<byte> Prefix { get; }

    /// <summary>The last key that was returned. The scan continues with the next greater one, even if this key no longer exists.</summary>
    public ReadOnlyMemory<byte> Last { get; }

    /// <summary>Creates the token of a scan that has reached a key.</summary>
    /// <exception cref="ArgumentException">
    /// The group is not a name of shards, or the key is not valid or does not have the prefix.
    /// </exception>
    public static ScanToken Of(string group, ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> last) =>
        Names.IsGroup(group) && KeyLimits.DescribeKeyProblem(last.Span) is null && last.Span.StartsWith(prefix.Span)
            ? new(group, prefix.Length, last.ToArray())
            : throw new ArgumentException($"no scan of '{group}' is there", nameof(last));

    /// <summary>Reads a token's text.</summary>
    /// <exception cref="FormatException">The text is not a token, was changed, or comes from a later version.</exception>
    public static ScanToken Parse(string text) => TryParse(text, out var token)
        ? token
        : throw new FormatException($"this is not a valid scan token, which begins with '{Marker}' and has a checksum");

    /// <summary>Reads a token's text. Returns false if it is not a token, was changed, or comes from a later version.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out ScanToken? token)
    {
        token = null;
        if (text is null || text.Length > MaxTextLength || !text.StartsWith(Marker, StringComparison.Ordinal) || !Base64Url.IsValid(text.AsSpan(Marker.Length)))
        {
            return false;
        }

        var bytes = Base64Url.DecodeFromChars(text.AsSpan(Marker.Length));
        if (bytes.Length <= ChecksumBytes || !XxHash32.Hash(bytes.AsSpan(0, bytes.Length - ChecksumBytes)).AsSpan().SequenceEqual(bytes.AsSpan(bytes.Length - ChecksumBytes)))
        {
            return false;
        }

        // Accept only the text that ToString writes, so that each token has one text.
        token = Read(bytes[..^ChecksumBytes]);
        token = token?.ToString() == text ? token : null;
        return token is not null;
    }

    /// <summary>The token's text: letters, digits, <c>. - _</c>.</summary>
    public override string ToString()
    {
        using var buffer = new MemoryStream();
        using (var writer = new BinaryWriter(buffer, Encoding.UTF8, leaveOpen: true))
        {
            writer.Write(Group);
            writer.Write7BitEncodedInt(Prefix.Length);
            writer.Write(Last.Span);
        }

        buffer.Write(XxHash32.Hash(buffer.GetBuffer().AsSpan(0, (int)buffer.Length)));
        return Marker + Base64Url.EncodeToString(buffer.GetBuffer().AsSpan(0, (int)buffer.Length));
    }

    /// <inheritdoc/>
    public bool Equals(ScanToken? other) => other is not null && Group == other.Group && Prefix.Length == other.Prefix.Length && Last.Span.SequenceEqual(other.Last.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as ScanToken);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Group, Prefix.Length, Ring.HashRange.HashOf(Last.Span));

    private static ScanToken? Read(byte[] content)
    {
        using var reader = new BinaryReader(new MemoryStream(content), Encoding.UTF8);
        try
        {
            var group = reader.ReadString();
            var prefixBytes = reader.Read7BitEncodedInt();
            var last = content.AsMemory((int)reader.BaseStream.Position);
            return Names.IsGroup(group) && KeyLimits.DescribeKeyProblem(last.Span) is null && prefixBytes >= 0 && prefixBytes <= last.Length ? new(group, prefixBytes, last) : null;
        }
        catch (Exception exception) when (exception is EndOfStreamException or FormatException or ArgumentException or IOException)
        {
            return null;
        }
    }
}
