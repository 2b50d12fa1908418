using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// Chooses the JSON that the default serializer stores. It departs from ordinary JSON only if the value would not come back otherwise.
/// </summary>
internal static class ValueForms
{
    private static readonly JsonSerializerOptions WithoutUnsetMembers = new(WholeValues.WithAnnotations)
    {
        TypeInfoResolver = WholeValues.WithAnnotations.TypeInfoResolver!.WithAddedModifier(OmitUnsetMembers),
    };

    /// <exception cref="ArgumentException">The value does not come back in any form.</exception>
    public static byte[] Write<T>(T value)
    {
        var (ordinary, used) = WholeValues.Write(value);
        int lostDetails;
        try
        {
            lostDetails = Check(value, ordinary, used);
        }
        catch (ArgumentException)
        {
            if (TryWrite(value, WithoutUnsetMembers, int.MaxValue) is { } sparse)
            {
                return sparse;
            }

            throw;
        }

        if (lostDetails == 0)
        {
            return ordinary;
        }

        // A value keeps its data without its comparers and media types, so their loss is no reason to refuse the put.
        return TryWrite(value, WholeValues.WithAnnotations, lostDetails - 1) ?? ordinary;
    }

    private static byte[]? TryWrite<T>(T value, JsonSerializerOptions options, int maxLostDetails)
    {
        try
        {
            var bytes = JsonSerializer.SerializeToUtf8Bytes(value, options);
            return Check(value, bytes, options) <= maxLostDetails ? bytes : null;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // This form does not help, so the caller reports the outcome of the ordinary form.
            return null;
        }
    }

    private static int Check<T>(T value, byte[] bytes, JsonSerializerOptions options) =>
        RoundTrip.Require(value, () => WholeValues.Read<T>(bytes), (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));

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
