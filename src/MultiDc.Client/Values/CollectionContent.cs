using System.Collections;
using System.Collections.Specialized;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace MultiDc.Client.Values;

/// <summary>Finds what a collection holds besides its elements. JSON stores only the elements.</summary>
internal static class CollectionContent
{
    /// <summary>The name of a member that a list of the same elements would lack. Null if there is none.</summary>
    public static string? FindExtra(IEnumerable collection) =>
        collection is NameObjectCollectionBase ? "Values"
        : Implements(collection, typeof(IGrouping<,>)) ? "Key"
        : ExtraMembers(collection).FirstOrDefault(member => member.IsPublic || ShowsMore(collection.GetType()))?.Name;

    /// <summary>The application's fields, except those that only keep the elements.</summary>
    public static IEnumerable<Member> ExtraMembers(IEnumerable collection)
    {
        // The compiler makes the types of iterators and collection expressions. Their fields, and those of a query, produce the elements.
        var type = collection.GetType();
        if (Members.IsOfFramework(type) || type.IsDefined(typeof(CompilerGeneratedAttribute), false) || collection is IQueryable)
        {
            yield break;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        var members = Members.Of(type);
        var isDerived = members.Any(IsInherited);
        var hasStorage = isDerived;
        foreach (var member in members.Where(static one => !IsInherited(one)))
        {
            var value = member.Field.GetValue(collection);
            if (!hasStorage && value is IEnumerable inner && IsStorage(inner, collection))
            {
                hasStorage = true;
            }
            else if (!IsTool(member, value) && (isDerived || !IsBookkeeping(member, value, collection)))
            {
                yield return member;
            }
        }
    }

    public static bool Implements(object value, Type definition) =>
        value.GetType().GetInterfaces().Any(one => Members.IsGeneric(one, definition));

    // False if the type tells only what the interfaces of .NET ask for. Then its private fields can only produce the elements.
    private static bool ShowsMore(Type type)
    {
        const BindingFlags All = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        var interfaces = type.GetInterfaces().ToLookup(Members.IsOfFramework);
        var usual = interfaces[true].Append(typeof(object)).SelectMany(static one => one.GetMethods()).Select(static one => one.Name)
            .Concat(["get_Count", "ToArray"]);
        return Members.Of(type).Any(static one => IsInherited(one) || !one.Field.IsPrivate)
            || interfaces[false].Append(type).SelectMany(static one => one.GetMethods(All))
                .Where(static one => !one.IsPrivate && !Members.IsOfFramework(one.DeclaringType!))
                .Select(static one => one.Name).Except(usual).Any();
    }

    private static bool IsInherited(Member member) => Members.IsOfFramework(member.Field.DeclaringType!);

    private static bool IsStorage(IEnumerable inner, IEnumerable collection)
    {
        // An array has room for more elements.
        var elements = collection.Cast<object?>().ToList();
        var kept = inner is Array ? inner.Cast<object?>().Take(elements.Count) : inner.Cast<object?>();
        return kept.SequenceEqual(elements) && !ReferenceEquals(inner, collection) && FindExtra(inner) is null;
    }

    // A collection that keeps its elements by itself counts them. It also counts changes, so that enumerators can notice them.
    private static bool IsBookkeeping(Member member, object? value, IEnumerable collection) =>
        value is int number && Members.BareName(member.Name).ToUpperInvariant() switch
        {
            "COUNT" or "SIZE" or "LENGTH" => number == collection.Cast<object?>().Count(),
            "VERSION" => !member.IsPublic,
            _ => false,
        };

    private static bool IsTool(Member member, object? value) => value is null || Members.IsLock(value)
        ? !member.IsPublic
        : value.GetType() == typeof(object) || Implements(value, typeof(IComparer<>)) || Implements(value, typeof(IEqualityComparer<>));
}
