using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>
/// Adds to a number like <see cref="AddOperation"/>. If that creates the key, it gets the time to live. A key that exists keeps its time,
/// or stays permanent. In a batch it counts as two operations.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Delta">The number to add. May be negative.</param>
/// <param name="TimeToLive">The time after which a new key is deleted.</param>
public sealed record ExpiringAddOperation(ReadOnlyMemory<byte> Key, long Delta, TimeToLive TimeToLive) : WriteOperation(Key);
