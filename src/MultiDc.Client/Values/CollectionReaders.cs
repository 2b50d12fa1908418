using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Client.Values;

/// <summary>Reads the collections of .NET that System.Text.Json writes, but cannot create.</summary>
internal sealed class CollectionReaders : JsonConverterFactory
{
    private static readonly Dictionary<Type, MethodInfo> Creators = typeof(Create).GetMethods(BindingFlags.Public | BindingFlags.Static)
        .ToDictionary(static method => DefinitionOf(method.ReturnType));

    public override bool CanConvert(Type typeToConvert) => Creators.ContainsKey(DefinitionOf(typeToConvert));

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        var method = Creators[DefinitionOf(typeToConvert)];
        var create = method.IsGenericMethod ? method.MakeGenericMethod(typeToConvert.GenericTypeArguments) : method;
        var reader = typeof(Reader<,>).MakeGenericType(create.GetParameters()[0].ParameterType, typeToConvert);
        return (JsonConverter)Activator.CreateInstance(reader, create)!;
    }

    private static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    // Each method takes what JSON can read, and returns one type of collection.
    private static class Create
    {
        public static ReadOnlyCollection<T> ReadOnly<T>(List<T> items) => new(items);

        public static ReadOnlySet<T> ReadOnly<T>(HashSet<T> items) => new(items);

        public static ReadOnlyObservableCollection<T> ReadOnly<T>(ObservableCollection<T> items) => new(items);

        public static ReadOnlyDictionary<TKey, T> ReadOnly<TKey, T>(Dictionary<TKey, T> entries)
            where TKey : notnull => new(entries);

        public static FrozenSet<T> Frozen<T>(List<T> items) => items.ToFrozenSet();

        public static FrozenDictionary<TKey, T> Frozen<TKey, T>(Dictionary<TKey, T> entries)
            where TKey : notnull => entries.ToFrozenDictionary();

        public static ArraySegment<T> Segment<T>(List<T> items) => new([.. items]);

        public static BitArray Bits(bool[] bits) => new(bits);

        public static ConcurrentBag<T> Bag<T>(List<T> items) => [.. items];

        public static IOrderedEnumerable<T> Ordered<T>(List<T> items) => new OrderedList<T>(items);

        public static IQueryable<T> Query<T>(List<T> items) => items.AsQueryable();

        public static IOrderedQueryable<T> OrderedQuery<T>(List<T> items) => new EnumerableQuery<T>(new OrderedList<T>(items));

        public static Dictionary<TKey, T?>.KeyCollection Keys<TKey, T>(List<TKey> keys)
            where TKey : notnull => keys.ToDictionary(static key => key, static _ => default(T)).Keys;

        public static ReadOnlyDictionary<TKey, T?>.KeyCollection ReadOnlyKeys<TKey, T>(List<TKey> keys)
            where TKey : notnull => keys.ToDictionary(static key => key, static _ => default(T)).AsReadOnly().Keys;

        // The comparer is not stored, so the keys are sorted by their places.
        public static SortedDictionary<TKey, T?>.KeyCollection SortedKeys<TKey, T>(List<TKey> keys)
            where TKey : notnull
        {
            var places = keys.Index().ToDictionary(static one => one.Item, static one => one.Index);
            var order = Comparer<TKey>.Create((a, b) => places.GetValueOrDefault(a, -1) - places.GetValueOrDefault(b, -1));
            return new SortedDictionary<TKey, T?>(keys.ToDictionary(static key => key, static _ => default(T)), order).Keys;
        }

        public static Dictionary<TKey, T>.ValueCollection Values<TKey, T>(List<T> values)
            where TKey : notnull => WithOneKey<TKey, T>(values).Values;

        public static ReadOnlyDictionary<TKey, T>.ValueCollection ReadOnlyValues<TKey, T>(List<T> values)
            where TKey : notnull => WithOneKey<TKey, T>(values).AsReadOnly().Values;

        public static SortedDictionary<TKey, T>.ValueCollection SortedValues<TKey, T>(List<T> values)
            where TKey : notnull =>
            new SortedDictionary<TKey, T>(WithOneKey<TKey, T>(values), Comparer<TKey>.Create(static (_, _) => 1)).Values;

        // A view of values needs a dictionary, but never shows its keys. So one key serves for all, and never equals itself.
        private static Dictionary<TKey, T> WithOneKey<TKey, T>(List<T> values)
            where TKey : notnull
        {
            var (key, hash) = ((TKey)(typeof(TKey) == typeof(string) ? "" : RuntimeHelpers.GetUninitializedObject(typeof(TKey))), 0);
            return values.ToDictionary(_ => key, EqualityComparer<TKey>.Create(static (_, _) => false, _ => hash++));
        }
    }

    private sealed class OrderedList<T>(List<T> items) : List<T>(items), IOrderedEnumerable<T>
    {
        public IOrderedEnumerable<T> CreateOrderedEnumerable<TKey>(Func<T, TKey> keySelector, IComparer<TKey>? comparer, bool descending) =>
            throw new NotSupportedException("A stored query has its order, but not the keys that it was sorted by. Call OrderBy again.");
    }

    private sealed class Reader<TStored, T>(MethodInfo method) : JsonConverter<T>
    {
        private readonly Func<TStored, T> create = method.CreateDelegate<Func<TStored, T>>();

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            create(JsonSerializer.Deserialize<TStored>(ref reader, options) ?? throw new JsonException());

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, WholeValues.Options);
    }
}
