namespace MultiDc.Server.Ring;

/// <summary>Small records in the ring's shard, on which the whole system agrees.</summary>
internal interface IRingRecords
{
    /// <summary>Reads linearizably.</summary>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    Task<ReadOnlyMemory<byte>?> GetAsync(string key);

    /// <summary>Reads all records whose keys begin with a prefix, linearizably but not all at the same moment.</summary>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix);

    /// <summary>Writes a record if it still has the value <paramref name="expected"/>. Null: it must be absent.</summary>
    /// <param name="key">The record.</param>
    /// <param name="expected">The expected value.</param>
    /// <param name="value">The new value.</param>
    /// <param name="unchanged">Other records, which must still have the values that were read.</param>
    /// <returns>True if the record was written. False may also mean that the outcome is unknown, so read again.</returns>
    Task<bool> TryReplaceAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged = null);
}

/// <summary>The ring's shard does not answer now.</summary>
internal sealed class RingUnavailableException(string message) : Exception(message);
