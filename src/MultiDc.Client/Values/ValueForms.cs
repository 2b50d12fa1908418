using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>Chooses the JSON that the default serializer stores: the first form from which the value comes back as it is.</summary>
internal static class ValueForms
{
    private static readonly JsonSerializerOptions[] Forms =
    [
        WholeValues.Extend(WholeValues.WithFields, PresenceFlags.OmitAbsentMembers),
        WithoutUnsetMembers(WholeValues.WithFields),
        WithoutUnsetMembers(WholeValues.WithAllFields),

        // Fields that JSON cannot write, such as references to a parent, may be restored by constructors and setters.
        WholeValues.WithSimpleFields,
        WithoutUnsetMembers(WholeValues.WithSimpleFields),
        WholeValues.Plain,
    ];

    /// <exception cref="ArgumentException">The value does not come back in any form.</exception>
    public static byte[] Write<T>(T value)
    {
        ExceptionDispatchInfo? first = null;
        foreach (var form in Forms)
        {
            try
            {
                return Write(value, form.GetTypeInfo<T>());
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                // A refusal that names the member says more than JSON's complaint about a type.
                if (first is null || (WholeValues.IsOfType(first.SourceException) && exception is ArgumentException))
                {
                    first = ExceptionDispatchInfo.Capture(exception);
                }
            }
        }

        first!.Throw();
        return null;
    }

    private static byte[] Write<T>(T value, JsonTypeInfo<T> json)
    {
        var bytes = LimitedJson.Write(value, json);
        try
        {
            RoundTrip.Require(value, () => WholeValues.Read<T>(bytes), json);
        }
        catch (ArgumentException refusal) when (RoundTrip.IsOfSharing(refusal))
        {
            bytes = SharedObjects.Mark(bytes, value!, WholeValues.ShapeOf<T>());
            RoundTrip.Require(value, () => WholeValues.Read<T>(bytes), json);
        }

        return bytes;
    }

    private static JsonSerializerOptions WithoutUnsetMembers(JsonSerializerOptions options) =>
        WholeValues.Extend(options, OmitUnsetMembers);

    // A setter with a body may record that it was called, as in Protocol Buffers messages, or reject the initial value.
    private static void OmitUnsetMembers(JsonTypeInfo type)
    {
        if (type.CreateObject is not { } create)
        {
            return;
        }

        foreach (var property in type.Properties)
        {
            if (property is { Get: { } get, ShouldSerialize: null, AttributeProvider: PropertyInfo { SetMethod: { } setter } }
                && !setter.IsDefined(typeof(CompilerGeneratedAttribute)))
            {
                // Other initial values, such as today's date, may be different when the value is read.
                var zero = Array.CreateInstance(property.PropertyType, 1).GetValue(0);
                property.ShouldSerialize = (_, value) => !(value is "" || Equals(value, zero)) || !Equals(value, get(create()));
            }
        }
    }
}
