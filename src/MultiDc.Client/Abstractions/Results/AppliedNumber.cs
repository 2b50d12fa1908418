namespace MultiDc;

/// <summary>
/// An <see cref="Grains.AddOperation"/>, <see cref="Grains.AppendOperation"/> or <see cref="Grains.MaxOperation"/> happened once. A retry
/// gets the same result.
/// </summary>
/// <param name="Revision">The revision it made.</param>
/// <param name="Number">The key's number; after an append, the length of its value in bytes.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AppliedNumber")]
public sealed record AppliedNumber(Revision Revision, [property: Id(0)] long Number) : Applied(Revision);
