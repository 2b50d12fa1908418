using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Builds the collections of one type through its own constructors and factory methods.</summary>
internal sealed class CollectionBuilder
{
    private static readonly ConcurrentDictionary<Type, CollectionBuilder> Builders = new();
    private static readonly Type[] Stacks = [typeof(Stack), typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>)];

    private readonly Type type;
    private readonly CollectionShape shape;
    private readonly bool isStack;
    private readonly MethodInfo? add;
    private readonly ConstructorInfo? empty;
    private readonly MethodBase? factory;
    private readonly Type[] elementTypes;

    private CollectionBuilder(Type type, CollectionShape shape)
    {
        this.type = type;
        this.shape = shape;
        isStack = Array.Exists(Stacks, one => CollectionShape.Is(type, one));
        Type[] parts = [shape.ValueType];
        elementTypes = parts;
        if (shape.KeyType is { } key)
        {
            parts = [key, shape.ValueType];
            elementTypes = [typeof(KeyValuePair<,>).MakeGenericType(parts), typeof(Tuple<,>).MakeGenericType(parts)];
        }

        add = FindAdd(parts);
        empty = type.GetConstructors().Where(static one => one.GetParameters().All(IsComparer))
            .MaxBy(static one => one.GetParameters().Length);
        factory = type.GetConstructors().Concat<MethodBase>(FindFactories()).Where(TakesItems)
            .MaxBy(static one => one.GetParameters().Length);
    }

    /// <summary>True if items can be added to an existing collection.</summary>
    public bool CanFill => add is not null && empty is not null;

    public static CollectionBuilder For(TypeShape shape) =>
        Builders.GetOrAdd(shape.Type, static (type, collection) => new(type, collection), shape.Collection!);

    public object CreateEmpty(object?[] comparers)
    {
        var collection = empty!.Invoke(ArgumentsOf(empty, [], comparers));

        // The constructor of a subclass may add initial items.
        if (collection is IEnumerable items && !Collections.IsEmpty(items))
        {
            Collections.TryClear(collection);
        }

        return collection;
    }

    public void Fill(object collection, List<Item> items)
    {
        foreach (var item in InOrderOfAdding(items))
        {
            add!.Invoke(collection, shape.KeyType is null ? [item.Value] : [item.Key, item.Value]);
        }
    }

    public object Create(List<Item> items, object?[] comparers) => factory switch
    {
        ConstructorInfo constructor => constructor.Invoke(ArgumentsOf(factory, items, comparers)),
        MethodInfo method => method.Invoke(null, ArgumentsOf(factory, items, comparers))!,
        _ => throw UnstorableValueException.Of(type),
    };

    public static void FillArray(Array array, List<Item> items)
    {
        var indexes = new int[array.Rank];
        foreach (var item in items)
        {
            array.SetValue(item.Value, indexes);
            for (var rank = array.Rank - 1; rank >= 0 && ++indexes[rank] == array.GetLength(rank); rank--)
            {
                indexes[rank] = 0;
            }
        }
    }

    private static bool IsComparer(ParameterInfo parameter) => Comparers.IsComparer(parameter.ParameterType);

    private IEnumerable<Item> InOrderOfAdding(List<Item> items) => isStack ? Enumerable.Reverse(items) : items;

    private MethodInfo? FindAdd(Type[] parts)
    {
        var standard = (parts.Length == 1 ? typeof(ICollection<>) : typeof(IDictionary<,>)).MakeGenericType(parts);
        var owner = type.IsAssignableTo(standard) ? standard : type;
        return owner.GetMethod("Add", parts) ?? owner.GetMethod("Enqueue", parts) ?? owner.GetMethod("Push", parts);
    }

    // By convention, ImmutableList<T> is created by the class ImmutableList, and F#'s list by ListModule.
    private IEnumerable<MethodInfo> FindFactories()
    {
        var name = type.Name.Split('`')[0];
        var companion = type.Assembly.GetType($"{type.Namespace}.{(name == "FSharpList" ? "ListModule" : name)}");
        foreach (var method in companion?.GetMethods(BindingFlags.Public | BindingFlags.Static) ?? [])
        {
            if ((method.Name is "CreateRange" or "OfSeq" or "CopyFrom" || method.Name == $"To{name}")
                && method.GetGenericArguments().Length == type.GenericTypeArguments.Length)
            {
                var closed = method.IsGenericMethod ? method.MakeGenericMethod(type.GenericTypeArguments) : method;
                if (closed.ReturnType == type)
                {
                    yield return closed;
                }
            }
        }
    }

    private bool TakesItems(MethodBase method) =>
        method.GetParameters().Where(static one => !IsComparer(one)).ToArray() is [var source] && ElementOf(source) is not null;

    private Type? ElementOf(ParameterInfo source) =>
        Array.Find(elementTypes, one => source.ParameterType.IsAssignableFrom(one.MakeArrayType()));

    private object?[] ArgumentsOf(MethodBase method, List<Item> items, object?[] comparers)
    {
        var next = 0;
        return Array.ConvertAll(
            method.GetParameters(), one => IsComparer(one) ? comparers.ElementAtOrDefault(next++) : ToArray(ElementOf(one)!, items));
    }

    private Array ToArray(Type element, List<Item> items)
    {
        var array = Array.CreateInstance(element, items.Count);
        var pair = shape.KeyType is null ? null : element.GetConstructors()[0];
        foreach (var (index, item) in InOrderOfAdding(items).Index())
        {
            array.SetValue(pair is null ? item.Value : pair.Invoke([item.Key, item.Value]), index);
        }

        return array;
    }
}
