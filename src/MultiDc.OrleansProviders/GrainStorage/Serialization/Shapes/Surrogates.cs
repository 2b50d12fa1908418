using System.Buffers;
using System.Collections;
using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Newtonsoft.Json.Linq;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Converts the values of a type to plain content, and back.</summary>
internal sealed record Surrogate(Type Type, Type ContentType, Func<object, object?> ToContent, Func<object?, object> FromContent);

/// <summary>
/// Library types whose fields hold buffers or caches, and whose API can rebuild them. The check does not depend on this list being
/// complete: any other type is compared by its fields, and is refused if it cannot be restored.
/// </summary>
internal static class Surrogates
{
    private const int MaxJsonDepth = 1000;

    private static readonly JsonDocumentOptions Lenient =
        new() { MaxDepth = MaxJsonDepth, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    /// <summary>The types that represent JSON itself.</summary>
    public static Surrogate[] OfJson { get; } =
    [
        Of<JsonElement, string?>(
            static one => one.ValueKind == JsonValueKind.Undefined ? null : one.GetRawText(),
            static text => text is null ? default : JsonElement.Parse(text, Lenient)),
        Of<JsonObject, Dictionary<string, JsonNode?>>(ToMembers, ToJsonObject),
        Of<JsonArray, JsonNode?[]>(static one => [.. one], static items => new(items)),
        Of<JsonValue, string>(ToText, ToJsonValue),
        Of<JObject, Dictionary<string, JToken>>(
            static one => one.Properties().ToDictionary(static member => member.Name, static member => member.Value),
            static members => new(members.Select(static member => new JProperty(member.Key, member.Value)))),
        Of<JArray, JToken[]>(static one => [.. one], static items => [.. items]),
        Of<JValue, object?>(static one => one.Value, static value => new(value)),
        Of<JRaw, object?>(static one => one.Value, static value => new(value)),
    ];

    private static Surrogate[] NonGeneric { get; } =
    [
        .. OfJson,
        Of<JsonDocument, string>(static one => one.RootElement.GetRawText(), static text => JsonDocument.Parse(text, Lenient)),
        Of<XElement, object?[]>(XmlPart.Of, static part => (XElement)XmlPart.ToXml(part)),
        Of<XDocument, object?[]>(XmlPart.Of, static part => (XDocument)XmlPart.ToXml(part)),
        Of<StringBuilder, string>(static one => Limited(one, one.Length).ToString(), static text => new(text)),
        Of<BitArray, bool[]>(static one => [.. Limited(one, one.Length).Cast<bool>()], static bits => new(bits)),
        Of<DictionaryEntry, object?[]>(static one => [one.Key, one.Value], static pair => new(pair[0]!, pair[1])),
        Of<Uri, (string Text, bool IsAbsolute)>(
            static one => (one.OriginalString, one.IsAbsoluteUri),
            static uri => new(uri.Text, uri.IsAbsolute ? UriKind.Absolute : UriKind.Relative)),
        Of<Regex, (string Pattern, RegexOptions Options, TimeSpan Timeout)>(
            static one => (one.ToString(), one.Options, one.MatchTimeout), static one => new(one.Pattern, one.Options, one.Timeout)),
        Of<BinaryData, (byte[] Bytes, string? MediaType)>(
            static one => (Limited(one, one.Length).ToArray(), one.MediaType), static one => new(one.Bytes, one.MediaType)),
        Of<MemoryStream, (byte[] Bytes, long Position)>(
            static one => one.CanSeek ? (Limited(one, one.Length).ToArray(), one.Position) : (one.ToArray(), 0), ToStream),
        Of<NameValueCollection, (string? Name, string?[]? Values)[]>(
            static one => [.. one.AllKeys.Select(name => (name, (string?[]?)one.GetValues(name)))], ToNameValues),
    ];

    public static Surrogate? For(Type type)
    {
        var visible = TypeShape.PublicBaseOf(type);
        var candidates = NonGeneric;
        if (visible.IsGenericType && !visible.ContainsGenericParameters
            && visible.Namespace is "System" or "System.Buffers" or "System.Collections.ObjectModel" or "System.Collections.Concurrent"
            && visible.GenericTypeArguments is { Length: <= 2 } arguments && !arguments.Any(static one => one.IsByRefLike))
        {
            candidates = (Surrogate[])typeof(Surrogates).GetMethod(nameof(Generic), BindingFlags.Static | BindingFlags.NonPublic)!
                .MakeGenericMethod(arguments[0], arguments[^1]).Invoke(null, null)!;
        }

        return Array.Find(candidates, one => one.Type == visible);
    }

    private static Surrogate[] Generic<T, TValue>()
        where T : notnull =>
    [
        Of<Memory<T>, T[]>(static one => Limited(one, one.Length).ToArray(), static items => items),
        Of<ReadOnlyMemory<T>, T[]>(static one => Limited(one, one.Length).ToArray(), static items => items),
        Of<ReadOnlySequence<T>, T[]>(static one => Limited(one, one.Length).ToArray(), static items => new(items)),
        Of<BlockingCollection<T>, (T[] Items, int Capacity, bool IsComplete)>(
            static one => ([.. one], one.BoundedCapacity, one.IsAddingCompleted), ToBlocking),
        OfWrapper<ReadOnlyCollection<T>, IList<T>>("Items", static inner => new(inner)),
        OfWrapper<ReadOnlyObservableCollection<T>, ObservableCollection<T>>("Items", static inner => new(inner)),
        OfWrapper<ReadOnlySet<T>, ISet<T>>("Set", static inner => new(inner)),
        OfWrapper<ReadOnlyDictionary<T, TValue>, IDictionary<T, TValue>>("Dictionary", static inner => new(inner)),
    ];

    private static Surrogate Of<T, TContent>(Func<T, TContent> toContent, Func<TContent, T> fromContent)
        where T : notnull =>
        new(typeof(T), typeof(TContent), value => toContent((T)value), content => fromContent((TContent)content!));

    // Each item needs at least one byte, so the content is not even copied.
    private static T Limited<T>(T value, long items)
    {
        StateTooLargeException.ThrowIfExceeded(items);
        return value;
    }

    private static Surrogate OfWrapper<T, TInner>(string protectedProperty, Func<TInner, T> wrap)
        where T : notnull
    {
        var inner = typeof(T).GetProperty(protectedProperty, BindingFlags.Instance | BindingFlags.NonPublic)!;
        return Of(wrapper => (TInner)inner.GetValue(wrapper)!, wrap);
    }

    // An assigned string is kept as it is, because writing it as JSON would replace half of a surrogate pair.
    private static string ToText(JsonValue value)
    {
        if (value.TryGetValue<JsonElement>(out var parsed))
        {
            return parsed.GetRawText();
        }

        return value.TryGetValue<string>(out var text) ? $"'{text}" : value.ToJsonString();
    }

    private static JsonValue ToJsonValue(string text) =>
        text.StartsWith('\'') ? JsonValue.Create(text[1..]) : JsonValue.Create(JsonElement.Parse(text))!;

    private static Dictionary<string, JsonNode?> ToMembers(JsonObject node) =>
        new(node, node.Options?.PropertyNameCaseInsensitive == true ? StringComparer.OrdinalIgnoreCase : null);

    private static JsonObject ToJsonObject(Dictionary<string, JsonNode?> members) =>
        new(members, new() { PropertyNameCaseInsensitive = members.Comparer == StringComparer.OrdinalIgnoreCase });

    private static BlockingCollection<T> ToBlocking<T>((T[] Items, int Capacity, bool IsComplete) content)
    {
        var items = new ConcurrentQueue<T>(content.Items);
        BlockingCollection<T> collection = content.Capacity < 0 ? new(items) : new(items, content.Capacity);
        if (content.IsComplete)
        {
            collection.CompleteAdding();
        }

        return collection;
    }

    private static MemoryStream ToStream((byte[] Bytes, long Position) content)
    {
        var stream = new MemoryStream();
        stream.Write(content.Bytes);
        stream.Position = content.Position;
        return stream;
    }

    private static NameValueCollection ToNameValues((string? Name, string?[]? Values)[] entries)
    {
        var collection = new NameValueCollection();
        foreach (var (name, values) in entries)
        {
            foreach (var value in values ?? [null])
            {
                collection.Add(name, value);
            }
        }

        return collection;
    }
}
