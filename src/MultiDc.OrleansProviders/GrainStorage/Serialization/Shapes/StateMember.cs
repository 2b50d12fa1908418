using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>How a member is restored.</summary>
internal enum MemberRole
{
    /// <summary>It has <c>[Id]</c>, or JSON restores it.</summary>
    Data,

    /// <summary>Nothing marks it, and it is visible from outside or is all that the class has.</summary>
    Exposed,

    /// <summary>Nothing marks it, and only its class sees it.</summary>
    Private,

    /// <summary>It has no setter, but JSON fills the object that it returns.</summary>
    Filled,
}

/// <summary>A field or property that is compared after a state has been read back.</summary>
internal sealed class StateMember(string name, Type type, Type owner, MemberRole role, IValueProvider getter)
{
    public string Name => name;

    public Type Type => type;

    public Type Owner => owner;

    public MemberRole Role => role;

    /// <summary>Null if Newtonsoft.Json does not see the member.</summary>
    public JsonProperty? Property { get; init; }

    /// <summary>Sets the member directly. Null if the member has no storage of its own that may be set.</summary>
    public JsonProperty? Storage { get; init; }

    public bool IsArgument { get; init; }

    /// <summary>True if it is a property whose getter has code.</summary>
    public bool IsComputed { get; init; }

    /// <summary>True if <c>GetHashCode</c> may fill it. Such a value is stored only if that fails, because it varies by process.</summary>
    public bool MayCacheHashCode { get; init; }

    /// <summary>Tells whether an object has this member in its state. Null if all have.</summary>
    public Predicate<object>? IsPresent { get; init; }

    public bool IsConverted => (Property?.Converter ?? Property?.ItemConverter) is { CanWrite: true };

    /// <summary>Null if the getter throws, as that of a failed result does. Its fields are compared separately.</summary>
    public object? Get(object target) => IsComputed ? TryGet(target) : getter.GetValue(target);

    private object? TryGet(object target) => Contracts.TryGet(() => getter.GetValue(target));
}
