namespace MultiDc.Grains;

/// <summary>What a write does. It affects one key, unless it is a <see cref="BatchOperation"/>.</summary>
/// <param name="Key">The key; see <see cref="KeyLimits"/>.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WriteOperation")]
public abstract record WriteOperation([property: Id(0)] ReadOnlyMemory<byte> Key)
{
    /// <summary>A fencing token, which must not be stale. Null if none.</summary>
    [Id(1)]
    public Guard? Guard { get; init; }

    /// <summary>The operation that has the keys and values. The silos' steps of a transaction wrap one.</summary>
    internal virtual WriteOperation Content => this;

    /// <summary>True if it concerns keys that it does not name.</summary>
    internal bool UsesPrefixes => this is BatchOperation { If.IsDefault: false, Then.IsDefault: false, Else.IsDefault: false } batch
        && (batch.If.Any(static one => one?.Target == CompareTarget.KeyCount) || batch.Then.Any(static one => one is DeletePrefixOperation)
            || batch.Else.Any(static one => one is DeletePrefixOperation));
}

/// <summary>Sets the value.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">Its new value.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("MultiDc.PutOperation")]
public sealed record PutOperation(ReadOnlyMemory<byte> Key, [property: Id(0)] ReadOnlyMemory<byte> Value) : WriteOperation(Key)
{
    /// <summary>
    /// The lease to which the key is bound from now on. The key is deleted when the lease ends. Default: no lease, even if the key had one.
    /// A compare-and-set also removes the lease; add, append and max keep it. Rejected as <see cref="RejectionReason.LeaseNotFound"/> if
    /// the lease does not exist.
    /// </summary>
    [Id(1)]
    public LeaseId Lease { get; init; }
}

/// <summary>Deletes the key. Applied also if it does not exist.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.DeleteOperation")]
public sealed record DeleteOperation(ReadOnlyMemory<byte> Key) : WriteOperation(Key);

/// <summary>
/// Deletes all keys with a prefix. Only in a batch, and in a keyspace with one shard.
/// </summary>
/// <param name="Key">The prefix. It is not empty.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.DeletePrefixOperation")]
public sealed record DeletePrefixOperation(ReadOnlyMemory<byte> Key) : WriteOperation(Key)
{
    /// <summary>
    /// A batch that would delete more keys by prefixes is rejected as <see cref="RejectionReason.OutOfRange"/>. Part of the replicated
    /// contract.
    /// </summary>
    public const int MaxKeys = 1024;

    /// <summary>The same for the sum of their values: 128 MiB, as a batch of single deletions can have.</summary>
    public const int MaxValueBytes = BatchOperation.MaxOperations * KeyLimits.MaxValueBytes;
}

/// <summary>
/// Sets the value if the key has the expected value. Otherwise rejected as <see cref="RejectionReason.PreconditionFailed"/>.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.CompareAndSetOperation")]
public sealed record CompareAndSetOperation : WriteOperation
{
    // The record is not positional, because Orleans would then serialize Expected in addition to this field.
    [Id(0)]
    private readonly OptionalBytes sentExpected;

    /// <summary>Creates the operation.</summary>
    /// <param name="Key">The key.</param>
    /// <param name="Expected">The expected value. Null: the key must be absent.</param>
    /// <param name="Value">Its new value.</param>
    public CompareAndSetOperation(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Expected, ReadOnlyMemory<byte> Value)
        : base(Key)
    {
        this.Expected = Expected;
        this.Value = Value;
    }

    /// <summary>The expected value. Null: the key must be absent.</summary>
    public ReadOnlyMemory<byte>? Expected { get => sentExpected.Bytes; init => sentExpected = new(value); }

    /// <summary>The new value.</summary>
    [Id(1)]
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>Returns the arguments of the constructor.</summary>
    public void Deconstruct(out ReadOnlyMemory<byte> Key, out ReadOnlyMemory<byte>? Expected, out ReadOnlyMemory<byte> Value)
    {
        Key = this.Key;
        Expected = this.Expected;
        Value = this.Value;
    }
}
