using System.Buffers;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// Measures how deeply the objects in a message's body are nested. Orleans reads them recursively and without a limit, and a stack
/// overflow ends the process.
/// <code>
/// field: tag (1), perhaps a number, perhaps a type, and then a value. An object's value is its fields, and a tag that ends it
/// type: a number, or version (1), hash (4), length and name
/// </code>
/// </summary>
internal static class MessageDepth
{
    private const int BytesBeforeTypeName = 5;

    /// <summary>Throws if the bytes are not a body, which ends the connection.</summary>
    public static bool Exceeds(ReadOnlySequence<byte> body, int maxDepth)
    {
        // No session is needed, because no type is resolved and no object is created.
        var reader = Reader.Create(body, null!);
        var depth = 0;
        do
        {
            var tag = new Tag(reader.ReadByte());
            if (tag.HasExtendedWireType)
            {
                depth -= tag.ExtendedWireType == ExtendedWireType.EndTagDelimited ? 1 : 0;
                continue;
            }

            SkipNumberAndType(ref reader, tag);
            SkipValue(ref reader, tag);
            depth += tag.WireType == WireType.TagDelimited ? 1 : 0;
        }
        while (depth > 0 && depth <= maxDepth);

        return depth > maxDepth;
    }

    private static void SkipNumberAndType(ref Reader<ReadOnlySequenceInput> reader, Tag tag)
    {
        if (tag.HasExtendedFieldId)
        {
            reader.ReadVarUInt32();
        }

        if (tag.SchemaType == SchemaType.Encoded)
        {
            reader.Skip(BytesBeforeTypeName);
            reader.Skip(reader.ReadVarUInt32());
        }
        else if (tag.SchemaType != SchemaType.Expected)
        {
            reader.ReadVarUInt32();
        }
    }

    private static void SkipValue(ref Reader<ReadOnlySequenceInput> reader, Tag tag)
    {
        switch (tag.WireType)
        {
            case WireType.VarInt or WireType.Reference:
                reader.ReadVarUInt64();
                break;
            case WireType.LengthPrefixed:
                reader.Skip(reader.ReadVarUInt32());
                break;
            case WireType.Fixed32:
                reader.Skip(sizeof(int));
                break;
            case WireType.Fixed64:
                reader.Skip(sizeof(long));
                break;
        }
    }
}
