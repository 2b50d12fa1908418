using System.Collections;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Decides whether a read fills the initial value of a member or replaces it. Filling is preferred, because it keeps what JSON does not
/// store, such as a dictionary's comparer or an event handler.
/// </summary>
internal static class InitialValues
{
    /// <summary>Returns whether the initial value can be filled, and clears it if it is a collection.</summary>
    public static bool PrepareToFill(JsonProperty property, IValueProvider getter, object target, object initial)
    {
        if (initial is ValueType or Array || SharedValues.IsShared(property, getter, target, initial))
        {
            return false;
        }

        if (!ObjectFields.Holds(target, initial))
        {
            // The getter computes its result or looks it up.
            return !property.Writable && initial is IEnumerable items && Collections.IsEmpty(items);
        }

        return Contracts.Of(initial.GetType()) switch
        {
            JsonArrayContract or JsonDictionaryContract => Collections.IsEmpty((IEnumerable)initial) || Collections.TryClear(initial),
            JsonObjectContract contract when property.Writable => !IsSubclass(initial, property) && !IsBuiltFromMembers(contract),
            _ => !property.Writable,
        };
    }

    // Newtonsoft.Json would keep the subclass even if the base class was stored.
    private static bool IsSubclass(object initial, JsonProperty property) =>
        !property.PropertyType!.IsAbstract && initial.GetType() != property.PropertyType;

    private static bool IsBuiltFromMembers(JsonObjectContract contract) =>
        Contracts.NeedsArguments(contract) && contract.CreatorParameters.Count > 0
        && contract.CreatorParameters.All(one => contract.Properties.GetClosestMatchProperty(one.PropertyName!) is { Ignored: false });
}
