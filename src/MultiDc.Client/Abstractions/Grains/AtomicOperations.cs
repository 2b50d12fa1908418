namespace MultiDc.Grains;

/// <summary>
/// Adds to a number without reading it first. The value is decimal text, as with <c>INCRBY</c> of Redis. An absent key counts as 0. Returns
/// the sum as <see cref="AppliedNumber"/>. If the value is not a number, the operation is rejected as
/// <see cref="RejectionReason.NotAnInteger"/>, and if the sum does not fit into 64 bits, as <see cref="RejectionReason.OutOfRange"/>. Then
/// nothing changes.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Delta">The number to add. May be negative.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AddOperation")]
public sealed record AddOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] long Delta) : WriteOperation(Key);

/// <summary>
/// Appends to the value. An absent key counts as empty. Returns the new length in bytes as <see cref="AppliedNumber"/>. If that would
/// exceed <see cref="KeyLimits.MaxValueBytes"/>, the operation is rejected as <see cref="RejectionReason.OutOfRange"/>, and nothing
/// changes.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The bytes to append.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AppendOperation")]
public sealed record AppendOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] ReadOnlyMemory<byte> Value) : WriteOperation(Key);

/// <summary>
/// Raises a number to at least the given one. An absent key gets the given number. A greater or equal number stays, with its revision.
/// Returns the key's number as <see cref="AppliedNumber"/>. If the value is not a number, the operation is rejected as
/// <see cref="RejectionReason.NotAnInteger"/>, and nothing changes.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Number">The smallest number that the key may have afterwards.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.MaxOperation")]
public sealed record MaxOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] long Number) : WriteOperation(Key);

/// <summary>Reads the entry. Allowed only in a <see cref="BatchOperation"/>.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.GetOperation")]
public sealed record GetOperation(ReadOnlyMemory<byte> Key) : WriteOperation(Key);
