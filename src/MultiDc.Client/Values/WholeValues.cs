using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// JSON of web applications, with what that leaves out: public fields, and members without a public setter. It also reads the values
/// that release 0.2.0 stored with the plain options.
/// </summary>
internal static class WholeValues
{
    private static readonly JsonSerializerOptions Plain = JsonSerializerOptions.Web;

    // Not for writing: a converter would hide the elements from the comparison.
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Reading = [];

    // How often this thread has set a member that the plain options would leave alone.
    [ThreadStatic]
    private static int restored;

    public static JsonSerializerOptions Options { get; } = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { Complete } },
    };

    /// <summary>The options that also write and read the comparers of collections.</summary>
    public static JsonSerializerOptions WithAnnotations { get; } = new(Options)
    {
        TypeInfoResolver = Options.TypeInfoResolver!.WithAddedModifier(MemberAnnotations.AddTo),
    };

    /// <summary>The options that read what the given ones write.</summary>
    public static JsonSerializerOptions ReadingWith(JsonSerializerOptions writing) =>
        Reading.GetValue(writing, static writing => new(writing) { Converters = { new CollectionReaders() } });

    /// <returns>The JSON, and the options that have written it.</returns>
    public static (byte[] Bytes, JsonSerializerOptions Used) Write<T>(T value)
    {
        try
        {
            return (JsonSerializer.SerializeToUtf8Bytes(value, Options), Options);
        }
        catch (Exception exception) when (IsOfType(exception) || exception is JsonException)
        {
            return (JsonSerializer.SerializeToUtf8Bytes(value, Plain), Plain);
        }
    }

    public static T? Read<T>(ReadOnlyMemory<byte> bytes)
    {
        var before = restored;
        var annotationsBefore = MemberAnnotations.Restored;
        try
        {
            var whole = JsonSerializer.Deserialize<T>(bytes.Span, ReadingWith(WithAnnotations));
            var writtenWith = MemberAnnotations.Restored == annotationsBefore ? Options : WithAnnotations;
            return restored == before ? whole : Better(whole, bytes, writtenWith);
        }
        catch (Exception exception) when (IsOfType(exception))
        {
            return JsonSerializer.Deserialize<T>(bytes.Span, Plain);
        }
    }

    // For example, a field has the name of a property, or a property without a setter is an interface.
    private static bool IsOfType(Exception exception) =>
        exception is NotSupportedException or InvalidOperationException or NotImplementedException;

    // A constructor may compute a member that JSON cannot restore as well. So a member is set only if the value needs that.
    private static T? Better<T>(T? whole, ReadOnlyMemory<byte> bytes, JsonSerializerOptions options)
    {
        try
        {
            var plain = JsonSerializer.Deserialize<T>(bytes.Span, Plain);
            var (ofPlain, ofWhole) = (JsonSerializer.SerializeToElement(plain, options), JsonSerializer.SerializeToElement(whole, options));
            using var stored = JsonDocument.Parse(bytes);
            var json = stored.RootElement;
            return JsonElement.DeepEquals(ofPlain, ofWhole) || CountSame(json, ofPlain) > CountSame(json, ofWhole) ? plain : whole;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The value is not usable without these members: for example, a computed property throws.
            return whole;
        }
    }

    private static int CountSame(JsonElement stored, JsonElement read) => (stored.ValueKind, read.ValueKind) switch
    {
        (JsonValueKind.Object, JsonValueKind.Object) => stored.EnumerateObject()
            .Join(read.EnumerateObject(), static one => one.Name, static one => one.Name, static (a, b) => CountSame(a.Value, b.Value))
            .Sum(),
        (JsonValueKind.Array, JsonValueKind.Array) => stored.EnumerateArray().Zip(read.EnumerateArray(), CountSame).Sum(),
        _ => JsonElement.DeepEquals(stored, read) ? 1 : 0,
    };

    private static void Complete(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            if (property is not { Get: not null, IsExtensionData: false, AttributeProvider: MemberInfo member }
                || Members.IsIgnored(member))
            {
                continue;
            }

            // Values that release 0.2.0 has stored lack these fields.
            if (member is FieldInfo && !member.IsDefined(typeof(JsonIncludeAttribute)))
            {
                property.IsRequired = false;
            }

            if (property.Set is null && !Members.IsOfFramework(member.DeclaringType!) && SetterOf(member) is { } set)
            {
                property.Set = (target, value) =>
                {
                    restored++;
                    set(target, value);
                };
            }
        }
    }

    // Null for a property that is computed.
    private static Action<object, object?>? SetterOf(MemberInfo member) => member switch
    {
        FieldInfo field => field.SetValue,
        PropertyInfo { SetMethod: not null } property => property.SetValue,
        _ => member.DeclaringType!.GetField($"<{member.Name}>k__BackingField", Members.Declared) is { } field ? field.SetValue : null,
    };
}
