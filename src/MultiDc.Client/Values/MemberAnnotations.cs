using System.Collections;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// Stores the comparer of a member's collection in an additional property, such as <c>"tags@comparer":"OrdinalIgnoreCase"</c>.
/// The media type of a <see cref="BinaryData"/> is stored in the same way.
/// The property never names a type, so stored data cannot choose which code runs.
/// </summary>
internal static class MemberAnnotations
{
    private const string ComparerSuffix = "@comparer";
    private const string MediaTypeSuffix = "@mediaType";

    // Stands for the comparer that the member has in a new object.
    private const string Initial = "Initial";

    private static readonly Dictionary<string, StringComparer> Named = new()
    {
        ["Ordinal"] = StringComparer.Ordinal,
        ["OrdinalIgnoreCase"] = StringComparer.OrdinalIgnoreCase,
        ["InvariantCulture"] = StringComparer.InvariantCulture,
        ["InvariantCultureIgnoreCase"] = StringComparer.InvariantCultureIgnoreCase,
    };

    /// <summary>The number of annotations that this thread has restored.</summary>
    [field: ThreadStatic]
    public static int Restored { get; private set; }

    public static void AddTo(JsonTypeInfo type)
    {
        foreach (var member in type.Properties.Where(MayHaveComparer).ToList())
        {
            var annotation = Add(type, member.Name + ComparerSuffix);
            annotation.Get = owner => FindName(type, member, owner);
            annotation.Set = (owner, name) => Restore(type, member, owner, (string?)name);
        }

        foreach (var member in type.Properties.Where(MayHaveMediaType).ToList())
        {
            var annotation = Add(type, member.Name + MediaTypeSuffix);
            annotation.Get = owner => ((BinaryData?)member.Get!(owner))?.MediaType;
            annotation.Set = (owner, name) =>
            {
                member.Set!(owner, ((BinaryData?)member.Get!(owner))?.WithMediaType((string?)name));
                Restored++;
            };
        }
    }

    /// <summary>The name of the member that an annotation belongs to. Any other name is returned as it is.</summary>
    public static string MemberOf(string name) =>
        name.EndsWith(ComparerSuffix, StringComparison.Ordinal) || name.EndsWith(MediaTypeSuffix, StringComparison.Ordinal)
            ? name[..name.LastIndexOf('@')]
            : name;

    private static JsonPropertyInfo Add(JsonTypeInfo type, string name)
    {
        var annotation = type.CreateJsonPropertyInfo(typeof(string), name);
        annotation.Order = int.MaxValue;
        annotation.ShouldSerialize = static (_, value) => value is not null;
        type.Properties.Add(annotation);
        return annotation;
    }

    private static bool MayHaveMediaType(JsonPropertyInfo member) =>
        member is { Get: not null, Set: not null, CustomConverter: null } && member.PropertyType == typeof(BinaryData);

    private static bool MayHaveComparer(JsonPropertyInfo member) =>
        member is { Get: not null, Set: not null, CustomConverter: null, PropertyType.IsGenericType: true }
        && member.PropertyType.IsAssignableTo(typeof(IEnumerable));

    private static string? FindName(JsonTypeInfo type, JsonPropertyInfo member, object owner)
    {
        if (CollectionComparers.Of(member.Get!(owner)) is not { } comparer)
        {
            return null;
        }

        if (Named.FirstOrDefault(known => known.Value.Equals(comparer)).Key is { } name)
        {
            return name;
        }

        return CollectionComparers.AreAlike(comparer, FindInitial(type, member)) ? Initial : null;
    }

    private static void Restore(JsonTypeInfo type, JsonPropertyInfo member, object owner, string? name)
    {
        var comparer = name == Initial ? FindInitial(type, member) : Named.GetValueOrDefault(name ?? "");
        if (comparer is not null && member.Get!(owner) is { } read && !CollectionComparers.AreAlike(comparer, CollectionComparers.Of(read))
            && CollectionComparers.CopyWith(read, comparer) is { } copy)
        {
            member.Set!(owner, copy);
            Restored++;
        }
    }

    private static object? FindInitial(JsonTypeInfo type, JsonPropertyInfo member) =>
        type.CreateObject is { } create ? CollectionComparers.Of(member.Get!(create())) : null;
}
