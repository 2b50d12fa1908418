namespace MultiDc.Grains;

/// <summary>
/// Proposes for keyspaces of registers. The key is a datacenter, and any of its silos answers. The ticket is in the request context, as for
/// <see cref="IAccessGrain"/>.
/// </summary>
[Alias("MultiDc.IRegisterGrain")]
internal interface IRegisterGrain : IGrainWithStringKey
{
    /// <summary>Reads a register, linearizably.</summary>
    /// <param name="group">The <see cref="Ring.KeyspaceDescriptor.Group"/> of the keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="timeout">The time limit.</param>
    [Alias("Read")]
    Task<ReadResult> ReadAsync(string group, ReadOnlyMemory<byte> key, TimeSpan timeout);

    /// <summary>Changes a register. Never send the operation again unless it was rejected: it could happen twice.</summary>
    /// <param name="group">The <see cref="Ring.KeyspaceDescriptor.Group"/> of the keyspace.</param>
    /// <param name="operation">The operation, see <see cref="RegisterLimits"/>.</param>
    /// <param name="timeout">The time limit.</param>
    [Alias("Write"), ResponseTimeout("00:00:30")]
    Task<WriteResult> WriteAsync(string group, WriteOperation operation, TimeSpan timeout);

    /// <summary>
    /// Lists the next keys in their order, without values. It has every key that was written before the call. It also has keys that are
    /// deleted or were never written, so read each. It needs the right to read the whole keyspace.
    /// </summary>
    /// <param name="group">The <see cref="Ring.KeyspaceDescriptor.Group"/> of the keyspace.</param>
    /// <param name="after">The last key of the page before. Null: from the first.</param>
    [Alias("ListKeys")]
    Task<ScanReply> ListKeysAsync(string group, ReadOnlyMemory<byte>? after);
}
