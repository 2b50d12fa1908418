namespace MultiDc;

/// <summary>
/// The maximum sizes of keys and values. They are fixed, because all datacenters must agree on what a log entry can hold.
/// </summary>
public static class KeyLimits
{
    /// <summary>The maximum size of a key in bytes. The minimum is 1.</summary>
    public const int MaxKeyBytes = 1024;

    /// <summary>The maximum size of a value in bytes: 1 MiB.</summary>
    public const int MaxValueBytes = 1024 * 1024;

    /// <summary>Describes what is wrong with a key, in a sentence for people. Null if nothing is.</summary>
    public static string? DescribeKeyProblem(ReadOnlySpan<byte> key) => key.Length switch
    {
        0 => "the key is empty",
        > MaxKeyBytes => $"the key has {key.Length} bytes; at most {MaxKeyBytes} are allowed",
        _ => null,
    };

    /// <summary>Describes what is wrong with a value, in a sentence for people. Null if nothing is.</summary>
    public static string? DescribeValueProblem(ReadOnlySpan<byte> value) =>
        value.Length > MaxValueBytes ? $"the value has {value.Length} bytes; at most {MaxValueBytes} are allowed" : null;
}
