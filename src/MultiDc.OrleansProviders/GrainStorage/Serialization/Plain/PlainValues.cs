using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Plain;

/// <summary>Looks at each value of one state whose declared types are all plain.</summary>
internal sealed class PlainValues(TypeShapes shapes)
{
    // A list takes two levels of JSON, and its reader accepts 64.
    private const int MaxDepth = 30;

    private readonly HashSet<object> seen = new(ReferenceEqualityComparer.Instance);

    public bool IsPlain(object? value, Type declared, int depth = 1)
    {
        if (value is null)
        {
            return true;
        }

        if (value is ValueType or string)
        {
            return PlainScalars.Survives(value);
        }

        if (value.GetType() != declared)
        {
            return false;
        }

        if (value is byte[])
        {
            return true;
        }

        // JSON does not keep the identity of a collection, nor that of an object in a cycle through constructors.
        if (depth > MaxDepth || (value is not Array { Length: 0 } && !seen.Add(value)))
        {
            return false;
        }

        var shape = shapes.Of(declared);
        return shape.Collection is { } collection ? HasPlainItems(collection, value, depth) : HasPlainMembers(shape, value, depth);
    }

    private bool HasPlainItems(CollectionShape shape, object collection, int depth)
    {
        if (!Array.TrueForAll(shape.ComparersOf(collection), static comparer => comparer is null))
        {
            return false;
        }

        foreach (var (key, value) in shape.Enumerate(collection))
        {
            if ((key is not null && !PlainScalars.SurvivesAsKey(key)) || !IsPlain(value, shape.ValueType, depth + 1))
            {
                return false;
            }
        }

        return true;
    }

    private bool HasPlainMembers(TypeShape shape, object owner, int depth)
    {
        foreach (var member in shape.Members)
        {
            if (!IsPlain(member.Get(owner), member.Type, depth + 1))
            {
                return false;
            }
        }

        return !shape.Constants.ContainsKey(owner);
    }
}
