using System.Buffers.Binary;
using System.Text;
using ARSoft.Tools.Net.Dns;

namespace MultiDc.Host.NameServer;

/// <summary>The parts of a response. Each number is the offset of its count in the header.</summary>
internal enum DnsSection
{
    Answer = 6,
    Authority = 8,
    Additional = 10,
}

/// <summary>Writes a response (RFC 1035, section 4.1). The library writes only through its own server, which has no limits.</summary>
internal ref struct DnsResponse
{
    public const int HeaderBytes = 12;
    public const int MaxUdpBytes = 4096;

    private const int OptBytes = 11;
    private const int RecordHeadBytes = 12;
    private const int MaxPointer = 0x3FFF;

    private readonly Span<byte> buffer;
    private readonly bool hasOpt;

    /// <param name="buffer">As long as the response may be.</param>
    /// <param name="echo">The query's header, and its question if that was understood.</param>
    /// <param name="hasOpt">True if the query has used EDNS.</param>
    public DnsResponse(Span<byte> buffer, ReadOnlySpan<byte> echo, bool hasOpt)
    {
        this.buffer = buffer;
        (this.hasOpt, Length) = (hasOpt, echo.Length);
        echo.CopyTo(buffer);
        buffer[3..HeaderBytes].Clear();

        // The operation and the wish for recursion stay.
        (buffer[2], buffer[5]) = ((byte)(0x80 | (echo[2] & 0x79)), (byte)(Length > HeaderBytes ? 1 : 0));
    }

    public int Length { get; private set; }

    /// <summary>A name as it is sent. Null if it is no name of a host.</summary>
    public static byte[]? EncodeName(string[] labels) => labels.Sum(static label => label.Length + 1) < 255
        && labels.All(static label => label.Length is > 0 and < 64 && label.All(one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_'))
            ? [.. labels.SelectMany(static label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length)), 0] : null;

    /// <summary>The labels of a name from <see cref="EncodeName"/>.</summary>
    public static string[] DecodeName(byte[] name)
    {
        var labels = new List<string>();
        for (var at = 0; name[at] > 0; at += 1 + name[at])
        {
            labels.Add(Encoding.ASCII.GetString(name, at + 1, name[at]));
        }

        return [.. labels];
    }

    /// <summary>Adds a record that no cache may keep. Its name is the one at an offset of this response. False if it has no room.</summary>
    public bool TryAdd(DnsSection section, int nameAt, RecordType type, scoped ReadOnlySpan<byte> data, ReadOnlySpan<byte> rest = default)
    {
        var dataBytes = data.Length + rest.Length;
        if (nameAt > MaxPointer || Length + RecordHeadBytes + dataBytes + (hasOpt ? OptBytes : 0) > buffer.Length)
        {
            return false;
        }

        Add(section, 0xC000 | nameAt, (int)type, (int)RecordClass.INet, 0, 0, dataBytes);
        data.CopyTo(buffer[Length..]);
        rest.CopyTo(buffer[(Length + data.Length)..]);
        Length += dataBytes;
        return true;
    }

    /// <summary>Ends it, and returns its length.</summary>
    public int End(ReturnCode code, bool isTruncated = false)
    {
        buffer[2] |= (byte)((code is ReturnCode.NoError or ReturnCode.NxDomain ? 0x04 : 0) | (isTruncated ? 0x02 : 0));
        buffer[3] = (byte)((int)code & 0x0F);
        if (hasOpt)
        {
            buffer[Length++] = 0;
            Add(DnsSection.Additional, (int)RecordType.Opt, MaxUdpBytes, (int)code >> 4 << 8, 0, 0);
        }

        return Length;
    }

    private void Add(DnsSection section, params ReadOnlySpan<int> words)
    {
        var count = buffer[(int)section..];
        BinaryPrimitives.WriteUInt16BigEndian(count, (ushort)(BinaryPrimitives.ReadUInt16BigEndian(count) + 1));
        foreach (var word in words)
        {
            BinaryPrimitives.WriteUInt16BigEndian(buffer[Length..], (ushort)word);
            Length += sizeof(ushort);
        }
    }
}
