using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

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
    private static readonly ConditionalWeakTable<Type, string[]> Ignored = [];
    private static readonly ConditionalWeakTable<Type, FieldInfo[]> Events = [];

    /// <summary>Returns the fields, with inherited ones, except events and those for which the type has decided otherwise.</summary>
    public static Member[] Of(Type type) => Known.GetValue(type, static type => [.. Find(type)]);

    // Some libraries put their types into namespaces of .NET.
    public static bool IsOfFramework(Type type) =>
        (type.Namespace is "System" || type.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true)
        && type.Assembly.FullName!.StartsWith("System.", StringComparison.Ordinal);

    // These only coordinate threads, and hold no data.
    public static bool IsLock(object? value) => value is Lock or SemaphoreSlim or ReaderWriterLockSlim;

    /// <summary>True if the application has written the type's <c>GetHashCode</c>.</summary>
    public static bool HasOwnHashCode(Type type) => type.GetMethod(nameof(GetHashCode), []) is { } method
        && !IsOfFramework(method.DeclaringType!) && !method.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>The fields that hold the subscribers of the type's events.</summary>
    public static FieldInfo[] EventsOf(Type type) =>
        Events.GetValue(type, static type => [.. LineageOf(type).SelectMany(static one => one.GetFields(Declared)).Where(IsEvent)]);

    /// <summary>True if a change through one reference to the object could be seen through another.</summary>
    public static bool IsMutable(object value) => value switch
    {
        ValueType => false,
        Array array => array.Length > 0,
        _ => Array.Exists(Of(value.GetType()), static one => !one.Field.IsInitOnly),
    };

    /// <summary>The type and its base classes.</summary>
    public static IEnumerable<Type> LineageOf(Type type)
    {
        for (var one = type; one is not null; one = one.BaseType)
        {
            yield return one;
        }
    }

    /// <summary>The names of the fields and properties that an attribute excludes.</summary>
    public static string[] IgnoredNamesOf(Type type) => Ignored.GetValue(type, static type =>
    [
        .. from member in LineageOf(type).SelectMany(static one => one.GetMembers(Declared))
           where IsIgnored(member) || member.IsDefined(typeof(NonSerializedAttribute))
           select member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? BareName(NameOf(member)),
    ]);

    /// <summary>True if a read restores nothing from the property.</summary>
    public static bool IsComputed(JsonPropertyInfo property) => property is { Set: null, AssociatedParameter: null }
        && !Array.Exists(Of(property.DeclaringType), one => one.Name == (property.AttributeProvider as MemberInfo)?.Name);

    public static bool IsGeneric(Type type, Type definition) => type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    // People write name, _name or m_name. Protocol Buffers write name_, and F# writes Name@.
    public static string BareName(string name) => name.StartsWith("m_", StringComparison.Ordinal) ? name[2..] : name.Trim('_', '@');

    public static bool IsIgnored(MemberInfo member) => member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
        is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenReading or JsonIgnoreCondition.WhenWriting;

    private static IEnumerable<Member> Find(Type type)
    {
        var types = LineageOf(type).ToArray();
        var properties = types.SelectMany(static one => one.GetProperties(Declared)).ToArray();
        foreach (var field in types.SelectMany(static one => one.GetFields(Declared)))
        {
            var name = NameOf(field);
            var bare = BareName(name);
            var property = Array.Find(properties, one => one.Name.Equals(bare, StringComparison.OrdinalIgnoreCase));
            if (!IsEvent(field) && !field.FieldType.IsPointer && !IsDecided(field)
                && !field.IsDefined(typeof(NonSerializedAttribute)) && (property is null || !IsDecided(property)))
            {
                yield return new(field, property?.Name ?? name, field.IsPublic || property?.GetMethod?.IsPublic == true);
            }
        }
    }

    // The compiler writes <Name>k__BackingField.
    private static string NameOf(MemberInfo member) =>
        member.Name.StartsWith('<') ? member.Name[1..member.Name.IndexOf('>', StringComparison.Ordinal)] : member.Name;

    private static bool IsEvent(FieldInfo field) => field.FieldType.IsAssignableTo(typeof(Delegate)) && Array.Exists(
        field.DeclaringType!.GetEvents(Declared), one => one.Name.EndsWith(BareName(field.Name), StringComparison.OrdinalIgnoreCase));

    // A converter may round or leave out on purpose.
    private static bool IsDecided(MemberInfo member) => IsIgnored(member) || member.IsDefined(typeof(JsonConverterAttribute));
}
