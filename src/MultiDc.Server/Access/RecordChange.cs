using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>A planned change of one record in the ring's shard.</summary>
/// <param name="Key">The key of the record.</param>
/// <param name="Before">The entry that the change is based on. Null if there is none.</param>
/// <param name="After">The bytes to store. Null if nothing changes.</param>
/// <param name="Learn">Makes the silo use the result, once it is stored.</param>
internal sealed record RecordChange(byte[] Key, KeyValueEntry? Before, byte[]? After, Action Learn)
{
    /// <summary>Why the change cannot be made. Null if it can.</summary>
    public Rejected? Refusal { get; private init; }

    public static RecordChange Refused(RejectionReason reason, string detail) =>
        new([], null, null, static () => { }) { Refusal = new(reason, detail) };

    /// <summary>One write that stores all changes, unless one of their records has changed since it was read.</summary>
    public static WriteOperation Combine(IReadOnlyList<RecordChange> changes)
    {
        if (changes is [var only])
        {
            return new CompareAndSetOperation(only.Key, only.Before?.Value, only.After);
        }

        return BatchOperation.Of(
            changes.Select(static one => Compare.ModifyRevision(one.Key, CompareRelation.Equal, one.Before?.ModifyRevision ?? default)),
            changes.Select(static one => new PutOperation(one.Key, one.After)));
    }
}
