using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>Gives each object of one write its unknown members, and verifies that an attempt has written all of them.</summary>
internal sealed class StateWrite(TypeShapes shapes)
{
    private Dictionary<object, UnknownMember[]>? ofObjects;

    // A struct has no identity, so it is recognized by its content.
    private Dictionary<(Type Type, long Hash), UnknownMember[]>? ofStructs;
    private HashSet<UnknownMember[]>? unwritten;

    /// <summary>The classes that the state contains.</summary>
    public HashSet<Type> Types { get; } = [];

    public bool HasUnknown => ofObjects is not null;

    /// <summary>The objects that have unknown members, without structs.</summary>
    public IEnumerable<object> Owners => ofObjects?.Keys ?? Enumerable.Empty<object>();

    private IEnumerable<UnknownMember[]> All => ofObjects is null ? [] : ofObjects.Values.Concat(ofStructs!.Values);

    private ItemMatcher Matcher => field ??= new(shapes);

    /// <summary>One of the unknown members. All have been read from the same stored state.</summary>
    public UnknownMember? FirstUnknown => All.FirstOrDefault()?[0];

    public void Add(StateLayout layout)
    {
        foreach (var part in layout.Parts.Where(static one => one.Unknown.Length > 0))
        {
            ofObjects ??= new(ReferenceEqualityComparer.Instance);
            ofStructs ??= [];
            if (part.Value is ValueType)
            {
                ofStructs.TryAdd((part.Shape.Type, part.Hash), part.Unknown);
            }
            else
            {
                ofObjects[part.Value] = part.Unknown;
            }
        }
    }

    /// <summary>Throws if two structs that look the same to this version must be written with different members.</summary>
    public void RequireDistinctStructs(StateLayout layout)
    {
        foreach (var part in layout.Parts.Where(static one => one.Value is ValueType))
        {
            if (ofStructs?.GetValueOrDefault((part.Shape.Type, part.Hash)) is { } members && !UnknownMember.AreSame(members, part.Unknown))
            {
                throw UnknownMemberException.Of(members[0], "two structs differ only in it");
            }
        }
    }

    public void BeginAttempt() => unwritten = HasUnknown ? [.. All] : null;

    /// <summary>The members that the caller must now write with the object.</summary>
    public UnknownMember[] TakeUnknown(object owner)
    {
        if (ofObjects is null)
        {
            return [];
        }

        var members = owner is ValueType
            ? ofStructs!.GetValueOrDefault((owner.GetType(), Matcher.HashOf(owner)))
            : ofObjects.GetValueOrDefault(owner);
        if (members is null)
        {
            return [];
        }

        unwritten!.Remove(members);
        return members;
    }

    public void EndAttempt()
    {
        if (unwritten?.FirstOrDefault() is { } members)
        {
            throw UnknownMemberException.Of(members[0], "its object is written by a converter");
        }
    }
}
