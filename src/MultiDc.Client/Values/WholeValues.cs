using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>JSON of web applications, with what that leaves out: fields, members without a public setter, and comparers.</summary>
internal static class WholeValues
{
    // Not for writing: a converter would hide the elements from the comparison.
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Reading = [];

    // How often this thread has set a member that the plain options would leave alone.
    [ThreadStatic]
    private static int restored;

    public static JsonSerializerOptions Plain => JsonSerializerOptions.Web;

    public static JsonSerializerOptions Options { get; } = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        InferClosedTypePolymorphism = true,
        TypeInfoResolver = new Resolver([Complete]),
    };

    /// <summary>The options that also write the comparers of collections.</summary>
    public static JsonSerializerOptions WithAnnotations { get; } = Extend(Options, WhereTolerated(MemberAnnotations.AddTo));

    /// <summary>The options that also write the private fields that no property shows.</summary>
    public static JsonSerializerOptions WithFields { get; } =
        Extend(Extend(Options, WhereTolerated(PrivateFields.AddUnlessShown)), WhereTolerated(MemberAnnotations.AddTo));

    /// <summary>The same with only those private fields that cannot refer to other objects, such as numbers and text.</summary>
    public static JsonSerializerOptions WithSimpleFields { get; } =
        Extend(Extend(Options, WhereTolerated(PrivateFields.AddSimple)), WhereTolerated(MemberAnnotations.AddTo));

    /// <summary>The options that write everything that <see cref="Read"/> understands.</summary>
    public static JsonSerializerOptions WithAllFields { get; } = Extend(Extend(Options, PrivateFields.AddAll), MemberAnnotations.AddTo);

    private static JsonSerializerOptions Reader { get; } = WithCollectionReaders(Extend(Options, PrivateFields.AddReaders));

    public static JsonSerializerOptions Extend(JsonSerializerOptions options, Action<JsonTypeInfo> modifier)
    {
        var resolver = new Resolver([.. ((Resolver)options.TypeInfoResolver!).Modifiers, modifier]);
        var extended = new JsonSerializerOptions(options) { TypeInfoResolver = resolver };
        extended.MakeReadOnly();
        return extended;
    }

    /// <summary>The options that read what the given ones write.</summary>
    public static JsonSerializerOptions ReadingWith(JsonSerializerOptions writing) =>
        writing.TypeInfoResolver is Resolver ? Reader : Reading.GetValue(writing, WithCollectionReaders);

    /// <summary>The metadata that names all members which a read of the type restores.</summary>
    public static JsonTypeInfo ShapeOf<T>() => Shapes<T>.Json ??= TryGetShape<T>(WithAllFields) ?? TryGetShape<T>(WithAnnotations)
        ?? Plain.GetTypeInfo<T>();

    /// <summary>Reads JSON that has the names which the type has today.</summary>
    public static T? Read<T>(ReadOnlyMemory<byte> bytes)
    {
        var value = Create<T>(bytes);
        SharedObjects.Restore(bytes, value, ShapeOf<T>());
        return value;
    }

    private static T? Create<T>(ReadOnlyMemory<byte> bytes)
    {
        var before = restored;
        var annotationsBefore = MemberAnnotations.Restored;
        var fieldsBefore = PrivateFields.Restored;
        try
        {
            var whole = JsonSerializer.Deserialize<T>(bytes.Span, Reader);
            var writtenWith = MemberAnnotations.Restored == annotationsBefore ? Options : WithAnnotations;
            return restored == before || PrivateFields.Restored != fieldsBefore ? whole : Better(whole, bytes, writtenWith);
        }
        catch (Exception exception) when (IsOfType(exception) && !PrivateFields.AreIn(bytes.Span))
        {
            // The plain options would silently skip stored fields.
            return JsonSerializer.Deserialize<T>(bytes.Span, Plain);
        }
    }

    // For example, a field has the name of a property, or a property without a setter is an interface.
    public static bool IsOfType(Exception exception) =>
        exception is NotSupportedException or InvalidOperationException or NotImplementedException;

    private static JsonSerializerOptions WithCollectionReaders(JsonSerializerOptions options)
    {
        var reading = new JsonSerializerOptions(options) { Converters = { new CollectionReaders() } };
        reading.MakeReadOnly(populateMissingResolver: true);
        return reading;
    }

    // Other readers of these types would reject an additional property, or take it for data. An anonymous object is read as some other
    // type, which may be a dictionary.
    private static Action<JsonTypeInfo> WhereTolerated(Action<JsonTypeInfo> addProperties) => type =>
    {
        if (type.UnmappedMemberHandling != JsonUnmappedMemberHandling.Disallow
            && !type.Properties.Any(static property => property.IsExtensionData)
            && !type.Type.IsDefined(typeof(CompilerGeneratedAttribute), false))
        {
            addProperties(type);
        }
    };

    private static JsonTypeInfo? TryGetShape<T>(JsonSerializerOptions options)
    {
        try
        {
            return options.GetTypeInfo<T>();
        }
        catch (Exception exception) when (IsOfType(exception))
        {
            // These options cannot write the type either.
            return null;
        }
    }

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
        // If text could be read as a number, a union of both would be ambiguous.
        if (type.Kind == JsonTypeInfoKind.Union)
        {
            type.NumberHandling ??= JsonNumberHandling.Strict;
        }

        foreach (var property in type.Properties)
        {
            if (property is not { Get: not null, IsExtensionData: false, AttributeProvider: MemberInfo member }
                || Members.IsIgnored(member))
            {
                continue;
            }

            // The plain options neither write nor require these fields.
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

    // Its type tells these options from those of an application.
    private sealed class Resolver : DefaultJsonTypeInfoResolver
    {
        public Resolver(List<Action<JsonTypeInfo>> modifiers) => modifiers.ForEach(Modifiers.Add);
    }

    private static class Shapes<T>
    {
        public static JsonTypeInfo? Json { get; set; }
    }
}
