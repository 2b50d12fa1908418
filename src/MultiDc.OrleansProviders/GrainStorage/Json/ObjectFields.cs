using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Finds the objects that another object holds in its fields, without running its code.</summary>
internal static class ObjectFields
{
    public const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> CollectionFields = new();

    /// <summary>The instance members of a type, including the private members of its base classes.</summary>
    public static IEnumerable<MemberInfo> MembersOf(Type? type) =>
        type is null ? [] : type.GetMembers(Declared).Concat(MembersOf(type.BaseType));

    /// <summary>The fields in which a collection can keep another one, also those of .NET's own classes.</summary>
    public static FieldInfo[] CollectionFieldsOf(Type type) => CollectionFields.GetOrAdd(type, static one =>
    [
        .. MembersOf(one).OfType<FieldInfo>().Where(static field =>
            field.FieldType is { IsValueType: false, IsArray: false } && field.FieldType.IsAssignableTo(typeof(IEnumerable))),
    ]);

    /// <summary>True if a field has the value, directly or through other objects. The internals of .NET's classes are left out.</summary>
    public static bool Holds(object owner, object value, int depth = 3)
    {
        var fields = Fields.GetOrAdd(owner.GetType(), FindFields);
        foreach (var field in fields)
        {
            if (ReferenceEquals(field.GetValue(owner), value))
            {
                return true;
            }
        }

        return depth > 1 && Array.Exists(fields, field => field.GetValue(owner) is { } inner && Holds(inner, value, depth - 1));
    }

    private static FieldInfo[] FindFields(Type type) =>
    [
        .. MembersOf(type).OfType<FieldInfo>().Where(static one =>
            !one.FieldType.IsValueType && one.FieldType != typeof(string) && one.DeclaringType!.Namespace?.Split('.')[0] != "System"),
    ];
}
