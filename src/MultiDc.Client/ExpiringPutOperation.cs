using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>
/// Sets a key with a time to live, see <see cref="MultiDcClientTimeToLiveExtensions"/>. <see cref="IMultiDcClient.WriteAsync"/> accepts it
/// like any other operation, also in a batch, so a client that wraps another one can pass it on. Silos do not know this operation: the
/// client translates it.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The new value.</param>
/// <param name="TimeToLive">The time after which the key is deleted.</param>
public sealed record ExpiringPutOperation(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, TimeToLive TimeToLive) : WriteOperation(Key)
{
    /// <summary>
    /// A condition. If it does not hold, the operation is rejected as <see cref="RejectionReason.PreconditionFailed"/>. Null if none.
    /// Not allowed in a batch.
    /// </summary>
    public Compare? If { get; init; }

    /// <summary>The operation that is sent to silos.</summary>
    internal WriteOperation BoundTo(LeaseId lease)
    {
        var put = new PutOperation(Key, Value) { Lease = lease };
        return If is null ? put with { Guard = Guard } : new BatchOperation(Key, [If], [put], []) { Guard = Guard };
    }
}
