namespace MultiDc.OrleansStreams.Core;

/// <summary>An event as its producer has serialized it.</summary>
/// <param name="Payload">The item.</param>
/// <param name="Context">Orleans' request context. Empty if there was none.</param>
/// <param name="Trace">The W3C id of the producer's span.</param>
/// <param name="OnlyFor">For a parked event that is retried: the only subscription that gets it.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Streams.Event")]
internal sealed record StreamEvent(
    [property: Id(0)] byte[] Payload, [property: Id(1)] byte[] Context, [property: Id(2)] string? Trace = null,
    [property: Id(3)] Guid? OnlyFor = null)
{
    public const int OverheadBytes = 32;

    /// <summary>At least as many bytes as the event takes in a stored value.</summary>
    public int Size => OverheadBytes + Payload.Length + Context.Length + (Trace?.Length ?? 0);

    public static long SizeOf(IEnumerable<StreamEvent> events) => events.Sum(static one => (long)one.Size);
}

/// <summary>What the key of a record says about it, so that retention needs to read no values.</summary>
/// <param name="Last">The position of its last event.</param>
/// <param name="EndBytes">The size of all events that the stream has had, up to and including this record.</param>
/// <param name="At">When it was written, in Unix milliseconds.</param>
internal readonly record struct RecordKey(Position Last, long EndBytes, long At);

/// <summary>How a record continues the stream. A reader detects missing records by it.</summary>
/// <param name="Previous">The position of the last event before the record.</param>
/// <param name="Events">The number of events before it.</param>
/// <param name="Bytes">Their size.</param>
internal sealed record RecordStart(Position Previous, long Events, long Bytes);

/// <summary>The events of one commit.</summary>
internal sealed record EventRecord(RecordKey Key, RecordStart Start, IReadOnlyList<StreamEvent> Events)
{
    public long Size => Key.EndBytes - Start.Bytes;

    public StoredEvent this[int index] => new(Key, Start, index, Events[index]);
}

/// <summary>An event and its place in a record. It does not keep the record's other events in memory.</summary>
internal readonly record struct StoredEvent(RecordKey Key, RecordStart Start, int Index, StreamEvent Event)
{
    public Position Position => new(Key.Last.Number, Index);
}
