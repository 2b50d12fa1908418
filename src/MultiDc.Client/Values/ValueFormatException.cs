namespace MultiDc.Client;

/// <summary>A value cannot be converted to the requested .NET type.</summary>
/// <param name="key">The key.</param>
/// <param name="type">The type.</param>
/// <param name="reason">Why.</param>
/// <param name="cause">The serializer's exception. Null if none.</param>
[GenerateSerializer, Alias("MultiDc.ValueFormatException")]
public sealed class ValueFormatException(ReadOnlyMemory<byte> key, Type type, string reason, Exception? cause)
    : FormatException($"the value of key '{System.Text.Encoding.UTF8.GetString(key.Span)}' is not a valid {type?.Name}: {reason}", cause)
{
    /// <summary>The key.</summary>
    [Id(0)]
    public ReadOnlyMemory<byte> Key { get; } = key;

    /// <summary>The requested type. <see cref="object"/> in another process, which may not know the type; the message names it.</summary>
    public Type ValueType { get => field ?? typeof(object); } = type ?? throw new ArgumentNullException(nameof(type));
}
