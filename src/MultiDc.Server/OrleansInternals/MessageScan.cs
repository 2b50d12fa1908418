using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.Serialization;
using MultiDc.Client.OrleansInternals;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;
using Input = Orleans.Serialization.Buffers.Reader<Orleans.Serialization.Buffers.ReadOnlySequenceInput>;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// Checks a message before Orleans creates its objects. Orleans reads objects and type names recursively and without a limit, and a stack
/// overflow ends the process. A field of two bytes can also become an object of more than a hundred.
/// <code>
/// head: see MessageHead. Then, depending on its flags: version, count and fields of cache updates, count and entries of the context
/// entry: length + 1, key, field
/// field: tag (1), perhaps a number, perhaps a type, and then a value. An object's value is its fields, and a tag that ends it
/// type: a number, or version (1), hash (4), length and name
/// </code>
/// </summary>
internal sealed class MessageScan
{
    public const int MaxDepth = 64;

    /// <summary><c>MessageScanTests</c> shows that the largest bundle, parcel and snapshot chunk have fewer.</summary>
    public const int MaxFields = 700_000;

    public const int MaxTypeNameBytes = 1024;

    // A name of the greatest length has about as many pairs of brackets.
    private const int MaxLevelsOfTypeName = MaxTypeNameBytes / 2;
    private const int BytesBeforeTypeName = 5;
    private const int MaxReusedFields = 16_384;

    private static readonly Type[] PlainValues = [typeof(string), typeof(Guid), typeof(TimeSpan)];
    private static readonly Type[] PlainContainers = [typeof(List<>), typeof(ImmutableArray<>), typeof(ReadOnlyMemory<>)];

    // A scan is synchronous, so those of one thread can share a list.
    [ThreadStatic]
    private static List<Size>? reused;

    // What a reference to each field stands for. The head and the body number their fields separately, from 1.
    private readonly List<Size> referable = ResetList();
    private readonly bool resolvesTypes;
    private readonly long maxRepeatedBytes;
    private long fields;
    private long repeatedBytes;
    private bool hasDeepText;
    private bool hasForeignType;
    private bool needsTypes;
    private string? problem;

    private MessageScan(long maxRepeatedBytes, bool resolvesTypes) =>
        (this.maxRepeatedBytes, this.resolvesTypes) = (maxRepeatedBytes, resolvesTypes);

    /// <summary>Why the message is refused. Null if it is not. Throws if the bytes are not a message, which ends the connection.</summary>
    /// <param name="head">The whole head.</param>
    /// <param name="body">The whole body.</param>
    /// <param name="maxRepeatedBytes">The greatest size of all objects that references repeat.</param>
    /// <param name="sessions">Resolves types.</param>
    public static string? FindProblem(
        ReadOnlySequence<byte> head, ReadOnlySequence<byte> body, long maxRepeatedBytes, SerializerSessionPool sessions)
    {
        var first = new MessageScan(maxRepeatedBytes, resolvesTypes: false);
        if (first.Run(head, body, null!) is not null || !first.needsTypes)
        {
            return first.problem;
        }

        // A Type or an exception has a type name as a value, and only the types in the message tell it from a user's bytes.
        using var session = sessions.GetSession();
        try
        {
            return new MessageScan(maxRepeatedBytes, resolvesTypes: true).Run(head, body, session);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return $"a type in the message cannot be read: {exception.Message}";
        }
    }

    private static List<Size> ResetList()
    {
        if (reused is not { Capacity: <= MaxReusedFields })
        {
            reused = [];
        }

        reused.Clear();
        reused.Add(default);
        return reused;
    }

    // True if Orleans reads no type name from the values of this type. The type of a polymorphic field is checked where it is named.
    private static bool IsPlain(Type type)
    {
        if (type.IsArray)
        {
            return IsPlain(type.GetElementType()!);
        }

        if (type.IsConstructedGenericType)
        {
            return PlainContainers.Contains(type.GetGenericTypeDefinition()) && IsPlain(type.GenericTypeArguments[0]);
        }

        var isOwn = type.Assembly == typeof(MessageScan).Assembly || type.Assembly == typeof(RequestLimits).Assembly;
        return type.IsPrimitive || type.IsEnum || PlainValues.Contains(type) || (isOwn && !type.IsAssignableTo(typeof(ISerializable)));
    }

    private static void SkipId(ref Input reader)
    {
        var length = reader.ReadVarUInt32();
        reader.Skip(length == 0 ? 0 : sizeof(int) + (long)length);
    }

    private string? Run(ReadOnlySequence<byte> head, ReadOnlySequence<byte> body, SerializerSession session)
    {
        var reader = Reader.Create(head, session);
        ReadHead(ref reader);
        EndPart();
        if (problem is null && !body.IsEmpty)
        {
            reader = Reader.Create(body, session);
            ReadField(ref reader, 0);
            EndPart();
        }

        return problem;
    }

    private void EndPart()
    {
        if (hasDeepText && hasForeignType)
        {
            problem ??= $"the message has a value that can be a type name with more than {MaxLevelsOfTypeName} levels";
        }

        needsTypes |= hasDeepText;
        (hasDeepText, hasForeignType) = (false, false);
        referable.RemoveRange(1, referable.Count - 1);
    }

    private void ReadHead(ref Input reader)
    {
        var flags = reader.ReadUInt32();
        reader.Skip(sizeof(long));
        for (var i = 0; i < 4; i++)
        {
            SkipId(ref reader);
        }

        reader.Skip(reader.ReadVarUInt32());
        reader.Skip(reader.ReadVarUInt32());
        reader.Skip((flags & MessageHead.HasTimeToLive) != 0 ? sizeof(int) : 0);
        if ((flags & MessageHead.HasInterface) != 0)
        {
            SkipId(ref reader);
        }

        if ((flags & MessageHead.HasVersion) != 0)
        {
            reader.ReadVarUInt32();
        }

        for (var left = (flags & MessageHead.HasCacheUpdates) != 0 ? reader.ReadVarUInt32() : 0; left > 0 && problem is null; left--)
        {
            ReadField(ref reader, 0);
        }

        for (var left = (flags & MessageHead.HasContext) != 0 ? reader.ReadVarUInt32() : 0; left > 0 && problem is null; left--)
        {
            reader.Skip(Math.Max(0, (int)reader.ReadVarUInt32() - 1L));
            ReadField(ref reader, 0);
        }
    }

    // Returns the levels of objects in the field. Null if it is the end of an object.
    private int? ReadField(ref Input reader, int depth)
    {
        var tag = ReadTag(ref reader);
        if (tag.HasExtendedWireType)
        {
            return tag.ExtendedWireType == ExtendedWireType.EndTagDelimited ? null : 0;
        }

        fields++;
        referable.Add(default);
        var levels = problem is null ? ReadValue(ref reader, tag, depth) : 0;
        if (depth + levels > MaxDepth)
        {
            problem ??= $"the message's objects are nested more than {MaxDepth} levels deep";
        }

        if (fields > MaxFields)
        {
            problem ??= $"the message has more than {MaxFields} fields";
        }

        if (repeatedBytes > maxRepeatedBytes)
        {
            problem ??= $"the message repeats objects of more than {maxRepeatedBytes} bytes";
        }

        return levels;
    }

    private Tag ReadTag(ref Input reader)
    {
        if (resolvesTypes)
        {
            var field = reader.ReadFieldHeader();
            hasForeignType |= !field.Tag.HasExtendedWireType && field.FieldType is { } type && !IsPlain(type);
            return field.Tag;
        }

        var tag = new Tag(reader.ReadByte());
        if (tag.HasExtendedWireType)
        {
            return tag;
        }

        if (tag.HasExtendedFieldId)
        {
            reader.ReadVarUInt32();
        }

        if (tag.SchemaType == SchemaType.Encoded)
        {
            reader.Skip(BytesBeforeTypeName);
            var length = reader.ReadVarUInt32();
            reader.Skip(length);
            if (length > MaxTypeNameBytes)
            {
                problem ??= $"the message has a type name of more than {MaxTypeNameBytes} bytes";
            }
        }
        else if (tag.SchemaType != SchemaType.Expected)
        {
            reader.ReadVarUInt32();
        }

        return tag;
    }

    private int ReadValue(ref Input reader, Tag tag, int depth)
    {
        switch (tag.WireType)
        {
            case WireType.TagDelimited:
                return depth < MaxDepth ? ReadObject(ref reader, depth) : 1;
            case WireType.Reference:
                return Repeat(reader.ReadVarUInt32());
            case WireType.VarInt:
                reader.ReadVarUInt64();
                break;
            case WireType.LengthPrefixed:
                ReadBytes(ref reader, reader.ReadVarUInt32());
                break;
            case WireType.Fixed32:
                reader.Skip(sizeof(int));
                break;
            case WireType.Fixed64:
                reader.Skip(sizeof(long));
                break;
        }

        return 0;
    }

    private int ReadObject(ref Input reader, int depth)
    {
        var number = referable.Count - 1;
        var (fieldsBefore, bytesBefore) = (fields, reader.Position + repeatedBytes);
        var levels = 1;
        while (problem is null && ReadField(ref reader, depth + 1) is { } below)
        {
            levels = Math.Max(levels, below + 1);
        }

        referable[number] = new((int)(fields - fieldsBefore), (int)(reader.Position + repeatedBytes - bytesBefore), levels);
        return levels;
    }

    // A reference counts as a copy. If Orleans has skipped the object as an unknown field, it reads it here, and perhaps each time.
    private int Repeat(uint number)
    {
        var size = number < referable.Count ? referable[(int)number] : default;
        fields += size.Fields;
        repeatedBytes += size.Bytes;
        return size.Levels;
    }

    // Each of these characters adds a level to a type name.
    private void ReadBytes(ref Input reader, long left)
    {
        if (left > MaxLevelsOfTypeName && !hasDeepText)
        {
            Span<byte> buffer = stackalloc byte[2048];
            for (var levels = 0; left > 0 && !hasDeepText;)
            {
                var piece = buffer[..(int)Math.Min(left, buffer.Length)];
                reader.ReadBytes(piece);
                left -= piece.Length;
                levels += piece.Count((byte)'[') + piece.Count((byte)'+') + piece.Count((byte)'*') + piece.Count((byte)'&');
                hasDeepText = levels > MaxLevelsOfTypeName;
            }
        }

        reader.Skip(left);
    }

    private readonly record struct Size(int Fields, int Bytes, int Levels);
}
