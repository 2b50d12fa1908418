using System.Collections.Concurrent;
using System.Reflection;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Finds the objects that another object holds in its fields, without running its code.</summary>
internal static class ObjectFields
{
    public const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();

    /// <summary>The instance members of a type, including the private members of its base classes.</summary>
    public static IEnumerable<MemberInfo> MembersOf(Type? type) =>
        type is null ? [] : type.GetMembers(Declared).Concat(MembersOf(type.BaseType));

    /// <summary>The values of the fields that can hold an object. The internals of .NET's own classes are left out.</summary>
    public static IEnumerable<object> ValuesOf(object owner) =>
        Fields.GetOrAdd(owner.GetType(), FindFields).Select(one => one.GetValue(owner)).OfType<object>();

    public static bool Holds(object owner, object value, int depth = 3) =>
        ValuesOf(owner).Contains(value, ReferenceEqualityComparer.Instance)
        || (depth > 1 && ValuesOf(owner).Any(inner => Holds(inner, value, depth - 1)));

    private static FieldInfo[] FindFields(Type type) =>
    [
        .. MembersOf(type).OfType<FieldInfo>().Where(static one =>
            !one.FieldType.IsValueType && one.FieldType != typeof(string) && one.DeclaringType!.Namespace?.Split('.')[0] != "System"),
    ];
}
