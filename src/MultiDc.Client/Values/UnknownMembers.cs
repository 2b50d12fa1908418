using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>Finds the stored members that a type does not declare, because another version of the application has written them.</summary>
internal static class UnknownMembers
{
    /// <summary>True if the JSON has such a member at any depth.</summary>
    public static bool AreIn(JsonElement json, JsonTypeInfo? info)
    {
        if (info is null)
        {
            return false;
        }

        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return JsonShape.ItemsOf(json, info).Any(item => AreIn(item, JsonShape.Resolve(item, info.ElementType!, info.Options)));
        }

        return IsUnknownSubtype(json, info) || Of(json, info).Any()
            || PartsOf(json, info).Any(static one => AreIn(one.Json, one.Info));
    }

    /// <summary>Assigns the unknown members of the stored JSON to the objects that were read from it.</summary>
    /// <returns>The path of a part whose unknown members have no such object. Null if there is none.</returns>
    public static string? Assign(JsonElement stored, ValueTree read, Dictionary<ValueTree, JsonProperty[]> found)
    {
        if (read.Info.Kind == JsonTypeInfoKind.Enumerable)
        {
            return AssignElements(stored, read, found);
        }

        if (IsUnknownSubtype(stored, read.Info))
        {
            return read.Path;
        }

        if (read.Info.Kind == JsonTypeInfoKind.Object && Of(stored, read.Info).ToArray() is [_, ..] own)
        {
            found[read] = own;
        }

        foreach (var (name, json, info) in PartsOf(stored, read.Info))
        {
            if (!AreIn(json, info))
            {
                continue;
            }

            if ((read.Named.TryGetValue(name, out var child) ? Assign(json, child, found) : $"{read.Path}.{name}") is { } lost)
            {
                return lost;
            }
        }

        return null;
    }

    /// <summary>True if the type declares the member, if only to ignore it.</summary>
    public static bool IsKnown(string name, JsonTypeInfo info)
    {
        // An annotation shares the fate of its member.
        var member = MemberAnnotations.MemberOf(name);
        return JsonShape.FindMember(info, member) is not null || IsMetadata(name, info)
            || Members.IgnoredNamesOf(info.Type).Any(ignored => StoredNames.AreAlike(ignored, member))
            || (member.EndsWith(PrivateFields.Suffix, StringComparison.Ordinal)
                && info.Properties.Any(one => one.Set is not null && StoredNames.AreAlike(one.Name, member)));
    }

    private static IEnumerable<JsonProperty> Of(JsonElement json, JsonTypeInfo info) =>
        json.ValueKind != JsonValueKind.Object || info.Properties.Any(static one => one.IsExtensionData)
            ? []
            : json.EnumerateObject().Where(one => !IsKnown(one.Name, info));

    // A type can choose to read it as the base type, and would then write it as such.
    private static bool IsUnknownSubtype(JsonElement json, JsonTypeInfo info) =>
        info.PolymorphismOptions is { } subtypes && json.ValueKind == JsonValueKind.Object
        && json.TryGetProperty(subtypes.TypeDiscriminatorPropertyName, out var name)
        && !subtypes.DerivedTypes.Any(one => $"{one.TypeDiscriminator}" == $"{name}");

    private static bool IsMetadata(string name, JsonTypeInfo info) => name is "$id" or "$ref" or "$type"
        || name.EndsWith(SharedObjects.Suffix, StringComparison.Ordinal)
        || info.Type.GetInterfaces().Concat(Members.LineageOf(info.Type)).Any(type =>
            type.GetCustomAttribute<JsonPolymorphicAttribute>(false)?.TypeDiscriminatorPropertyName == name);

    // The known members of an object, or the entries of a dictionary.
    private static IEnumerable<(string Name, JsonElement Json, JsonTypeInfo? Info)> PartsOf(JsonElement json, JsonTypeInfo info)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            yield break;
        }

        foreach (var stored in json.EnumerateObject())
        {
            if (info.Kind != JsonTypeInfoKind.Object)
            {
                yield return (stored.Name, stored.Value, JsonShape.Resolve(stored.Value, info.ElementType!, info.Options));
            }
            else if (JsonShape.FindMember(info, stored.Name) is { } member && !Members.IsComputed(member))
            {
                yield return (member.Name, stored.Value, JsonShape.Resolve(stored.Value, member));
            }
        }
    }

    // Most collections keep their order, so the search begins where the last one has ended. A set or a setter may have changed it.
    private static string? AssignElements(JsonElement stored, ValueTree read, Dictionary<ValueTree, JsonProperty[]> found)
    {
        var left = new LinkedList<ValueTree>(read.Elements);
        foreach (var item in JsonShape.ItemsOf(stored, read.Info))
        {
            if (JsonShape.Resolve(item, read.Info.ElementType!, read.Info.Options) is not { } info)
            {
                continue;
            }

            var node = left.First;
            while (node is not null && !(node.Value.Info == info && Agrees(item, node.Value.Json, info)))
            {
                node = node.Next;
            }

            if (node is not null)
            {
                left.Remove(node);
            }

            if (AreIn(item, info) && (node is null ? read.Path : Assign(item, node.Value, found)) is { } lost)
            {
                return lost;
            }
        }

        return null;
    }

    /// <summary>True if the stored JSON and the JSON of an object have the same values in the members that both have.</summary>
    public static bool Agrees(JsonElement stored, JsonElement written, JsonTypeInfo? info)
    {
        if (info is null || stored.ValueKind != written.ValueKind)
        {
            return JsonElement.DeepEquals(stored, written);
        }

        if (info.Kind == JsonTypeInfoKind.Enumerable)
        {
            var candidates = JsonShape.ItemsOf(written, info).ToList();
            return JsonShape.ItemsOf(stored, info).Index().All(one =>
                candidates.Skip(one.Index).Concat(candidates.Take(one.Index))
                    .Any(other => Agrees(one.Item, other, JsonShape.Resolve(one.Item, info.ElementType!, info.Options))));
        }

        return PartsOf(stored, info).All(part => written.TryGetProperty(part.Name, out var other)
            ? Agrees(part.Json, other, part.Info)
            : info.Kind == JsonTypeInfoKind.Object);
    }
}
