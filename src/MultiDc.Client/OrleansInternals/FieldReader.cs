using System.Numerics;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.Client.OrleansInternals;

/// <summary>
/// Steps through the fields of a serialized object without knowing its type. Pure. Unlike Orleans' reader, it stops without an exception
/// where the bytes end.
/// <code>
/// field: tag (1), perhaps a number, perhaps a type, and then a value. An object's value is its fields, and a tag that ends it
/// type: a number, or version (1), hash (4), length and name
/// </code>
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes, int start)
{
    private const int BytesBeforeTypeName = 5;

    private readonly ReadOnlySpan<byte> bytes = bytes;
    private int openObjects;

    /// <summary>The position after the field. For an object, it is that of its first field.</summary>
    public int End { get; private set; } = start;

    /// <summary>The position after the field's tag and type, and after the length of a string or a byte array.</summary>
    public int ValueAt { get; private set; }

    /// <summary><see cref="WireType.Extended"/> at the end of an object, or of the fields of its base class.</summary>
    public WireType WireType { get; private set; }

    /// <summary>The number of objects around the field.</summary>
    public int Depth { get; private set; }

    /// <summary>The field's ID minus that of the previous field in its object.</summary>
    public int IdDelta { get; private set; }

    /// <summary>Empty unless the field spells its type out.</summary>
    public ReadOnlySpan<byte> TypeName { get; private set; }

    /// <summary>Moves to the next field. If it is not complete, this returns false, and the reader must not be used any more.</summary>
    public bool MoveNext()
    {
        if (!TrySkip(1))
        {
            return false;
        }

        var tag = new Tag(bytes[End - 1]);
        WireType = tag.WireType;
        Depth = openObjects;
        TypeName = default;
        IdDelta = 0;
        ValueAt = End;
        if (tag.HasExtendedWireType)
        {
            openObjects -= tag.ExtendedWireType == ExtendedWireType.EndTagDelimited ? 1 : 0;
            return true;
        }

        var delta = (int)tag.FieldIdDelta;
        if ((tag.HasExtendedFieldId && !TryReadLength(out delta)) || !TryReadType(tag.SchemaType))
        {
            return false;
        }

        IdDelta = delta;
        return TryReadValue();
    }

    private bool TryReadType(SchemaType schema)
    {
        if (schema != SchemaType.Encoded)
        {
            return schema == SchemaType.Expected || TrySkipNumber();
        }

        if (!TrySkip(BytesBeforeTypeName) || !TryReadLength(out var length) || !TrySkip(length))
        {
            return false;
        }

        TypeName = bytes.Slice(End - length, length);
        return true;
    }

    private bool TryReadValue()
    {
        var length = 0;
        if (WireType == WireType.LengthPrefixed && !TryReadLength(out length))
        {
            return false;
        }

        ValueAt = End;
        openObjects += WireType == WireType.TagDelimited ? 1 : 0;
        return WireType switch
        {
            WireType.VarInt or WireType.Reference => TrySkipNumber(),
            WireType.Fixed32 => TrySkip(sizeof(int)),
            WireType.Fixed64 => TrySkip(sizeof(long)),
            _ => TrySkip(length),
        };
    }

    // The zeros at the low end of a number say how many bytes follow its first one.
    private bool TrySkipNumber()
    {
        var low = bytes[End..] switch
        {
            [var first, var second, ..] => first | (second << 8),
            [var only] => only,
            _ => 0,
        };
        return TrySkip(BitOperations.TrailingZeroCount(low) + 1);
    }

    private bool TryReadLength(out int length)
    {
        var at = End;
        length = 0;
        if (!TrySkipNumber() || End - at > sizeof(int))
        {
            return false;
        }

        var number = 0u;
        for (var i = End - 1; i >= at; i--)
        {
            number = (number << 8) | bytes[i];
        }

        length = (int)(number >> (End - at));
        return true;
    }

    private bool TrySkip(int count)
    {
        if (count > bytes.Length - End)
        {
            return false;
        }

        End += count;
        return true;
    }
}
