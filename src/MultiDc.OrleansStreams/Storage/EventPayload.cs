using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansStreams.Storage;

/// <summary>
/// Reads what a serialized item says about itself, without the application's types. The item is one field of Orleans' format, whose header
/// names the type. The field's id is 0, or 1 in some events of release 0.6.0, and has no effect.
/// </summary>
internal static class EventPayload
{
    private const int TypeHeaderBytes = 1 + sizeof(int);

    private static readonly Lazy<WellKnownTypeCollection> WellKnown = new(static () =>
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        return services.GetRequiredService<WellKnownTypeCollection>();
    });

    /// <summary>The name or alias under which the item's type was stored.</summary>
    public static string TypeNameOf(byte[] payload) => ReadHeader(payload, out _);

    /// <summary>The item's bytes as text, with a dot for each one that is not printable. Its strings are readable in it.</summary>
    public static string TextOf(byte[] payload, int maxBytes)
    {
        ReadHeader(payload, out var length);
        var text = Encoding.UTF8.GetString(payload.AsSpan(length, Math.Min(maxBytes, payload.Length - length)));
        return string.Concat(text.Select(static c => char.IsControl(c) || c == '\uFFFD' ? '.' : c));
    }

    private static string ReadHeader(byte[] payload, out int length)
    {
        const string Unknown = "unknown";
        length = 0;
        var reader = Reader.Create(payload, session: null!);
        try
        {
            var name = new Tag(reader.ReadByte()) switch
            {
                { WireType: WireType.Reference } => "null",
                { SchemaType: SchemaType.Expected } => typeof(object).FullName!,
                { SchemaType: SchemaType.WellKnown } => FindWellKnownName(reader.ReadVarUInt32()) ?? Unknown,
                { SchemaType: SchemaType.Encoded } => ReadEncodedName(ref reader) ?? Unknown,
                _ => Unknown,
            };
            length = (int)reader.Position;
            return name;
        }
        catch (Exception damage) when (damage is InvalidOperationException or ArgumentException or OverflowException)
        {
            return Unknown;
        }
    }

    private static string? FindWellKnownName(uint id) => WellKnown.Value.TryGetWellKnownType(id, out var type) ? type?.ToString() : null;

    private static string? ReadEncodedName(ref Reader<SpanReaderInput> reader)
    {
        if (reader.Length - reader.Position < TypeHeaderBytes)
        {
            return null;
        }

        reader.ReadBytes(TypeHeaderBytes);
        var name = ReadText(ref reader);

        // The header of an external serializer names its codec, and its first field names the type.
        if (name is "json" or "json.net" or "msgpack" or "protobuf")
        {
            reader.ReadByte();
            return ReadText(ref reader);
        }

        return name;
    }

    private static string? ReadText(ref Reader<SpanReaderInput> reader)
    {
        var length = reader.ReadVarUInt32();
        return length <= reader.Length - reader.Position ? Encoding.UTF8.GetString(reader.ReadBytes(length)) : null;
    }
}
