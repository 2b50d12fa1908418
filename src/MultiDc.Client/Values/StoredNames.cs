using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>Finds the member of a stored name that differs only in case or underscores, or whose field has become a property.</summary>
internal static class StoredNames
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, StrongBox<bool>> MarkedTypes = [];

    /// <summary>Returns the JSON with the names that the type has today.</summary>
    public static ReadOnlyMemory<byte> Match(ReadOnlyMemory<byte> bytes, JsonTypeInfo root)
    {
        // A read ignores case anyway. So unless a name has an underscore or a mark, an ordinary value need not be parsed twice.
        if (root.Kind == JsonTypeInfoKind.None
            || !(MarkedTypes.GetValue(root, static type => new(HasMarkedMember(type, []))).Value || HasMarkedName(bytes.Span)))
        {
            return bytes;
        }

        using var document = JsonShape.Parse(bytes, root.Options);
        var edits = new List<JsonEdit>();
        Visit(document.RootElement, JsonShape.Resolve(document.RootElement, root.Type, root.Options), bytes, edits);
        return edits.Count == 0 ? bytes : JsonShape.Edit(bytes, edits);
    }

    /// <summary>True if the names differ only in case, underscores, or the mark of a field.</summary>
    public static bool AreAlike(string one, string other) => KeyOf(one).Equals(KeyOf(other), StringComparison.OrdinalIgnoreCase);

    private static string KeyOf(string name) =>
        name.Replace(PrivateFields.Suffix, "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal);

    private static bool IsRead(JsonPropertyInfo member) => member.Set is not null || member.AssociatedParameter is not null;

    // True if a name without underscores and marks could belong to a member that has them, in this type or a part of it.
    private static bool HasMarkedMember(JsonTypeInfo info, HashSet<Type> seen)
    {
        var members = info.Properties.Where(IsRead).ToList();
        if (members.Exists(one => JsonShape.FindMember(info, KeyOf(one.Name)) is null))
        {
            return true;
        }

        var parts = members.Where(static one => one.CustomConverter is null).Select(static one => one.PropertyType)
            .Concat(info.PolymorphismOptions?.DerivedTypes.Select(static one => one.DerivedType) ?? [])
            .Concat(info.Kind == JsonTypeInfoKind.Union ? info.UnionCases.Select(static one => one.CaseType) : [])
            .Append(info.ElementType).Append(Nullable.GetUnderlyingType(info.Type));
        return parts.OfType<Type>().Where(seen.Add).Any(part => HasMarkedMember(info.Options.GetTypeInfo(part), seen));
    }

    // Text is a name if a colon follows its closing quote.
    private static bool HasMarkedName(ReadOnlySpan<byte> json)
    {
        while (json.IndexOfAny("_@"u8) is >= 0 and var mark && json[mark..].IndexOf((byte)'"') is >= 0 and var quote)
        {
            json = json[(mark + quote + 1)..];
            if (json.TrimStart(" \t\r\n"u8) is [(byte)':', ..])
            {
                return true;
            }
        }

        return false;
    }

    private static void Visit(JsonElement json, JsonTypeInfo? info, ReadOnlyMemory<byte> bytes, List<JsonEdit> edits)
    {
        if (info is { Kind: JsonTypeInfoKind.Object } && json.ValueKind == JsonValueKind.Object)
        {
            VisitObject(json, info, bytes, edits);
        }
        else if (info is { ElementType: { } itemType })
        {
            foreach (var item in JsonShape.ItemsOf(json, info))
            {
                Visit(item, JsonShape.Resolve(item, itemType, info.Options), bytes, edits);
            }
        }
    }

    private static void VisitObject(JsonElement json, JsonTypeInfo info, ReadOnlyMemory<byte> bytes, List<JsonEdit> edits)
    {
        foreach (var stored in json.EnumerateObject())
        {
            var member = JsonShape.FindMember(info, stored.Name);
            if (member is null && FindRenamed(json, info, stored) is { } renamed)
            {
                var name = JsonMarshal.GetRawUtf8PropertyName(stored);
                var today = JsonEncodedText.Encode(renamed.Name).EncodedUtf8Bytes.ToArray();
                edits.Add(new(JsonShape.OffsetOf(name, bytes), name.Length, today));
                member = renamed;
            }

            if (member is not null)
            {
                Visit(stored.Value, JsonShape.Resolve(stored.Value, member), bytes, edits);
            }
        }
    }

    // Extension data takes all other names.
    private static JsonPropertyInfo? FindRenamed(JsonElement json, JsonTypeInfo info, JsonProperty stored)
    {
        var name = stored.Name;
        var member = info.Properties.FirstOrDefault(one => IsRead(one) && AreAlike(one.Name, name));
        if (member is null || KeyOf(name).Length == 0 || info.Properties.Any(static one => one.IsExtensionData))
        {
            return null;
        }

        return json.EnumerateObject().Count(one => AreAlike(one.Name, name)) == 1 ? member : null;
    }
}
