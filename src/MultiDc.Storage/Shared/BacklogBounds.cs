using System.Buffers.Binary;

namespace MultiDc.Storage;

/// <summary>
/// Which entries a backlog has, and their size. It knows the sizes of a few segments, so a trim needs no scan, and its estimate stays good
/// when the sizes of entries change. Immutable.
/// </summary>
internal sealed class BacklogBounds
{
    private const int MaxSegments = 32;
    private const int HeaderBytes = 20;
    private const int SegmentBytes = 16;

    private readonly List<(ulong Last, long Bytes)> segments;

    private BacklogBounds(EntryId start, List<(ulong Last, long Bytes)> segments) =>
        (Start, this.segments, SizeBytes) = (start, segments, segments.Sum(static segment => segment.Bytes));

    /// <summary>The entry before the first one.</summary>
    public EntryId Start { get; }

    /// <summary>The index of the last entry, which is the start of the recovery.</summary>
    public ulong Last => IsEmpty ? Start.Index.Value : segments[^1].Last;

    public long SizeBytes { get; }

    public bool IsEmpty => segments.Count == 0;

    public static BacklogBounds Empty(EntryId start) => new(start, []);

    public bool HasEntryAfter(LogIndex index) => index >= Start.Index && index.Value < Last;

    /// <summary>Adds the entries up to <paramref name="last"/>.</summary>
    public BacklogBounds Extend(ulong last, long bytes)
    {
        List<(ulong Last, long Bytes)> next = [.. segments, (last, bytes)];
        if (next.Count > MaxSegments)
        {
            var at = Enumerable.Range(1, next.Count - 1).MinBy(i => next[i - 1].Bytes + next[i].Bytes);
            next[at] = (next[at].Last, next[at - 1].Bytes + next[at].Bytes);
            next.RemoveAt(at - 1);
        }

        return new(Start, next);
    }

    /// <summary>Keeps only the entries after <paramref name="start"/>. Changes nothing unless the backlog has that entry.</summary>
    public BacklogBounds Trim(EntryId start)
    {
        var (index, before) = (start.Index.Value, Start.Index.Value);
        if (index <= before || index > Last)
        {
            return this;
        }

        List<(ulong Last, long Bytes)> next = [];
        foreach (var (last, bytes) in segments)
        {
            if (last > index)
            {
                next.Add((last, before >= index ? bytes : (long)Math.Ceiling(bytes * ((double)(last - index) / (last - before)))));
            }

            before = last;
        }

        return new(start, next);
    }

    /// <summary>The fields of the stored record. <see cref="StoreRecords.EncodeRecord"/> adds its version and checksum.</summary>
    public byte[] Encode(uint generation)
    {
        var body = new byte[HeaderBytes + (segments.Count * SegmentBytes)];
        BinaryPrimitives.WriteUInt32LittleEndian(body, generation);
        BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(4), Start.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(12), Start.Index.Value);
        for (var i = 0; i < segments.Count; i++)
        {
            var segment = body.AsSpan(HeaderBytes + (i * SegmentBytes));
            BinaryPrimitives.WriteUInt64LittleEndian(segment, segments[i].Last);
            BinaryPrimitives.WriteInt64LittleEndian(segment[8..], segments[i].Bytes);
        }

        return body;
    }

    /// <exception cref="CodecException">The record is damaged.</exception>
    public static BacklogRecord Decode(byte[] record)
    {
        ReadOnlySpan<byte> body = StoreRecords.DecodeRecord(record);
        if (body.Length is < HeaderBytes or > HeaderBytes + (MaxSegments * SegmentBytes) || (body.Length - HeaderBytes) % SegmentBytes != 0)
        {
            throw new CodecException($"a backlog's record cannot have {record.Length} bytes");
        }

        var before = BinaryPrimitives.ReadUInt64LittleEndian(body[12..]);
        var start = new EntryId(new(BinaryPrimitives.ReadUInt64LittleEndian(body[4..])), new(before));
        List<(ulong Last, long Bytes)> segments = [];
        for (var rest = body[HeaderBytes..]; !rest.IsEmpty; rest = rest[SegmentBytes..])
        {
            var (last, bytes) = (BinaryPrimitives.ReadUInt64LittleEndian(rest), BinaryPrimitives.ReadInt64LittleEndian(rest[8..]));
            if (last <= before || bytes is < 0 or > long.MaxValue / MaxSegments)
            {
                throw new CodecException($"a backlog cannot have {bytes} bytes after {before} and up to {last}");
            }

            segments.Add((last, bytes));
            before = last;
        }

        return new(new(start, segments), BinaryPrimitives.ReadUInt32LittleEndian(body));
    }
}

/// <summary>The stored bounds of a backlog, and the generation that its replica had then.</summary>
internal sealed record BacklogRecord(BacklogBounds Bounds, uint Generation)
{
    /// <summary>False if a release that knows no backlog has compacted, installed or erased since. Each changes one of these two.</summary>
    public bool IsCurrent(ulong logStart, uint generation) => Bounds.Last == logStart && Generation == generation;
}
