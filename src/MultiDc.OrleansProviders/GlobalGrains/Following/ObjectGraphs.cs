using System.Collections;
using System.Reflection;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>Compares two objects field by field. Unlike a serializer, it also sees the members that are not stored.</summary>
internal sealed class ObjectGraphs
{
    private readonly Stack<(object? One, object? Other)> open = new();
    private readonly Dictionary<object, object> partners = new(ReferenceEqualityComparer.Instance);

    public static bool AreEqual(object? one, object? other)
    {
        var graphs = new ObjectGraphs();
        graphs.open.Push((one, other));
        while (graphs.open.TryPop(out var pair))
        {
            if (!graphs.TryOpen(pair.One, pair.Other))
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsValue(object value) =>
        value.GetType().IsPrimitive || value is string or Enum or Uri or GrainReference or Delegate or MemberInfo or Pointer;

    // The fields of .NET's collections also depend on their history, such as their capacity.
    private static bool IsCollection(Type type) => type.IsAssignableTo(typeof(IEnumerable))
        && (type.IsArray || type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true);

    // False if the two differ. Otherwise their parts remain to be compared.
    private bool TryOpen(object? one, object? other)
    {
        if (ReferenceEquals(one, other))
        {
            return true;
        }

        if (one is null || one.GetType() != other?.GetType())
        {
            return false;
        }

        if (IsValue(one))
        {
            return one.Equals(other);
        }

        if (one is byte[] bytes)
        {
            return bytes.AsSpan().SequenceEqual((byte[])other);
        }

        if (one is not ValueType && !partners.TryAdd(one, other))
        {
            return partners[one] == other;
        }

        foreach (var type in GrainClasses.HierarchyOf(one.GetType()))
        {
            if (IsCollection(type))
            {
                return TryOpenItems((IEnumerable)one, (IEnumerable)other);
            }

            Array.ForEach(GrainClasses.FieldsOf(type), field => open.Push((field.GetValue(one), field.GetValue(other))));
        }

        return true;
    }

    private bool TryOpenItems(IEnumerable one, IEnumerable other)
    {
        object?[] items = [.. one.Cast<object?>()];
        object?[] others = [.. other.Cast<object?>()];
        foreach (var pair in items.Zip(others))
        {
            open.Push(pair);
        }

        return items.Length == others.Length;
    }
}
