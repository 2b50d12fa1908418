using System.Reflection;
using System.Runtime.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Stj = System.Text.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// The non-public members with <c>[Id]</c>, which Newtonsoft.Json does not see. One may be data or a cache, and nothing tells which.
/// So a state whose hidden members would change is neither rejected nor truncated, but stored with them.
/// </summary>
internal static class HiddenMembers
{
    // Orleans' own types rebuild their private members, and an application could not change them.
    public static bool HasId(MemberInfo member) => member.IsDefined(typeof(IdAttribute)) && !Platform.IsOrleans(member.DeclaringType!);

    public static bool IsState(MemberInfo member) => HasId(member) && !IsIgnored(member) && !IsBehindIgnoredProperty(member);

    /// <summary>Appends them to a contract. They come last, so that an object is first written under its visible member.</summary>
    public static void AddTo(JsonObjectContract contract)
    {
        var visible = contract.Properties.Select(static one => one.UnderlyingName).ToHashSet();
        var getters = contract.Properties.Where(static one => one is { Ignored: false, Readable: true })
            .Select(static one => one.ValueProvider!).ToArray();
        foreach (var member in ObjectFields.MembersOf(contract.UnderlyingType))
        {
            if (member is FieldInfo or PropertyInfo { CanRead: true, CanWrite: true } && !visible.Contains(member.Name) && IsState(member))
            {
                var provider = new ReflectionValueProvider(member);
                contract.Properties.AddProperty(new()
                {
                    // Names are matched without regard to case, so "count" alone would set "Count".
                    PropertyName = $"{member.DeclaringType!.Name}.{member.Name}",
                    PropertyType = (member as FieldInfo)?.FieldType ?? ((PropertyInfo)member).PropertyType,
                    DeclaringType = member.DeclaringType,
                    UnderlyingName = member.Name,
                    ValueProvider = provider,
                    ShouldSerialize = owner => !IsExposed(provider.GetValue(owner), owner, getters),
                    Readable = true,
                    Writable = true,
                });
            }
        }
    }

    // Such an object is stored under the visible member. Reading it twice would clear it.
    private static bool IsExposed(object? value, object owner, IValueProvider[] getters) =>
        value is not (null or string) && Array.Exists(getters, getter => ReferenceEquals(getter.GetValue(owner), value));

    public static bool IsIgnored(MemberInfo member) =>
        member.IsDefined(typeof(JsonIgnoreAttribute))
        || member.GetCustomAttribute<Stj.JsonIgnoreAttribute>() is { Condition: Stj.JsonIgnoreCondition.Always }
        || member.IsDefined(typeof(IgnoreDataMemberAttribute)) || member.IsDefined(typeof(NonSerializedAttribute));

    public static bool IsBehindIgnoredProperty(MemberInfo member) => Array.Exists(
        member.DeclaringType!.GetProperties(ObjectFields.Declared),
        property => IsIgnored(property) && MemberNames.IsBehind(member.Name, property.Name));
}
