using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

namespace MultiDc.Host.Applications;

/// <summary>The part of a stored state that people can read. Pure.</summary>
/// <param name="Format">The page's api/applications.ts describes the formats.</param>
/// <param name="Bytes">The JSON, or the whole content if it has none.</param>
internal sealed record StateContent(string Format, ReadOnlyMemory<byte> Bytes)
{
    public static StateContent Of(ReadOnlyMemory<byte> stored)
    {
        if (BinaryState.IsFormatOf(stored.Span))
        {
            return new("binary", stored);
        }

        // Ordinary JSON that precedes an exact copy is not what the grain reads.
        if (ExactFormat.TryFind(stored, out var exact))
        {
            return new("exact", exact);
        }

        var json = EnumTable.WithoutComment(stored).TrimStart((byte)' ');
        return IsJson(json.Span) ? new("json", json) : new("other", stored);
    }

    private static bool IsJson(ReadOnlySpan<byte> content)
    {
        var reader = new Utf8JsonReader(content, new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
