namespace MultiDc.Trials.Drills.Gray;

/// <summary>A system that the drill measures. A call that does not succeed throws <see cref="DrillFailedException"/>.</summary>
internal interface IGrayStore
{
    Task PutAsync(string key, byte[] value);

    /// <summary>Reads a key linearizably. The value is empty if the key is absent.</summary>
    Task<ReadOnlyMemory<byte>> GetAsync(string key);
}
