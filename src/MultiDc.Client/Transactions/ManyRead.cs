namespace MultiDc.Client;

/// <summary>Several keys at one moment, or why they were not read.</summary>
/// <param name="Entries">The entries in the order of the keys, with null for an absent key. Empty if the read was rejected.</param>
/// <param name="Rejection">Why the read was rejected. Null if it was served.</param>
public sealed record ManyRead(IReadOnlyList<KeyValueEntry?> Entries, ReadRejected? Rejection = null);
