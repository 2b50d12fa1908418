namespace MultiDc.Routing.Compact;

/// <summary>
/// The records of a <see cref="CompactConnection"/>, in format version 1. Each stands for some bytes of Orleans' stream.
/// <code>
/// record: length * 8 + kind, and then what its kind says. Numbers are unsigned LEB128 of at most 4 bytes
/// </code>
/// Both sides keep the same <see cref="History"/>, which gets only the bytes of the first three kinds.
/// A copy may be no longer than the <see cref="CopyCredit"/> allows.
/// </summary>
internal enum RecordKind
{
    /// <summary>The bytes follow.</summary>
    Literal = 0,

    /// <summary>A distance follows, which is at least the length. The bytes begin that far from the end of the history.</summary>
    Copy = 1,

    /// <summary>A copy with the same distance as the previous one.</summary>
    NextCopy = 2,

    /// <summary>The bytes follow. They are neither kept nor compared with anything.</summary>
    Private = 3,

    /// <summary>The bytes follow. They are kept by themselves, until the next record of this kind.</summary>
    Credential = 4,

    /// <summary>The bytes are those of the last <see cref="Credential"/>.</summary>
    SameCredential = 5,
}

/// <summary>The limits of records. A receiver ends the connection if one is exceeded.</summary>
internal static class RecordLimits
{
    public const int KindBits = 3;
    public const int MaxNumberBytes = 4;
    public const int MaxDistance = 16 * 1024;

    /// <summary>Of a record that adds to the history.</summary>
    public const int MaxPublicBytes = 2047;

    public const int MaxPrivateBytes = 16 * 1024 * 1024;
    public const int MaxCredentialBytes = 64;
}
