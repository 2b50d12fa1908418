using MultiDc.Grains;

namespace MultiDc.Client;

/// <summary>Conditions of a batch on keys and values as text, in UTF-8.</summary>
public static class When
{
    /// <inheritdoc cref="Compare.Exists"/>
    public static Compare Exists(string key) => Compare.Exists(UnicodeText.ToBytes(key));

    /// <inheritdoc cref="Compare.Absent"/>
    public static Compare Absent(string key) => Compare.Absent(UnicodeText.ToBytes(key));

    /// <inheritdoc cref="Compare.ValueEquals"/>
    public static Compare ValueEquals(string key, string value) =>
        Compare.ValueEquals(UnicodeText.ToBytes(key), UnicodeText.ToBytes(value));

    /// <inheritdoc cref="Compare.ValueEquals"/>
    public static Compare BytesEqual(string key, ReadOnlyMemory<byte> value) => Compare.ValueEquals(UnicodeText.ToBytes(key), value);

    /// <summary>The key was created by this revision, and has not been deleted since.</summary>
    public static Compare CreatedAt(string key, Revision revision) =>
        Compare.CreateRevision(UnicodeText.ToBytes(key), CompareRelation.Equal, revision);

    /// <summary>The key's last change was made by this revision. So the key is still as it was read.</summary>
    public static Compare ModifiedAt(string key, Revision revision) =>
        Compare.ModifyRevision(UnicodeText.ToBytes(key), CompareRelation.Equal, revision);
}

/// <summary>Operations of a batch. Keys are text, in UTF-8.</summary>
public static class Do
{
    /// <summary>Reads a key, with the changes of the operations before this one. See <see cref="StepResult.Entry"/>.</summary>
    public static WriteOperation Get(string key) => new GetOperation(UnicodeText.ToBytes(key));

    /// <summary>Sets a key, see <see cref="PutOperation"/>.</summary>
    public static WriteOperation Put(string key, string value) => new PutOperation(UnicodeText.ToBytes(key), UnicodeText.ToBytes(value));

    /// <summary>Sets a key that is deleted after its <see cref="TimeToLive"/>.</summary>
    public static WriteOperation Put(string key, string value, TimeSpan timeToLive) =>
        PutBytes(key, UnicodeText.ToBytes(value), timeToLive);

    /// <summary>Sets a key to bytes. It is deleted after its <see cref="TimeToLive"/>. Null: never.</summary>
    public static WriteOperation PutBytes(string key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive = null) => timeToLive is { } length
        ? new ExpiringPutOperation(UnicodeText.ToBytes(key), value, new(WaitTime.RequireFinite(length, nameof(timeToLive))))
        : new PutOperation(UnicodeText.ToBytes(key), value);

    /// <summary>
    /// Sets a key to a value of a .NET type. It is deleted after its <see cref="TimeToLive"/>. Null: never. The client's serializer
    /// converts the value when the batch is sent.
    /// </summary>
    public static WriteOperation PutValue<T>(string key, T value, TimeSpan? timeToLive = null) => new Values.ValuePutOperation(
        PutBytes(key, default, timeToLive).Key,
        serializer => PutBytes(key, MultiDcClientValueExtensions.Write(value, serializer, null), timeToLive));

    /// <summary>Deletes a key. Does nothing if the key is absent.</summary>
    public static WriteOperation Delete(string key) => new DeleteOperation(UnicodeText.ToBytes(key));

    /// <summary>
    /// Adds to a number, see <see cref="AddOperation"/>. An absent key counts as 0. The whole batch is rejected if the value is not a
    /// number, or if the sum is too large.
    /// </summary>
    public static WriteOperation Add(string key, long delta) => new AddOperation(UnicodeText.ToBytes(key), delta);

    /// <summary>Adds to a number. If that creates the key, it gets the time to live. See <see cref="ExpiringAddOperation"/>.</summary>
    public static WriteOperation Add(string key, long delta, TimeSpan timeToLive) =>
        new ExpiringAddOperation(UnicodeText.ToBytes(key), delta, new(WaitTime.RequireFinite(timeToLive)));

    /// <summary>
    /// Appends to a value, see <see cref="AppendOperation"/>. An absent key counts as empty. The whole batch is rejected if the value would
    /// become too long.
    /// </summary>
    public static WriteOperation Append(string key, string value) =>
        new AppendOperation(UnicodeText.ToBytes(key), UnicodeText.ToBytes(value));

    /// <summary>
    /// Raises a number to at least the given one, see <see cref="MaxOperation"/>. The whole batch is rejected if the value is not a number.
    /// </summary>
    public static WriteOperation Max(string key, long number) => new MaxOperation(UnicodeText.ToBytes(key), number);
}
