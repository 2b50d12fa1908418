using MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Extends contracts, so that a read reports the members that a class lacks, and a write puts them back.</summary>
internal static class UnknownJson
{
    /// <summary>False if the class collects such members itself, or belongs to .NET or Orleans.</summary>
    public static bool Applies(JsonObjectContract contract) =>
        contract is { ExtensionDataSetter: null, ExtensionDataGetter: null } && !Platform.Owns(contract.UnderlyingType);

    public static void ReportFrom(JsonObjectContract contract)
    {
        if (!Applies(contract))
        {
            return;
        }

        var getters = contract.Properties.Where(one => ShowsField(contract, one)).ToHashSet();
        contract.ExtensionDataValueType = typeof(JToken);
        contract.ExtensionDataSetter = (owner, name, value) =>
        {
            var property = contract.Properties.GetClosestMatchProperty(name);
            if (property is null ? name is not (EnumTable.Member or "$type") : getters.Contains(property))
            {
                JsonCall.Current.Skipped.Add(new(owner, contract, name, value as JToken, property));
            }
        };
    }

    public static void WriteWith(JsonObjectContract contract)
    {
        if (Applies(contract))
        {
            // Initial values must be read before any setter runs. Other members may refer to the objects of the known ones.
            contract.Properties.Insert(0, Hook("$first", static one => one.Section == ExactFormat.InitialFields));
            contract.Properties.Add(Hook("$last", static one => one.Section != ExactFormat.InitialFields));
        }
    }

    // An earlier version may have had a setter where this one has a private field of the same name.
    private static bool ShowsField(JsonObjectContract contract, JsonProperty property) =>
        property is { Ignored: false, Readable: true, Writable: false } && contract.Properties.Any(one =>
            one.PropertyName!.StartsWith(MemberNames.InitialMark) && MemberNames.AreAlike(one.PropertyName, property.PropertyName!)
            && property.PropertyType!.IsAssignableFrom(one.PropertyType));

    // A contract cannot have members that vary by object. So this one writes them when it is asked, and is then left out itself.
    private static JsonProperty Hook(string name, Func<JsonMember, bool> isDue) => new()
    {
        PropertyName = name,
        PropertyType = typeof(object),
        Readable = true,
        ShouldSerialize = owner =>
        {
            var call = JsonCall.Current;
            foreach (var member in call.Write!.TakeUnknown(owner).Cast<JsonMember>().Where(isDue))
            {
                call.UnknownWriter!.Write(member);
            }

            return false;
        },
    };

    /// <summary>For format 1, which is otherwise read as Orleans reads it.</summary>
    public sealed class ReportingResolver : DefaultContractResolver
    {
        protected override JsonObjectContract CreateObjectContract(Type objectType)
        {
            var contract = base.CreateObjectContract(objectType);
            ReportFrom(contract);

            // Newtonsoft.Json also reports a default that it has read and ignored, and fails if that was an object or an array.
            foreach (var property in contract.Properties)
            {
                if (property is { Ignored: false, Writable: true, DefaultValueHandling: null, PropertyType.IsValueType: true }
                    && Contracts.Of(property.PropertyType) is not JsonPrimitiveContract)
                {
                    property.DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include;
                    property.ValueProvider = new UnlessDefault(property.ValueProvider!, property.PropertyType);
                }
            }

            return contract;
        }
    }

    private sealed class UnlessDefault(IValueProvider inner, Type type) : IValueProvider
    {
        public object? GetValue(object target) => inner.GetValue(target);

        public void SetValue(object target, object? value)
        {
            if (!Equals(value, Activator.CreateInstance(type)))
            {
                inner.SetValue(target, value);
            }
        }
    }
}
