using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace MultiDc.Client.Values;

/// <summary>Gets and replaces the comparer of a set or dictionary, using the naming conventions of .NET's collections.</summary>
internal static class CollectionComparers
{
    private const BindingFlags Unwrapped = BindingFlags.DoNotWrapExceptions;

    private static readonly ConditionalWeakTable<Type, Source?> Sources = [];
    private static readonly ConditionalWeakTable<Type, PropertyInfo?> Wrappers = [];

    /// <summary>Returns the comparer, or null if the collection has none or behaves as it would by default.</summary>
    public static object? Of(object? collection)
    {
        if ((WrappedBy(collection) ?? DictionaryOfKeys(collection)) is { } wrapped)
        {
            return Of(wrapped);
        }

        if (collection is null || Sources.GetValue(collection.GetType(), FindSource) is not { } source)
        {
            return null;
        }

        var comparer = source.Property.GetValue(collection);
        var isOrdinalEquality = source.Default is IEqualityComparer<string> && StringComparer.Ordinal.Equals(comparer);
        return isOrdinalEquality || source.Default.Equals(comparer) ? null : comparer;
    }

    /// <summary>Returns the collection behind one of .NET's read-only wrappers. Null for any other object.</summary>
    public static object? WrappedBy(object? wrapper) =>
        wrapper is null ? null : Wrappers.GetValue(wrapper.GetType(), FindWrapped)?.GetValue(wrapper);

    /// <summary>Returns true if the comparers match. Custom comparers rarely implement equality, so only their types count.</summary>
    public static bool AreAlike(object? one, object? other) =>
        one is StringComparer ? one.Equals(other) : one?.GetType() == other?.GetType();

    /// <summary>Returns a copy that uses the comparer, or null if the collection's type offers no way to create one.</summary>
    public static object? CopyWith(object collection, object comparer)
    {
        var type = collection.GetType();
        if (WrappedBy(collection) is { } wrapped)
        {
            return CopyWith(wrapped, comparer) is { } copy ? Activator.CreateInstance(type, copy) : null;
        }

        if (type.GetConstructors().FirstOrDefault(one => Accepts(one, collection, comparer)) is { } constructor)
        {
            return constructor.Invoke(Unwrapped, null, [collection, comparer], null);
        }

        if (type.GetMethods().FirstOrDefault(one => one.Name is "WithComparer" or "WithComparers" && Accepts(one, comparer)) is { } method)
        {
            return method.Invoke(collection, Unwrapped, null, [comparer], null);
        }

        var factory = FrozenFactories(type).FirstOrDefault(one => Accepts(one, collection, comparer));
        return factory?.Invoke(null, Unwrapped, null, [collection, comparer], null);
    }

    private static IEnumerable<MethodInfo> FrozenFactories(Type type)
    {
        var arguments = Sources.GetValue(type, FindSource)?.Property.DeclaringType!.GenericTypeArguments ?? [];
        return typeof(FrozenSet).GetMethods().Concat(typeof(FrozenDictionary).GetMethods())
            .Where(one => one.IsGenericMethod && one.GetGenericArguments().Length == arguments.Length)
            .Select(one => one.MakeGenericMethod(arguments))
            .Where(one => type.IsAssignableTo(one.ReturnType));
    }

    private static bool Accepts(MethodBase method, params object[] arguments)
    {
        var parameters = method.GetParameters();
        return parameters.Length == arguments.Length && parameters.All(one => one.ParameterType.IsInstanceOfType(arguments[one.Position]));
    }

    // A view of keys looks them up in its dictionary, which is its only field.
    private static object? DictionaryOfKeys(object? keys) =>
        keys is not null && Members.IsGeneric(keys.GetType(), typeof(Dictionary<,>.KeyCollection))
            ? Members.Of(keys.GetType())[0].Field.GetValue(keys)
            : null;

    private static PropertyInfo? FindWrapped(Type type)
    {
        var isWrapper = Members.IsGeneric(type, typeof(ReadOnlyCollection<>)) || Members.IsGeneric(type, typeof(ReadOnlySet<>))
            || Members.IsGeneric(type, typeof(ReadOnlyDictionary<,>));
        return isWrapper ? Array.Find(type.GetProperties(Members.Declared), static one => one.GetMethod!.IsFamily) : null;
    }

    private static Source? FindSource(Type type)
    {
        var property = type.GetProperties().FirstOrDefault(static one =>
            one.Name is "Comparer" or "KeyComparer" && one.PropertyType.IsGenericType && Members.IsOfFramework(one.DeclaringType!));
        if (property is null)
        {
            return null;
        }

        var standard = Members.IsGeneric(property.PropertyType, typeof(IComparer<>)) ? typeof(Comparer<>) : typeof(EqualityComparer<>);
        return new(property, standard.MakeGenericType(property.PropertyType.GenericTypeArguments).GetProperty("Default")!.GetValue(null)!);
    }

    private sealed record Source(PropertyInfo Property, object Default);
}
