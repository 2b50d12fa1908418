using System.Text;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Storage;

/// <summary>
/// The value of a record, an outbox entry or a parked event: the format's version, a line of JSON, and one or more events. An event has
/// four fields, each preceded by its length: payload, request context, trace id and subscription.
/// </summary>
internal static class EventValue
{
    private const byte EndOfHeader = (byte)'\n';

    public static ReadOnlyMemory<byte> Of<THeader>(THeader header, IReadOnlyList<StreamEvent> events)
    {
        var line = StoredValue.OfJson(header);
        using var buffer = new MemoryStream(line.Length + 1 + (int)StreamEvent.SizeOf(events));
        using var writer = new BinaryWriter(buffer);
        writer.Write(line);
        writer.Write(EndOfHeader);
        foreach (var one in events)
        {
            WriteField(writer, one.Payload);
            WriteField(writer, one.Context);
            WriteField(writer, Encoding.ASCII.GetBytes(one.Trace ?? ""));
            WriteField(writer, one.OnlyFor?.ToByteArray());
        }

        return buffer.GetBuffer().AsMemory(0, (int)buffer.Length);
    }

    public static THeader HeaderOf<THeader>(KeyValueEntry entry) =>
        StoredValue.JsonOf<THeader>(entry, StoredValue.ContentOf(entry).Span[..HeaderLengthOf(entry)]);

    public static StreamEvent[] EventsOf(KeyValueEntry entry)
    {
        using var reader = new BinaryReader(new MemoryStream(StoredValue.ContentOf(entry)[(HeaderLengthOf(entry) + 1)..].ToArray()));
        var events = new List<StreamEvent>();
        try
        {
            do
            {
                var payload = ReadField(reader);
                var context = ReadField(reader);
                var trace = ReadField(reader) is [_, ..] id ? Encoding.ASCII.GetString(id) : null;
                Guid? onlyFor = ReadField(reader) is [_, ..] subscription ? new Guid(subscription) : null;
                events.Add(new(payload, context, trace, onlyFor));
            }
            while (reader.BaseStream.Position < reader.BaseStream.Length);
        }
        catch (Exception exception) when (exception is EndOfStreamException or FormatException or ArgumentException)
        {
            throw StoredValue.Unreadable(entry, $"its event {events.Count} is damaged");
        }

        return [.. events];
    }

    public static EventRecord RecordOf(KeyValueEntry entry)
    {
        var record = new EventRecord(StreamKeys.ParseRecord(entry), HeaderOf<RecordStart>(entry), EventsOf(entry));
        return record.Events.Count == record.Key.Last.Index + 1
            ? record
            : throw StoredValue.Unreadable(entry, "its number of events does not match its key");
    }

    private static int HeaderLengthOf(KeyValueEntry entry) => StoredValue.ContentOf(entry).Span.IndexOf(EndOfHeader) is >= 0 and var length
        ? length
        : throw StoredValue.Unreadable(entry, "it has no events");

    private static void WriteField(BinaryWriter writer, ReadOnlySpan<byte> field)
    {
        writer.Write7BitEncodedInt(field.Length);
        writer.Write(field);
    }

    private static byte[] ReadField(BinaryReader reader)
    {
        var length = reader.Read7BitEncodedInt();
        var remaining = reader.BaseStream.Length - reader.BaseStream.Position;
        return length <= remaining ? reader.ReadBytes(length) : throw new EndOfStreamException();
    }
}
