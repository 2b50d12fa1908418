using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>Writes what Orleans has written again, with the unknown members inserted and all references renumbered.</summary>
internal sealed class WireWriter
{
    private readonly SerializerSession session;
    private readonly List<WireField> fields;
    private readonly Dictionary<WireField, BinaryMember[]> unknown = [];
    private readonly Dictionary<(StoredSource? Source, WireField Field), uint> numbers = [];
    private readonly Dictionary<string, uint> types = [];
    private uint lastNumber;

    private WireWriter(SerializerSession session, ReadOnlyMemory<byte> content)
    {
        this.session = session;
        fields = WireReader.Read(content, session);
    }

    /// <param name="session">The session that has written the content.</param>
    /// <param name="content">The state without its unknown members.</param>
    /// <param name="write">Has those members.</param>
    /// <param name="output">Receives the result.</param>
    public static void Insert(SerializerSession session, ReadOnlyMemory<byte> content, StateWrite write, DepthLimitedBuffer output)
    {
        var wire = new WireWriter(session, content);
        write.BeginAttempt();
        foreach (var owner in write.Owners)
        {
            if (UnknownFields.FieldOf(owner, session, wire.fields) is { WireType: WireType.TagDelimited } field)
            {
                wire.unknown[field] = [.. write.TakeUnknown(owner).Cast<BinaryMember>()];
            }
        }

        write.EndAttempt();
        var writer = Writer.Create(output, session);
        wire.Write(ref writer, source: null, wire.fields[0], previousId: 0);
        writer.Commit();
    }

    private static void WriteControl(ref Writer<DepthLimitedBuffer> writer, ExtendedWireType type) =>
        writer.WriteByte((byte)((uint)WireType.Extended | (uint)type));

    // An object is defined where it now occurs first. The source is null for a field that Orleans has just written.
    private void Write(ref Writer<DepthLimitedBuffer> writer, StoredSource? source, WireField field, uint previousId)
    {
        var definition = field.Target ?? field;
        if (source?.Objects.GetValueOrDefault(BinaryMember.KeyOf(definition)) is { } live
            && UnknownFields.FieldOf(live, session, fields) is { } known)
        {
            source = null;
            definition = known;
        }

        lastNumber++;
        if (!numbers.TryAdd((source, definition), lastNumber))
        {
            WriteHeader(ref writer, field, WireType.Reference, previousId);
            writer.WriteVarUInt32(numbers[(source, definition)]);
            return;
        }

        WriteHeader(ref writer, field, definition.WireType, previousId);
        if (definition.WireType == WireType.TagDelimited)
        {
            WriteChildren(ref writer, source, definition);
        }
        else
        {
            writer.Write(definition.Payload.Span);
        }
    }

    private void WriteChildren(ref Writer<DepthLimitedBuffer> writer, StoredSource? source, WireField parent)
    {
        var inserted = unknown.GetValueOrDefault(parent, []);
        if (Array.Find(inserted, one => one.Field.Level > parent.LastLevel) is { } misplaced)
        {
            throw UnknownMemberException.Of(misplaced, "its class has other base classes");
        }

        var children = parent.Children.Select(one => (Source: source, Field: one))
            .Concat(inserted.Select(static one => (Source: (StoredSource?)one.Source, one.Field)))
            .ToLookup(static one => one.Field.Level);
        for (var level = 0; level <= parent.LastLevel; level++)
        {
            var id = 0u;
            foreach (var child in children[level].OrderBy(static one => one.Field.Id))
            {
                Write(ref writer, child.Source, child.Field, id);
                id = child.Field.Id;
            }

            WriteControl(ref writer, level < parent.LastLevel ? ExtendedWireType.EndBaseFields : ExtendedWireType.EndTagDelimited);
        }
    }

    private void WriteHeader(ref Writer<DepthLimitedBuffer> writer, WireField field, WireType wireType, uint previousId)
    {
        var typeName = field.Schema == SchemaType.Encoded ? Convert.ToBase64String(field.Type.Span) : null;
        var isRepeated = typeName is not null && !types.TryAdd(typeName, (uint)types.Count + 1);
        var delta = field.Id - previousId;
        var schema = isRepeated ? SchemaType.Referenced : field.Schema;
        writer.WriteByte((byte)((uint)wireType | (uint)schema | Math.Min(delta, Tag.FieldIdCompleteMask)));
        if (delta > Tag.MaxEmbeddedFieldIdDelta)
        {
            writer.WriteVarUInt32(delta);
        }

        if (isRepeated)
        {
            writer.WriteVarUInt32(types[typeName!]);
        }
        else
        {
            writer.Write(field.Type.Span);
        }
    }
}
