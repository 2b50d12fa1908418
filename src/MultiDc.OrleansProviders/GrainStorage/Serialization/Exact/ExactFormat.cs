namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>
/// Format 3 of state JSON: a comment that holds an exact copy of the state. It follows a <c>#</c>, or, in states that 0.6.0 stored,
/// ordinary JSON that is never read. In the copy, a scalar of its declared type is a string, and any other value is an object.
/// </summary>
internal static class ExactFormat
{
    public const int MaxDepth = 1000;

    public const string Type = "type";
    public const string Id = "id";
    public const string Reference = "ref";

    /// <summary>The text of a scalar, or the content of a surrogate.</summary>
    public const string Value = "value";

    /// <summary>Text that UTF-8 cannot represent, as little-endian UTF-16 in base64.</summary>
    public const string Utf16 = "utf16";

    /// <summary>The output of a converter.</summary>
    public const string Json = "json";

    /// <summary>Present if that is no converter's output, but an unknown member that was read from format 2.</summary>
    public const string Ordinary = "ordinary";

    /// <summary>Present if texts in that output must not be parsed as dates.</summary>
    public const string Literal = "literal";

    /// <summary>An array, in which keys and values alternate for a dictionary, or base64 for bytes. Absent for a default struct.</summary>
    public const string Items = "items";
    public const string Lengths = "lengths";
    public const string Comparers = "comparers";

    /// <summary>Stands for the comparer that the member's initializer sets.</summary>
    public const string InitialComparer = "initial";

    /// <summary>Fields that had their initial value. They replace that of the reading class, before any setter runs.</summary>
    public const string InitialFields = "initialFields";

    /// <summary>Members that are restored through the constructor and the setters.</summary>
    public const string Properties = "properties";

    /// <summary>Members that are set directly, before the <c>[OnDeserialized]</c> methods run.</summary>
    public const string Fields = "fields";

    /// <summary>Members that are set directly after those methods.</summary>
    public const string LateFields = "lateFields";

    /// <summary>Present if the object is restored from its fields, without a constructor that has parameters.</summary>
    public const string ByFields = "byFields";

    /// <summary>The name of a static field, whose object is used if it is equal to the stored one.</summary>
    public const string Constant = "constant";

    // Other JSON readers would take a comment alone for an empty state. This text makes them fail instead.
    private static ReadOnlySpan<byte> NotJson => "#"u8;

    private static ReadOnlySpan<byte> Start => "\n/*exact3 "u8;

    private static ReadOnlySpan<byte> End => "*/"u8;

    public static byte[] Wrap(ReadOnlySpan<byte> exact)
    {
        using var wrapped = new MemoryStream();
        wrapped.Write(NotJson);
        wrapped.Write(Start);
        while (exact.IndexOf(End) is >= 0 and var index)
        {
            wrapped.Write(exact[..index]);
            wrapped.Write(@"*\/"u8);
            exact = exact[(index + End.Length)..];
        }

        wrapped.Write(exact);
        wrapped.Write(End);
        StateTooLargeException.ThrowIfExceeded(wrapped.Length);
        return wrapped.ToArray();
    }

    /// <summary>No text in a state can imitate the start of the comment, because JSON escapes line breaks.</summary>
    public static bool TryFind(ReadOnlyMemory<byte> content, out ReadOnlyMemory<byte> exact)
    {
        // A shell may have appended a line break to a value that an operator has copied.
        content = content.TrimEnd("\r\n "u8);
        var index = content.Span.EndsWith(End) ? content.Span.LastIndexOf(Start) : -1;
        exact = index < 0 ? default : content[(index + Start.Length)..^End.Length];
        return index >= 0;
    }
}
