using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using static MultiDc.OrleansProviders.Queries.Fingerprints.ApplicationCode;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>The values that the relevant code finds in static fields, captured variables and the serializer's settings.</summary>
internal sealed partial class SelectorSlice
{
    // Settings and collections can contain themselves.
    private const int MaxDepth = 6;
    private const int MaxObjects = 10_000;

    private readonly Queue<FieldInfo> statics = [];
    private readonly List<(object Owner, HashSet<FieldInfo> Described)> objects = [];
    private readonly HashSet<object> seenObjects = new(ReferenceEqualityComparer.Instance);

    private static bool IsSettings(Type type) => type.Namespace is { } space
        && (space.StartsWith("Newtonsoft.Json", StringComparison.Ordinal)
            || space.StartsWith("System.Text.Json", StringComparison.Ordinal));

    // Enumerating a query would run it, and a concurrent collection is a cache.
    private static bool IsTable(Type type) => type.Namespace != "System.Collections.Concurrent" && Array.Exists(
        type.GetInterfaces(), static one => one == typeof(ICollection) || DefinitionOf(one) == typeof(ICollection<>));

    // The class that .NET chooses for a frozen collection, for example, changes between its versions.
    private static Type TypeOf(object value) => IsTable(value.GetType()) ? TypeShape.PublicBaseOf(value.GetType()) : value.GetType();

    private void DescribeValues()
    {
        while (statics.TryDequeue(out var field))
        {
            if (!storedBySelector.Contains(field))
            {
                DescribeStatic(field);
            }
        }

        foreach (var (owner, described) in objects.ToArray())
        {
            for (var type = owner.GetType(); code.Has(type); type = type.BaseType!)
            {
                var fields = InOrder(type.GetFields(Declared)).Where(field => HasRelevantValue(field) && described.Add(field));
                lines.AddRange([.. fields.Select(field => $"#{numbers[DefinitionOf(field)]} = {TextOf(field.GetValue(owner))}")]);
            }
        }
    }

    // The fields that begin with <>9 cache lambdas.
    private bool HasRelevantValue(FieldInfo field) => !field.IsStatic && numbers.ContainsKey(DefinitionOf(field))
        && !storedBySelector.Contains(DefinitionOf(field)) && !field.Name.StartsWith("<>9", StringComparison.Ordinal);

    private void DescribeStatic(FieldInfo field)
    {
        // The field of a generic type has another value for each type argument.
        var value = field.DeclaringType!.ContainsGenericParameters ? new() : Read(() => field.GetValue(null));
        var text = TextOf(value);
        lines.Add($"#{numbers[field]} = {text}");

        // Of an object such as a Lazy, only the type is known, so the code that creates it must stand in for its content.
        if (value is not null && !code.Has(value.GetType()) && text == NameOf(TypeOf(value))
            && field.DeclaringType.TypeInitializer is { } initializer)
        {
            lines.Add(NameOf(initializer));
        }
    }

    // If a value cannot be read here, the code that needs it fails too, and reports the exception.
    private static object? Read(Func<object?> read)
    {
        try
        {
            return read();
        }
        catch (Exception exception) when (exception is TargetInvocationException or TypeInitializationException)
        {
            return "unavailable";
        }
    }

    private string TextOf(object? value, int depth = 0)
    {
        switch (value)
        {
            case null:
                return "null";
            case Regex pattern:
                return $"'{pattern}' {(int)pattern.Options}";
            case StringComparer when Comparers.NameOf(value) is { } comparer:
                return comparer;
            case string or bool or CultureInfo or TimeZoneInfo:
                return $"'{value}'";
            case DateTime or DateTimeOffset or TimeOnly:
                return ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture);
            case IFormattable formattable when value is Enum || !code.Has(value.GetType()):
                return formattable.ToString(value is Enum ? "D" : null, CultureInfo.InvariantCulture);
            case Type named:
                return NameOf(named);
            case MemberInfo member:
                usesReflection = true;
                return member.Name;
            case Delegate function when depth < MaxDepth:
                var calls = function.GetInvocationList().Select(one => $"{NameOf(one.Method)} {TextOf(one.Target, depth + 1)}");
                return string.Join(' ', calls);
        }

        var type = value.GetType();
        if (code.Has(type) && objects.Count < MaxObjects && seenObjects.Add(value))
        {
            objects.Add((value, []));
        }

        return NameOf(TypeOf(value)) + (depth < MaxDepth ? string.Join(',', PartsOf(value, type, depth + 1)) : "");
    }

    private IEnumerable<string> ComparersOf(object table, int depth) =>
        from property in InOrder(table.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance))
        where Comparers.IsComparer(property.PropertyType) && property.GetIndexParameters().Length == 0
        let comparer = Read(() => property.GetValue(table))
        where !Equals(comparer, Comparers.DefaultOf(property.PropertyType))
        select TextOf(comparer, depth);

    private IEnumerable<string> PartsOf(object value, Type type, int depth)
    {
        if (value is ITuple tuple)
        {
            return Enumerable.Range(0, tuple.Length).Select(at => TextOf(tuple[at], depth));
        }

        if (value is IEnumerable items && IsTable(type))
        {
            // The order of a hash table can differ between processes.
            var texts = items.Cast<object?>().Select(item => TextOf(item, depth));
            return (value is IList ? texts : texts.Order(StringComparer.Ordinal)).Concat(ComparersOf(value, depth));
        }

        if (!IsSettings(type) && DefinitionOf(type) != typeof(KeyValuePair<,>))
        {
            return [];
        }

        // The first use of System.Text.Json's options changes these three.
        return from property in InOrder(type.GetProperties(BindingFlags.Public | BindingFlags.Instance))
               where property.CanRead && property.GetIndexParameters().Length == 0 && !property.PropertyType.IsByRefLike
               where property.Name is not (nameof(JsonSerializerOptions.IsReadOnly) or nameof(JsonSerializerOptions.TypeInfoResolver)
                   or nameof(JsonSerializerOptions.TypeInfoResolverChain))
               select TextOf(Read(() => property.GetValue(value)), depth);
    }
}
