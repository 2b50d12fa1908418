using System.Collections;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Tells whether the initial value of a member also belongs to others, as a static list does. A read must not change such a value. To find
/// out, it constructs a twin of the member's owner, and compares their values. A static can be replaced, so no twin outlives its read.
/// </summary>
internal static class SharedValues
{
    // Newtonsoft.Json passes no context to a value provider, and reads synchronously.
    [ThreadStatic]
    private static Dictionary<object, object?>? twins;

    /// <summary>Call this when a read ends.</summary>
    public static void Forget() => twins = null;

    public static bool IsShared(JsonProperty property, IValueProvider getter, object target, object initial)
    {
        if (TwinOf(target) is not { } twin || Contracts.TryGet(() => getter.GetValue(twin)) is not { } other)
        {
            // Nothing is known. Replacing the value is safe, but a member without a setter would lose what was stored.
            return property.Writable || (initial is IEnumerable items && !Collections.IsEmpty(items));
        }

        if (ReferenceEquals(initial, other) || (initial is IEnumerable && WrapSameCollection(initial, other)))
        {
            return true;
        }

        if (initial is not IEnumerable && initial.GetType() == other.GetType())
        {
            // The owner's initializer may have given this object a static value, which the object's own constructor does not.
            (twins ??= new(ReferenceEqualityComparer.Instance))[initial] = other;
        }

        return false;
    }

    private static object? TwinOf(object target)
    {
        if (twins is null || !twins.TryGetValue(target, out var twin))
        {
            twin = Contracts.Of(target.GetType()) is JsonObjectContract contract
                ? Contracts.ConstructLike(contract, target, sharesObjects: true)
                : null;
            (twins ??= new(ReferenceEqualityComparer.Instance))[target] = twin;
        }

        return twin;
    }

    private static bool WrapSameCollection(object one, object other)
    {
        if (one.GetType() != other.GetType())
        {
            return false;
        }

        foreach (var field in ObjectFields.CollectionFieldsOf(one.GetType()))
        {
            if (field.GetValue(one) is { } inner && ReferenceEquals(inner, field.GetValue(other)) && Collections.IsMutable(inner))
            {
                return true;
            }
        }

        return false;
    }
}
