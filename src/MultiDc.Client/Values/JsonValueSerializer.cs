using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MultiDc.Client.Values;

namespace MultiDc.Client;

/// <summary>Stores values as JSON, with System.Text.Json. It refuses a value that would not come back as it is.</summary>
/// <param name="options">The options, which can be those of a source-generated <c>JsonSerializerContext</c>.</param>
public sealed class JsonValueSerializer(JsonSerializerOptions options) : IValueSerializer
{
    /// <summary>
    /// JSON as ASP.NET Core writes and reads it (<see cref="JsonSerializerDefaults.Web"/>): names are written in camelCase, and read in any
    /// case. In addition, it stores fields and comparers, and restores properties that have no public setter.
    /// </summary>
    public static JsonValueSerializer Web { get; } = new(WholeValues.Options);

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The value would not come back as it is, or is too large.</exception>
    public ReadOnlyMemory<byte> Serialize<T>(T value)
    {
        if (this == Web)
        {
            return ValueForms.Write(value);
        }

        var json = (JsonTypeInfo<T>)ShapeOf<T>();
        var bytes = LimitedJson.Write(value, json);
        RoundTrip.Require(value, () => Deserialize<T>(bytes), json);
        return bytes;
    }

    /// <inheritdoc/>
    public T? Deserialize<T>(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return this == Web
                ? WholeValues.Read<T>(StoredNames.Match(bytes, WholeValues.ShapeOf<T>()))
                : JsonSerializer.Deserialize<T>(bytes.Span, options);
        }
        catch (NotSupportedException) when (this != Web)
        {
            // The application's options come first, because their metadata may know how to create a collection.
            return JsonSerializer.Deserialize<T>(bytes.Span, WholeValues.ReadingWith(options));
        }
    }

    /// <summary>The metadata that names the members which a read restores.</summary>
    internal JsonTypeInfo ShapeOf<T>()
    {
        if (this == Web)
        {
            return WholeValues.ShapeOf<T>();
        }

        options.MakeReadOnly(populateMissingResolver: true);
        return options.GetTypeInfo<T>();
    }
}
