using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>
/// Decides how an exact copy departs from ordinary JSON. It begins with constructors and setters alone, and learns from each attempt, so
/// that a private field is set directly only if the state would differ without that.
/// </summary>
internal sealed class ExactPlan
{
    private readonly HashSet<StateMember> direct = [];
    private readonly HashSet<StateMember> late = [];
    private readonly HashSet<StateMember> excluded = [];
    private readonly HashSet<TypeShape> byFields = [];

    /// <summary>If false, a collection with the default comparer gets that of its initializer, which a later version may add.</summary>
    public bool StoresDefaultComparers { get; private set; }

    /// <summary>The private fields that are stored although nothing marks them as data.</summary>
    public IEnumerable<StateMember> PrivateFields =>
        direct.Where(one => one is { Property: null, Role: not MemberRole.Data } && !Excludes(one));

    public bool SetsDirectly(StateMember member) => direct.Contains(member);

    public bool SetsLate(StateMember member) => late.Contains(member);

    /// <summary>True if the member cannot be stored. The check then shows whether a constructor or setter restores it.</summary>
    public bool Excludes(StateMember member) => excluded.Contains(member);

    public bool RestoresByFields(TypeShape shape)
    {
        if (byFields.Contains(shape))
        {
            return true;
        }

        if (shape.Kind is ShapeKind.Object or ShapeKind.Collection && shape.Conversion == Conversion.Library)
        {
            // A type converter may return a shared instance, whose fields must not be set.
            return Array.Exists(shape.Members, direct.Contains);
        }

        if (shape.Kind != ShapeKind.Object || shape.Conversion == Conversion.Application)
        {
            return false;
        }

        return shape.Contract is not JsonObjectContract
            || (shape.Type.IsValueType && Array.TrueForAll(shape.Members, static one => one.Property is null));
    }

    /// <summary>Changes the plan to avoid an exception. False if nothing is left to try.</summary>
    public bool Avoid(ExactCursor failure)
    {
        // The initializer's comparer may take two keys for one.
        if (failure.Running?.Collection?.KeyType is not null && StoreDefaultComparers())
        {
            return true;
        }

        if (failure.Running is { } shape && CanRestoreByFields(shape) && byFields.Add(shape))
        {
            return true;
        }

        return failure.Path.Members.FirstOrDefault(static one => one.Role != MemberRole.Data) is { } optional && excluded.Add(optional);
    }

    /// <summary>Changes the plan for fields whose stored value was not the initial one after all. False if there are none.</summary>
    public bool Avoid(HashSet<StateMember> restored)
    {
        var before = direct.Count;
        direct.UnionWith(restored);
        return direct.Count > before;
    }

    /// <summary>Changes the plan to avoid differences. False if nothing is left to try.</summary>
    public bool Avoid(List<Difference> differences)
    {
        var hasChanged = differences.Exists(static one => one.Cause == Cause.Comparer) && StoreDefaultComparers();
        foreach (var difference in differences.Where(static one => one.Severity > Severity.Expected && !one.Path.IsConverted))
        {
            if (difference.Cause == Cause.Callback)
            {
                hasChanged |= late.Add(difference.Path.Members.First());
            }

            hasChanged |= SetDirectly(difference.Path);
        }

        if (hasChanged)
        {
            return true;
        }

        // A private helper object that comes back without its services or callbacks is worse than none.
        foreach (var difference in differences.Where(static one => one.Cause is Cause.Value or Cause.Resource && !one.Path.IsConverted))
        {
            var members = difference.Path.Members;
            if (!members.Any(Excludes)
                && members.FirstOrDefault(one => one.Role == MemberRole.Private && direct.Contains(one)) is { } helper)
            {
                hasChanged |= excluded.Add(helper);
            }
        }

        return hasChanged;
    }

    private static bool CanRestoreByFields(TypeShape shape) =>
        shape.Kind is ShapeKind.Object or ShapeKind.Collection && shape.Conversion != Conversion.Application
        && !(shape.IsPlatform && !shape.Type.IsValueType);

    private bool StoreDefaultComparers()
    {
        var isNew = !StoresDefaultComparers;
        StoresDefaultComparers = true;
        return isNew;
    }

    private bool SetDirectly(StatePath path)
    {
        var hasChanged = false;
        var isInnermost = true;
        foreach (var member in path.Members.Where(static one => one.Storage is not null))
        {
            // The outer members that JSON restores already lead to the value.
            if (isInnermost || member.Property is not { Writable: true })
            {
                hasChanged |= direct.Add(member);
            }

            isInnermost = false;
        }

        return hasChanged;
    }
}
