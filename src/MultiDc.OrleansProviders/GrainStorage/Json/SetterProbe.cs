using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Decides whether to store the empty value of a property whose setter has code. Reading it calls the setter, which may record that the
/// property has been set, as in Protocol Buffers. So it is stored only if it overrides an initial value, or if the object has that record.
/// </summary>
internal sealed class SetterProbe
{
    private static readonly ConcurrentDictionary<(Type Owner, string Name), SetterProbe?> Probes = new();

    private readonly JsonObjectContract contract;
    private readonly IValueProvider property;
    private readonly object? empty;
    private readonly FieldInfo[] flags;

    private SetterProbe(JsonObjectContract contract, JsonProperty property)
    {
        this.contract = contract;
        this.property = property.ValueProvider!;
        var type = property.PropertyType!;
        empty = type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;
        var fields = ObjectFields.MembersOf(contract.UnderlyingType).OfType<FieldInfo>();
        flags = [.. fields.Where(static one => Scalars.Includes(one.FieldType) && !one.FieldType.IsArray)];
    }

    /// <summary>Null if the property can always be stored.</summary>
    public static SetterProbe? For(Type owner, JsonProperty property) =>
        Probes.GetOrAdd((owner, property.PropertyName!), static (key, one) => Create(key.Owner, one), property);

    public bool MustCall(object owner)
    {
        var value = property.GetValue(owner);
        var isDefault = Equals(value, empty);
        if (!isDefault && value is not ("" or IEnumerable<byte> and not byte[]))
        {
            return true;
        }

        if (Contracts.ConstructLike(contract, owner, sharesObjects: false) is not { } fresh
            || !Equals(value, Contracts.TryGet(() => property.GetValue(fresh))))
        {
            return true;
        }

        // A setter that throws for this value has never received it.
        return Contracts.TryGet(() => ChangesFlags(fresh, value) ? HasBeenCalled(owner, fresh, value) : !isDefault) is true;
    }

    private static SetterProbe? Create(Type owner, JsonProperty property)
    {
        if (property is not { Writable: true, Required: Newtonsoft.Json.Required.Default, NullValueHandling: null }
            || property.DefaultValueHandling == Newtonsoft.Json.DefaultValueHandling.Include || property.PropertyType!.IsByRefLike
            || Contracts.Of(owner) is not JsonObjectContract contract || Contracts.ParameterFor(contract, property) is not null)
        {
            return null;
        }

        var members = property.DeclaringType!.GetMember(property.UnderlyingName!, ObjectFields.Declared);
        var hasCode = members is [PropertyInfo { SetMethod: { } setter }] && !setter.IsDefined(typeof(CompilerGeneratedAttribute));
        return hasCode ? new(contract, property) : null;
    }

    // If calling the setter again would change nothing, its effects are already there. The object itself must not be touched.
    private bool HasBeenCalled(object owner, object twin, object? value)
    {
        foreach (var flag in flags)
        {
            flag.SetValue(twin, flag.GetValue(owner));
        }

        return !ChangesFlags(twin, value);
    }

    private bool ChangesFlags(object target, object? value)
    {
        var before = Array.ConvertAll(flags, flag => flag.GetValue(target));
        property.SetValue(target, value);
        return !flags.Select(flag => flag.GetValue(target)).SequenceEqual(before);
    }
}
