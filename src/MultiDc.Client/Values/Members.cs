using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace MultiDc.Client.Values;

/// <summary>A field that holds a part of a value.</summary>
/// <param name="Field">The field.</param>
/// <param name="Name">The name by which the programmer knows it: that of its property or parameter, if the compiler has made it.</param>
/// <param name="IsPublic">True if the field or its property is public.</param>
internal sealed record Member(FieldInfo Field, string Name, bool IsPublic);

/// <summary>Finds the fields that make up the content of a type.</summary>
internal static class Members
{
    public const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConditionalWeakTable<Type, Member[]> Known = [];

    /// <summary>Returns the fields, with inherited ones, except events and those for which the type has decided otherwise.</summary>
    public static Member[] Of(Type type) => Known.GetValue(type, static type => [.. Find(type)]);

    // Some libraries put their types into namespaces of .NET.
    public static bool IsOfFramework(Type type) =>
        (type.Namespace is "System" || type.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true)
        && type.Assembly.FullName!.StartsWith("System.", StringComparison.Ordinal);

    // What objects keep in private fields for their own work.
    public static bool IsHelper(object? value) =>
        value is Lock or SemaphoreSlim or ReaderWriterLockSlim or Random or Delegate or Type or Task
        || (value is not null && IsGeneric(value.GetType(), typeof(Lazy<>)));

    public static bool IsGeneric(Type type, Type definition) => type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    public static string BareName(string name) => name.StartsWith("m_", StringComparison.Ordinal) ? name[2..] : name.TrimStart('_');

    public static bool IsIgnored(MemberInfo member) => member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
        is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenReading or JsonIgnoreCondition.WhenWriting;

    private static IEnumerable<Member> Find(Type type)
    {
        var types = new List<Type>();
        for (var one = type; one is not null; one = one.BaseType)
        {
            types.Add(one);
        }

        var properties = types.SelectMany(static one => one.GetProperties(Declared)).ToArray();
        foreach (var field in types.SelectMany(static one => one.GetFields(Declared)))
        {
            // The compiler writes <Name>k__BackingField. People write name, _name or m_name.
            var name = field.Name.StartsWith('<') ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)] : field.Name;
            var bare = BareName(name);
            var property = Array.Find(properties, one => one.Name.Equals(bare, StringComparison.OrdinalIgnoreCase));
            if (!field.FieldType.IsAssignableTo(typeof(Delegate)) && !field.FieldType.IsPointer && !IsDecided(field)
                && !field.IsDefined(typeof(NonSerializedAttribute)) && (property is null || !IsDecided(property)))
            {
                yield return new(field, property?.Name ?? name, field.IsPublic || property?.GetMethod?.IsPublic == true);
            }
        }
    }

    // A converter may round or leave out on purpose.
    private static bool IsDecided(MemberInfo member) => IsIgnored(member) || member.IsDefined(typeof(JsonConverterAttribute));
}
