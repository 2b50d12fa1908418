using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// Stores the fields that JSON does not reach in additional properties, such as <c>"used@field":true</c>. A read sets such a field only if
/// the new object has another value in it. So whatever a constructor or setter has wired up stays in place.
/// </summary>
internal static class PrivateFields
{
    public const string Suffix = "@field";

    // After all ordinary members, whose setters may change the fields, and before the annotations. Integers follow the other fields, so
    // that IsCachedHash runs only on an object whose members are known to be within the limit of depth.
    private const int Order = int.MaxValue - 2;

    private static readonly Func<object, object> Clone =
        typeof(object).GetMethod(nameof(MemberwiseClone), Members.Declared)!.CreateDelegate<Func<object, object>>();

    // The collections that fields of the current value have stored.
    [ThreadStatic]
    private static HashSet<object>? storedCollections;

    /// <summary>The number of fields that this thread has restored.</summary>
    [field: ThreadStatic]
    public static int Restored { get; private set; }

    /// <summary>Marks the serialization of one value on this thread.</summary>
    public static ValueScope BeginValue()
    {
        var scope = new ValueScope(storedCollections);
        storedCollections = new(ReferenceEqualityComparer.Instance);
        return scope;
    }

    /// <summary>Adds the fields, but omits those whose value is in the JSON anyway.</summary>
    public static void AddUnlessShown(JsonTypeInfo type)
    {
        foreach (var (field, property, namesake) in Add(type))
        {
            var initial = new Lazy<object?>(() => type.CreateObject is { } create ? field.GetValue(create()) : null);
            property.ShouldSerialize = (owner, value) => !(namesake?.Get is { } get && Shows(get(owner), value))
                && !IsRepeated(value, initial) && !IsCachedHash(owner, field, value);
        }
    }

    /// <summary>Like <see cref="AddUnlessShown"/>, without the fields that can refer to other objects.</summary>
    public static void AddSimple(JsonTypeInfo type)
    {
        var ordinary = type.Properties.Count;
        AddUnlessShown(type);
        foreach (var property in type.Properties.Skip(ordinary).Where(static one => !IsSimple(one.PropertyType)).ToList())
        {
            type.Properties.Remove(property);
        }
    }

    /// <summary>True if the JSON has a stored field.</summary>
    public static bool AreIn(ReadOnlySpan<byte> json) => json.IndexOf("@field\":"u8) >= 0;

    public static void AddAll(JsonTypeInfo type)
    {
        foreach (var (field, property, _) in Add(type))
        {
            property.ShouldSerialize = (owner, value) => !IsCachedHash(owner, field, value);
        }
    }

    /// <summary>Adds the fields for reading, and their annotations.</summary>
    public static void AddReaders(JsonTypeInfo type)
    {
        var added = Add(type);
        MemberAnnotations.AddTo(type);
        foreach (var (field, property, namesake) in added)
        {
            ReplaceByReader(type, property, (owner, stored) => Restore(field, owner, stored, type.Options));
            if (namesake is { Get: { } get, Set: null, AssociatedParameter: null, CustomConverter: null }
                && type.Properties.Contains(namesake))
            {
                ReplaceByReader(type, namesake, (owner, stored) =>
                {
                    if (WouldShow(type, field, get, stored))
                    {
                        Restore(field, owner, stored, type.Options);
                    }
                });
            }
        }
    }

    private static List<(FieldInfo Field, JsonPropertyInfo Property, JsonPropertyInfo? Namesake)> Add(JsonTypeInfo type)
    {
        var added = new List<(FieldInfo, JsonPropertyInfo, JsonPropertyInfo?)>();
        if (type.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(type.Type) is not null)
        {
            return added;
        }

        var names = type.Properties.Select(static property => property.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var member in Members.Of(type.Type).Where(static member => MayStore(member.Field)))
        {
            var namesake = type.Properties.FirstOrDefault(one => (one.AttributeProvider as MemberInfo)?.Name == member.Name);
            if (namesake is not null && IsBehind(member.Field, namesake))
            {
                continue;
            }

            // A base class can have a field of the same name.
            var name = JsonNamingPolicy.CamelCase.ConvertName(Members.BareName(member.Name));
            var unique = names.Add(name + Suffix) ? name : $"{member.Field.DeclaringType!.Name}.{member.Field.Name}";
            var property = type.CreateJsonPropertyInfo(member.Field.FieldType, unique + Suffix);
            property.Order = member.Field.FieldType == typeof(int) || member.Field.FieldType == typeof(int?) ? Order + 1 : Order;
            property.Get = member.Field.GetValue;
            property.Set = member.Field.SetValue;
            type.Properties.Add(property);
            added.Add((member.Field, property, namesake));
        }

        return added;
    }

    // JSON would not read the other fields back, so the check refuses a value that depends on them.
    private static bool MayStore(FieldInfo field)
    {
        var type = field.FieldType;
        if (Members.IsOfFramework(field.DeclaringType!) || type.IsFunctionPointer)
        {
            return false;
        }

        if (type.IsValueType || type.IsAssignableTo(typeof(IEnumerable)))
        {
            return true;
        }

        return Members.IsOfFramework(type)
            ? type == typeof(Uri) || type == typeof(Version) || type == typeof(BinaryData) || type.IsAssignableTo(typeof(ITuple))
            : !type.IsAssignableTo(typeof(Delegate)) && (!type.IsAbstract || NamesItsSubtypes(type));
    }

    private static bool NamesItsSubtypes(Type type) => type.IsDefined(typeof(JsonDerivedTypeAttribute), false)
        || type.IsDefined(typeof(IsClosedTypeAttribute), false) || type.IsDefined(typeof(JsonConverterAttribute), false);

    private static bool IsSimple(Type declared)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        return Type.GetTypeCode(type) != TypeCode.Object || type == typeof(Guid) || type == typeof(DateTimeOffset)
            || type == typeof(TimeSpan) || type == typeof(DateOnly) || type == typeof(TimeOnly);
    }

    // True if the property is the field itself, or an automatic property for it.
    private static bool IsBehind(FieldInfo field, JsonPropertyInfo property) => property.AttributeProvider switch
    {
        PropertyInfo declared => field.Name == $"<{declared.Name}>k__BackingField"
            && Array.TrueForAll(declared.GetAccessors(true), static one => one.IsDefined(typeof(CompilerGeneratedAttribute))),
        _ => true,
    };

    private static bool Shows(object? shown, object? value)
    {
        if (value is null or string or ValueType || ReferenceEquals(shown, value))
        {
            return Equals(shown, value);
        }

        return shown is IEnumerable view && value is ICollection items && view.Cast<object?>().SequenceEqual(items.Cast<object?>());
    }

    // An index that many objects share would make the JSON quadratic. The check shows whether a read restores the other references.
    private static bool IsRepeated(object? value, Lazy<object?> initial) =>
        value is ICollection { Count: > 0 } && storedCollections?.Add(value) == false && !ReferenceEquals(value, initial.Value);

    // A hash code is wrong in another process, so it cannot be stored. A copy shows whether GetHashCode would set the field again.
    private static bool IsCachedHash(object owner, FieldInfo field, object? value)
    {
        if (value is not int hash || hash == 0 || !Members.HasOwnHashCode(owner.GetType()))
        {
            return false;
        }

        var copy = WithoutFinalizer(Clone(owner));
        field.SetValue(copy, null);
        return copy.GetHashCode() == hash && value.Equals(field.GetValue(copy));
    }

    // No constructor has run for these objects, so they own nothing to clean up.
    private static object WithoutFinalizer(object probe)
    {
#pragma warning disable CA1816
        GC.SuppressFinalize(probe);
#pragma warning restore CA1816
        return probe;
    }

    private static void ReplaceByReader(JsonTypeInfo type, JsonPropertyInfo property, Action<object, JsonElement> read)
    {
        var reader = type.CreateJsonPropertyInfo(typeof(JsonElement), property.Name);
        reader.Set = (owner, stored) => read(owner, (JsonElement)stored!);
        type.Properties[type.Properties.IndexOf(property)] = reader;
    }

    private static void Restore(FieldInfo field, object owner, JsonElement stored, JsonSerializerOptions reading)
    {
        if (!IsStoredAs(field.GetValue(owner), field.FieldType, stored))
        {
            field.SetValue(owner, stored.Deserialize(reading.GetTypeInfo(field.FieldType)));
            Restored++;
        }
    }

    // A property without a setter restores the field of its name only if it shows that field as it is. A blank object finds that out.
    private static bool WouldShow(JsonTypeInfo type, FieldInfo field, Func<object, object?> get, JsonElement stored)
    {
        try
        {
            var blank = WithoutFinalizer(RuntimeHelpers.GetUninitializedObject(type.Type));
            var value = stored.Deserialize(type.Options.GetTypeInfo(field.FieldType));
            field.SetValue(blank, value);
            return Shows(get(blank), value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The property is computed from more than the field, or has another type.
            return false;
        }
    }

    private static bool IsStoredAs(object? value, Type type, JsonElement stored)
    {
        try
        {
            return LimitedJson.Write(value, WholeValues.WithFields.GetTypeInfo(type)).AsSpan()
                .SequenceEqual(JsonMarshal.GetRawUtf8Value(stored));
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A value that cannot be written is not the stored one.
            return false;
        }
    }

    /// <summary>Restores the state of an enclosing serialization.</summary>
    public readonly struct ValueScope(HashSet<object>? enclosing) : IDisposable
    {
        public void Dispose() => storedCollections = enclosing;
    }
}
