using System.Collections;
using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Decides whether a read fills the initial value of a member or replaces it. Filling is preferred, because it keeps what JSON does not
/// store, such as a dictionary's comparer or an event handler.
/// </summary>
internal sealed class InitialValues
{
    private readonly ConcurrentDictionary<JsonObjectContract, object?> samples = new();

    // Everything that the samples hold. If another instance holds one of these too, it is static and must not be changed.
    private readonly ConcurrentDictionary<object, bool> sampled = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns whether the initial value can be filled, and clears it if it is a collection.</summary>
    public bool PrepareToFill(JsonObjectContract owner, JsonProperty property, object target, object initial)
    {
        samples.GetOrAdd(owner, contract => Contracts.FromNewInstance(contract, Remember));
        if (initial is ValueType || sampled.ContainsKey(initial))
        {
            return false;
        }

        if (!ObjectFields.Holds(target, initial))
        {
            // The getter computes its result or looks it up.
            return !property.Writable && initial is IEnumerable items && IsEmpty(items);
        }

        return Contracts.Of(initial.GetType()) switch
        {
            JsonArrayContract or JsonDictionaryContract => IsEmpty((IEnumerable)initial) || TryClear(initial),
            JsonObjectContract contract when property.Writable => !IsSubclass(initial, property) && !IsBuiltFromMembers(contract),
            _ => !property.Writable,
        };
    }

    private static bool IsEmpty(IEnumerable items) => !items.Cast<object>().Any();

    // Newtonsoft.Json would keep the subclass even if the base class was stored.
    private static bool IsSubclass(object initial, JsonProperty property) =>
        !property.PropertyType!.IsAbstract && initial.GetType() != property.PropertyType;

    private static bool IsBuiltFromMembers(JsonObjectContract contract) =>
        Contracts.NeedsArguments(contract) && contract.CreatorParameters.Count > 0
        && contract.CreatorParameters.All(one => contract.Properties.GetClosestMatchProperty(one.PropertyName!) is { Ignored: false });

    private static bool TryClear(object collection)
    {
        var type = Array.Find(collection.GetType().GetInterfaces(), static one => one.Name == typeof(ICollection<>).Name);
        if (type?.GetProperty(nameof(IList.IsReadOnly))?.GetValue(collection) is not false)
        {
            return false;
        }

        type.GetMethod(nameof(IList.Clear))!.Invoke(collection, null);
        return true;
    }

    private object Remember(object sample)
    {
        var pending = new Stack<object>([sample]);
        while (pending.TryPop(out var next))
        {
            foreach (var value in ObjectFields.ValuesOf(next).Where(value => sampled.TryAdd(value, true)))
            {
                pending.Push(value);
            }
        }

        return sample;
    }
}
