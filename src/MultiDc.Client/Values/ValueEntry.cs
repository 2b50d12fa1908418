namespace MultiDc.Client;

/// <summary>A value that was read.</summary>
/// <param name="Value">The value.</param>
/// <param name="Stored">The stored entry, with the key, bytes and revisions.</param>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed record ValueEntry<T>(T Value, KeyValueEntry Stored);
