using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// Finds setters that record their call in a flag, as those of optional fields in Protocol Buffers do. A member whose flag is clear is
/// left out of the JSON, because a reader that ignores the stored fields would take it as set.
/// </summary>
internal static class PresenceFlags
{
    public static void OmitAbsentMembers(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            if (property is { Get: not null, Set: not null, ShouldSerialize: null, AttributeProvider: PropertyInfo { SetMethod: { } set } }
                && !set.IsDefined(typeof(CompilerGeneratedAttribute)) && type.CreateObject is { } create
                && Find(property, create) is { } flag)
            {
                var zero = Array.CreateInstance(property.PropertyType, 1).GetValue(0);
                property.ShouldSerialize = (owner, value) => flag.IsSet(owner) || !(value is "" || Equals(value, zero));
            }
        }
    }

    private static Flag? Find(JsonPropertyInfo property, Func<object> create)
    {
        var fields = Array.FindAll(
            property.DeclaringType.GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
            static field => field.FieldType == typeof(bool) || field.FieldType == typeof(int));
        if (fields is [])
        {
            return null;
        }

        try
        {
            var probe = create();
            var initial = property.Get!(probe);
            var before = Array.ConvertAll(fields, field => BitsOf(field, probe));
            property.Set!(probe, initial);
            return fields.Select((field, i) => new Flag(field, BitsOf(field, probe) & ~before[i]))
                .FirstOrDefault(static flag => flag.Mask != 0);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // Another form handles a setter that rejects the initial value.
            return null;
        }
    }

    private static int BitsOf(FieldInfo field, object owner) => Convert.ToInt32(field.GetValue(owner), CultureInfo.InvariantCulture);

    private sealed record Flag(FieldInfo Field, int Mask)
    {
        public bool IsSet(object owner) => (BitsOf(Field, owner) & Mask) != 0;
    }
}
