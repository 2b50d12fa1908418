using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>An item of a collection. Only those of a dictionary or a priority queue have a key.</summary>
internal readonly record struct Item(object? Key, object? Value);

/// <summary>Gets the items and comparers of the collections of one type.</summary>
internal sealed class CollectionShape
{
    private static readonly Type[] OrderedByHash =
    [
        typeof(ConcurrentBag<>), typeof(ConcurrentDictionary<,>), typeof(ImmutableHashSet<>), typeof(ImmutableDictionary<,>),
        typeof(FrozenSet<>), typeof(FrozenDictionary<,>), typeof(Hashtable), typeof(System.Collections.Specialized.HybridDictionary),
        typeof(System.Collections.Specialized.StringDictionary),
    ];

    private readonly Func<object, IEnumerable<Item>> read = ReadSequence;
    private readonly Func<object, bool>? findsKeys;
    private readonly ComparerSlot[] comparers;
    private readonly object? unset;

    public CollectionShape(Type type)
    {
        var element = type.GetElementType() ?? ArgumentsOf(type, typeof(IEnumerable<>))?[0] ?? typeof(object);
        ValueType = element;
        var pair = ArgumentsOf(type, typeof(IDictionary<,>)) ?? ArgumentsOf(type, typeof(IReadOnlyDictionary<,>))
            ?? ArgumentsOf(type, typeof(PriorityQueue<,>));
        if (pair is not null)
        {
            KeyType = pair[0];
            ValueType = pair[1];
            read = typeof(CollectionShape).GetMethod(nameof(ReadPairs), BindingFlags.Static | BindingFlags.NonPublic)!
                .MakeGenericMethod(pair).CreateDelegate<Func<object, IEnumerable<Item>>>();
        }
        else if (type.IsAssignableTo(typeof(IDictionary)))
        {
            KeyType = typeof(object);
            read = ReadEntries;
        }

        // A custom collection may enumerate a hash table that it wraps. If it does not, its fields show a change of order.
        var isCustom = !type.IsArray && !Platform.IsDotNet(type)
            && ObjectFields.CollectionFieldsOf(type).Any(static one => IsHashed(one.FieldType));
        IsUnordered = isCustom || IsHashed(type);
        var key = pair?[0] ?? ArgumentsOf(type, typeof(ISet<>))?[0];
        if (key is not null && !Scalars.Includes(key))
        {
            findsKeys = typeof(CollectionShape).GetMethod(nameof(FindsKeys), BindingFlags.Static | BindingFlags.NonPublic)!
                .MakeGenericMethod(key, ValueType).CreateDelegate<Func<object, bool>>();
        }

        comparers = FindComparers(type);
        unset = type.IsValueType ? RuntimeHelpers.GetUninitializedObject(type) : null;
        StoredType = IsView(type) ? typeof(List<>).MakeGenericType(element) : TypeShape.PublicBaseOf(type);
    }

    public Type? KeyType { get; }

    public Type ValueType { get; }

    public Type StoredType { get; }

    /// <summary>True if an equal collection can enumerate its items in another order.</summary>
    public bool IsUnordered { get; }

    public static bool IsPriorityQueue(Type type) => Is(type, typeof(PriorityQueue<,>));

    /// <summary>True if the type is, inherits or implements the other, which may be a generic definition.</summary>
    public static bool Is(Type type, Type definition) => type.IsAssignableTo(definition) || ArgumentsOf(type, definition) is not null;

    /// <summary>True for the default of a struct such as <c>ImmutableArray</c>, which cannot be enumerated.</summary>
    public bool IsUnset(object collection) => unset is not null && RuntimeHelpers.Equals(unset, collection);

    /// <summary>Does not copy the items, so that a caller can stop early in a collection of any size.</summary>
    public IEnumerable<Item> Enumerate(object collection) => IsUnset(collection) ? [] : read(collection);

    /// <summary>At most that many of the first items.</summary>
    public List<Item> ItemsOf(object collection, int limit = int.MaxValue)
    {
        var items = new List<Item>(IsUnset(collection) ? 0 : Math.Min(limit, (collection as ICollection)?.Count ?? 0));
        using var all = Enumerate(collection).GetEnumerator();
        while (items.Count < limit && all.MoveNext())
        {
            items.Add(all.Current);
        }

        return items;
    }

    /// <summary>The comparer of the keys, and then that of the values, if the collection has them. Null stands for the default.</summary>
    public object?[] ComparersOf(object collection) => comparers.Length == 0 ? [] : [.. comparers.Select(slot => slot.Get(collection))];

    /// <summary>False for a set or dictionary in which the lookup of one of its own keys fails.</summary>
    public bool FindsItsKeys(object collection) => findsKeys?.Invoke(collection) != false;

    private static bool FindsKeys<TKey, TValue>(object collection) => collection switch
    {
        ISet<TKey> set => set.All(set.Contains),
        IDictionary<TKey, TValue> dictionary => dictionary.Keys.All(dictionary.ContainsKey),
        _ => true,
    };

    private static bool IsHashed(Type type) => Array.Exists(OrderedByHash, one => Is(type, one));

    // The application knows a query, a collection expression or the keys of a dictionary only by an interface.
    private static bool IsView(Type type)
    {
        if (type.IsArray || Is(type, typeof(IGrouping<,>)) || Is(type, typeof(ILookup<,>)))
        {
            return false;
        }

        return type.Name.StartsWith('<') || (Platform.IsDotNet(type) && !TypeShape.PublicBaseOf(type).IsPublic);
    }

    private static Type[]? ArgumentsOf(Type? type, Type definition)
    {
        if (type is null)
        {
            return null;
        }

        var match = type.GetInterfaces().Prepend(type)
            .FirstOrDefault(one => one.IsGenericType && one.GetGenericTypeDefinition() == definition);
        return match?.GenericTypeArguments ?? ArgumentsOf(type.BaseType, definition);
    }

    private static ComparerSlot[] FindComparers(Type type)
    {
        if (IsView(type))
        {
            return [];
        }

        MemberInfo[] members =
        [
            .. ObjectFields.MembersOf(TypeShape.PublicBaseOf(type))
                .Where(static one => Platform.IsDotNet(one.DeclaringType!) && !one.IsDefined(typeof(ObsoleteAttribute)))
                .OrderBy(static one => one.Name, StringComparer.Ordinal),
        ];
        ComparerSlot[] properties =
        [
            .. members.OfType<PropertyInfo>()
                .Where(static one => Comparers.IsComparer(one.PropertyType) && one.GetMethod is { IsPublic: true } or { IsFamily: true })
                .Select(static one => new ComparerSlot(one, one.PropertyType)),
        ];
        if (properties.Length > 0)
        {
            return properties;
        }

        var fields = members.OfType<FieldInfo>().Where(static one => Comparers.IsComparer(one.FieldType));
        return [.. fields.Select(static one => new ComparerSlot(one, one.FieldType))];
    }

    private static IEnumerable<Item> ReadSequence(object collection)
    {
        foreach (var value in (IEnumerable)collection)
        {
            yield return new(null, value);
        }
    }

    private static IEnumerable<Item> ReadEntries(object collection)
    {
        foreach (DictionaryEntry entry in (IDictionary)collection)
        {
            yield return new(entry.Key, entry.Value);
        }
    }

    private static IEnumerable<Item> ReadPairs<TKey, TValue>(object collection)
    {
        if (collection is PriorityQueue<TKey, TValue> queue)
        {
            return queue.UnorderedItems.Select(static one => new Item(one.Element, one.Priority));
        }

        return ((IEnumerable<KeyValuePair<TKey, TValue>>)collection).Select(static one => new Item(one.Key, one.Value));
    }

    private sealed class ComparerSlot(MemberInfo member, Type type)
    {
        private readonly ReflectionValueProvider getter = new(member);
        private readonly object? usual = Comparers.DefaultOf(type);

        public object? Get(object collection)
        {
            var comparer = getter.GetValue(collection);
            var isUsual = comparer == usual || (type == typeof(IEqualityComparer<string>) && comparer == StringComparer.Ordinal);
            return isUsual ? null : comparer;
        }
    }
}
