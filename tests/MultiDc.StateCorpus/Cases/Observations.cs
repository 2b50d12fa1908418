using System.Collections;
using System.Text;
using System.Text.Json;
using MultiDc.Client;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Formats what an application sees. Within an observation, " | " separates facts that are compared individually.</summary>
internal static class Observations
{
    public static string Print<T>(T value) => value?.ToString() ?? "null";

    public static string InOrder(IEnumerable? items) =>
        items is null ? "null" : $"[{string.Join(", ", items.Cast<object?>().Select(Print))}]";

    public static string AnyOrder(IEnumerable? items) => InOrder(items?.Cast<object?>().Select(Print).Order(StringComparer.Ordinal));

    /// <summary>Returns the JSON that a web API would send for the value.</summary>
    public static string AsJson(object? value) => JsonSerializer.Serialize(JsonSerializer.SerializeToElement(value));

    /// <summary>Casts a member of type object. In a typed value, it holds a JsonElement that the application must deserialize.</summary>
    public static T Cast<T>(object? value) => value is JsonElement json and not T
        ? JsonValueSerializer.Web.Deserialize<T>(Encoding.UTF8.GetBytes(json.GetRawText()))!
        : (T)value!;

    /// <summary>Returns the text as a user would see it, with U+FFFD in place of a lone surrogate.</summary>
    public static string Displayed(object? text) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(Print(text)));

    public static string Escape(string text) => string.Concat(text.Select(static c => c is < ' ' or > '~' ? $"\\u{(int)c:x4}" : $"{c}"));
}
