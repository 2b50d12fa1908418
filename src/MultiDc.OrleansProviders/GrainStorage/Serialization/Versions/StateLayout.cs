using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>An object, struct or collection in a <see cref="StateLayout"/>.</summary>
internal sealed class StatePart(object value, TypeShape shape, long hash)
{
    public object Value => value;

    public TypeShape Shape => shape;

    /// <summary>Of the content that it had when the layout was taken.</summary>
    public long Hash => hash;

    /// <summary>The place is a member, or the hash of a dictionary's key. Other items have none, because they shift.</summary>
    public List<(object? Place, StatePart Part)> Children { get; } = [];

    public UnknownMember[] Unknown { get; set; } = [];
}

/// <summary>Where each object of a state was at one moment, and which unknown members it has. The grain changes it later.</summary>
internal sealed class StateLayout
{
    public StateLayout(TypeShapes shapes, object? state)
    {
        var matcher = new ItemMatcher(shapes);
        Add(state);

        // The list grows during the loop, so that a long chain needs no recursion.
        for (var i = 0; i < Parts.Count; i++)
        {
            foreach (var (place, value) in ValuesIn(shapes, matcher, Parts[i]))
            {
                if (Add(value) is { } child)
                {
                    Parts[i].Children.Add((place, child));
                }
            }
        }

        StatePart? Add(object? value)
        {
            if (value is null || Scalars.Includes(value.GetType()))
            {
                return null;
            }

            if (!Objects.TryGetValue(value, out var part))
            {
                part = new(value, shapes.Of(value.GetType()), matcher.HashOf(value));
                Parts.Add(part);
                if (value is not ValueType)
                {
                    Objects.Add(value, part);
                }
            }

            return part;
        }
    }

    /// <summary>The state itself comes first, and each other part follows its owner.</summary>
    public List<StatePart> Parts { get; } = [];

    /// <summary>The parts that have an identity.</summary>
    public Dictionary<object, StatePart> Objects { get; } = new(ReferenceEqualityComparer.Instance);

    private static IEnumerable<(object? Place, object? Value)> ValuesIn(TypeShapes shapes, ItemMatcher matcher, StatePart part)
    {
        var (shape, owner) = (part.Shape, part.Value);
        if (shape.Surrogate is { } surrogate)
        {
            yield return (shape, surrogate.ToContent(owner));
        }

        foreach (var item in shape.Collection?.Enumerate(owner) ?? [])
        {
            yield return (null, item.Key);
            yield return (item.Key is null ? null : matcher.HashOf(item.Key), item.Value);
        }

        foreach (var member in shape.Members)
        {
            var leadsIntoRuntime = member.Property is null && Platform.IsDotNet(member.Owner) && owner is not ValueType;
            if (leadsIntoRuntime || member.IsPresent?.Invoke(owner) == false)
            {
                continue;
            }

            // What a getter creates anew is reached through its field.
            var value = member.Get(owner);
            if (shapes.HoldsData(member, value) && (!member.IsComputed || ReferenceEquals(value, member.Get(owner))))
            {
                yield return (member, value);
            }
        }
    }
}
