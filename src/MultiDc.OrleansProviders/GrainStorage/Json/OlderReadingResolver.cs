using System.Collections;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Checks format 1. It reads as Orleans' serializer does, except that it leaves out the members for which that would fill a shared value.
/// </summary>
internal sealed class OlderReadingResolver(bool runsCallbacks) : NonBlockingResolver
{
    protected override JsonObjectContract CreateObjectContract(Type objectType)
    {
        var contract = base.CreateObjectContract(objectType);
        if (!runsCallbacks)
        {
            contract.OnDeserializedCallbacks.Clear();
        }

        foreach (var property in contract.Properties.Where(static one => one is { Ignored: false, Readable: true }))
        {
            var member = new Member(property, property.ValueProvider!);
            property.ValueProvider = member;
            property.ShouldDeserialize = target => !member.WouldFillShared(target);
        }

        return contract;
    }

    private sealed class Member(JsonProperty property, IValueProvider inner) : IValueProvider
    {
        public void SetValue(object target, object? value) => inner.SetValue(target, value);

        // After a constructor with arguments, Newtonsoft.Json does not ask ShouldDeserialize.
        public object? GetValue(object target) => WouldFillShared(target) ? null : inner.GetValue(target);

        public bool WouldFillShared(object target)
        {
            if (property.ObjectCreationHandling == ObjectCreationHandling.Replace
                || Contracts.TryGet(() => inner.GetValue(target)) is not { } initial || !IsFilled(initial)
                || !SharedValues.IsShared(property, inner, target, initial))
            {
                return false;
            }

            if (initial is IList { Count: > 0 })
            {
                throw new InvalidOperationException($"Reading {property.PropertyName} would append to a shared list.");
            }

            return true;
        }

        private static bool IsFilled(object initial) => initial is not ValueType && Contracts.Of(initial.GetType()) switch
        {
            JsonArrayContract or JsonDictionaryContract => Collections.IsMutable(initial),
            var contract => contract is JsonObjectContract,
        };
    }
}
