using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>What a stored state has beyond what this version of its class can hold. The write that replaces it must keep that.</summary>
internal sealed class Remainder
{
    // One for an ordinary state. A transactional record has the committed state and each prepared one, with consecutive numbers.
    private readonly StateLayout[] layouts;
    private readonly long firstNumber;
    private readonly string? obstacle;

    private Remainder(StateLayout[] layouts, long firstNumber, string? obstacle, EnumTable enums)
    {
        this.layouts = layouts;
        this.firstNumber = firstNumber;
        this.obstacle = obstacle;
        Enums = enums;
    }

    public static Remainder None { get; } = new([], 0, null, EnumTable.Empty);

    /// <summary>The names of enum values that only another version has.</summary>
    public EnumTable Enums { get; }

    public static Remainder Of(TypeShapes shapes, object? state, StateRead read)
    {
        if (read.Unknown.Count == 0)
        {
            var enums = read.Enums?.Encountered ?? EnumTable.Empty;
            return enums.IsEmpty && read.Obstacle is null ? None : new([], 0, read.Obstacle, enums);
        }

        var (number, layouts) = LayoutsOf(shapes, state);
        var obstacle = read.Obstacle ?? Attach(shapes, layouts, read);
        if (read.Enums is { IsRenumbered: true })
        {
            obstacle ??= UnknownMemberException.Describe(read.Unknown[0].Member.Name, "it may hold an enum whose numbers have changed");
        }

        // An unknown member may hold any of the stored enums.
        return new(layouts, number, obstacle, read.StoredEnums is { } text ? EnumTable.Parse(text) : EnumTable.Empty);
    }

    /// <summary>Gives the unknown members to the objects of the changed state, and returns the remainder of that state.</summary>
    /// <exception cref="UnknownMemberException">They cannot be kept.</exception>
    public Remainder PassOn(TypeShapes shapes, object? state, StateWrite write)
    {
        if (obstacle is not null)
        {
            throw new UnknownMemberException(obstacle);
        }

        if (layouts.Length == 0)
        {
            return this;
        }

        var (number, next) = LayoutsOf(shapes, state);
        foreach (var (index, layout) in next.Index())
        {
            // Orleans prepares a copy of the state before it.
            var same = Array.Find(layouts, one => one.Parts.FirstOrDefault()?.Value == layout.Parts.FirstOrDefault()?.Value);
            var previous = index > 0 ? next[index - 1] : layouts[Math.Clamp(number - firstNumber - 1, 0, layouts.Length - 1)];
            Succession.PassOn(same ?? previous, layout);
            write.Add(layout);
        }

        Array.ForEach(next, write.RequireDistinctStructs);
        return write.HasUnknown || !Enums.IsEmpty ? new(write.HasUnknown ? next : [], number, null, Enums) : None;
    }

    private static (long FirstNumber, StateLayout[] Layouts) LayoutsOf(TypeShapes shapes, object? state)
    {
        if (state is null || !OrleansTypes.IsTransactionalState(state.GetType()))
        {
            return (0, [new(shapes, state)]);
        }

        var layouts = OrleansTransactions.StatesOf(state).Select(one => new StateLayout(shapes, one));
        return (OrleansTransactions.CommittedNumberOf(state), [.. layouts]);
    }

    // Returns why that is not possible, if it is not.
    private static string? Attach(TypeShapes shapes, StateLayout[] layouts, StateRead read)
    {
        var matcher = new ItemMatcher(shapes);
        StatePart[] parts = [.. layouts.SelectMany(static one => one.Parts)];
        var partsByKey = parts.ToLookup(one => KeyOf(one.Value));

        // The application's code may drop an object on purpose, or read into one that is not part of the state.
        var mayDropObjects = Array.Exists(
            parts,
            static one => one.Shape is { DeclaresConverter: true } or { HasCallback: true } or { Conversion: Conversion.Application });
        var owners = read.Unknown.GroupBy(static one => one.Owner, static one => one.Member, ReferenceEqualityComparer.Instance);
        foreach (var alike in owners.GroupBy(one => KeyOf(one.Key!), static one => one.ToArray()))
        {
            var (members, found) = (alike.First(), partsByKey[alike.Key].ToList());
            if (found.Count == 0 && !mayDropObjects)
            {
                return UnknownMemberException.Describe(members[0].Name, "a constructor or setter has replaced its object");
            }

            if (alike.Key.Object is null && (found.Count > alike.Count() || alike.Any(one => !UnknownMember.AreSame(one, members))))
            {
                return UnknownMemberException.Describe(members[0].Name, "two structs differ only in it");
            }

            found.ForEach(part => part.Unknown = members);
        }

        return null;

        PartKey KeyOf(object value) => value is ValueType ? new(null, value.GetType(), matcher.HashOf(value)) : new(value, null, 0);
    }

    private readonly record struct PartKey(object? Object, Type? Struct, long Hash)
    {
        public bool Equals(PartKey other) => Object == other.Object && Struct == other.Struct && Hash == other.Hash;

        public override int GetHashCode() => RuntimeHelpers.GetHashCode(Object) ^ Hash.GetHashCode();
    }
}
