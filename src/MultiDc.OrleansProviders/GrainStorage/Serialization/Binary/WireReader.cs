using System.Runtime.CompilerServices;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>Splits Orleans' binary format into its fields.</summary>
internal sealed class WireReader
{
    // A format version and a hash code precede the name of a type.
    private const int TypePrefixBytes = 5;

    private readonly ReadOnlyMemory<byte> content;
    private readonly List<WireField> fields = [];
    private readonly List<ReadOnlyMemory<byte>> types = [];

    private WireReader(ReadOnlyMemory<byte> content) => this.content = content;

    /// <summary>All fields, so that the one with the number 1, which is the state, comes first.</summary>
    public static List<WireField> Read(ReadOnlyMemory<byte> content, SerializerSession session)
    {
        var wire = new WireReader(content);
        var reader = Reader.Create(content.Span, session);
        wire.ReadField(ref reader, reader.ReadByte(), level: 0, previousId: 0);
        return wire.fields;
    }

    private WireField ReadField(ref Reader<SpanReaderInput> reader, Tag tag, int level, uint previousId)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        var field = new WireField
        {
            Level = level,
            Id = previousId + (tag.HasExtendedFieldId ? reader.ReadVarUInt32() : tag.FieldIdDelta),
            Number = (uint)fields.Count + 1,
            WireType = tag.WireType,
            Schema = tag.SchemaType == SchemaType.Referenced ? SchemaType.Encoded : tag.SchemaType,
            Type = ReadType(ref reader, tag.SchemaType),
        };
        fields.Add(field);
        var start = (int)reader.Position;
        switch (tag.WireType)
        {
            case WireType.TagDelimited:
                ReadChildren(ref reader, field);
                return field;
            case WireType.Reference:
                field.Target = reader.ReadVarUInt32() is > 0 and var number ? fields[(int)number - 1] : null;
                break;
            case WireType.VarInt:
                reader.ReadVarUInt64();
                break;
            case WireType.LengthPrefixed:
                reader.Skip(reader.ReadVarUInt32());
                break;
            default:
                reader.Skip(tag.WireType == WireType.Fixed32 ? sizeof(uint) : sizeof(ulong));
                break;
        }

        field.Payload = content[start..(int)reader.Position];
        return field;
    }

    private void ReadChildren(ref Reader<SpanReaderInput> reader, WireField parent)
    {
        var id = 0u;
        while (true)
        {
            Tag tag = reader.ReadByte();
            if (!tag.HasExtendedWireType)
            {
                parent.Children.Add(ReadField(ref reader, tag, parent.LastLevel, id));
                id = parent.Children[^1].Id;
            }
            else if (tag.ExtendedWireType == ExtendedWireType.EndBaseFields)
            {
                parent.LastLevel++;
                id = 0;
            }
            else
            {
                return;
            }
        }
    }

    private ReadOnlyMemory<byte> ReadType(ref Reader<SpanReaderInput> reader, SchemaType schema)
    {
        var start = (int)reader.Position;
        switch (schema)
        {
            case SchemaType.Referenced:
                return types[(int)reader.ReadVarUInt32() - 1];
            case SchemaType.Encoded:
                reader.Skip(TypePrefixBytes);
                reader.Skip(reader.ReadVarUInt32());
                types.Add(content[start..(int)reader.Position]);
                return types[^1];
            case SchemaType.WellKnown:
                reader.ReadVarUInt32();
                return content[start..(int)reader.Position];
            default:
                return default;
        }
    }
}
