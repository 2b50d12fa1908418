using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup.Shared;

/// <summary>A put or deletion for a <see cref="BulkWriter"/>.</summary>
/// <param name="Operation">The put or deletion.</param>
/// <param name="Line">The line of a file that it comes from, if any.</param>
/// <param name="Present">The key's revision, if the caller has read it. Zero: absent or not known.</param>
internal readonly record struct BulkRow(WriteOperation Operation, long Line = 0, Revision Present = default)
{
    /// <summary>
    /// The request that writes rows of one shard. An attempt without an answer can arrive at any time, even after the command has ended.
    /// So the request has a condition that no longer holds once the rows are written.
    /// </summary>
    /// <param name="rows">The rows.</param>
    /// <param name="seen">A revision that the shard or register has reached.</param>
    /// <param name="conflicts">How often a condition has failed. Each time another key is compared, because one may be busy.</param>
    public static WriteOperation Fenced(BulkRow[] rows, Revision seen, int conflicts)
    {
        // A batch is atomic, so one key tells of all. But a key that is absent afterwards tells nothing, unless it was known to exist.
        var row = rows[conflicts % rows.Length];
        if (conflicts == 0 && row.Present != default)
        {
            return RequestOf(rows, [Compare.ModifyRevision(row.Operation.Key, CompareRelation.Equal, row.Present)]);
        }

        return row.Operation is PutOperation ? RequestOf(rows, [row.NotWrittenSince(seen)]) : IfNotWrittenSince(rows, seen);
    }

    /// <summary>The request that writes rows of one shard only if none of their keys has a later revision.</summary>
    public static WriteOperation IfNotWrittenSince(BulkRow[] rows, Revision seen) =>
        RequestOf(rows, Array.ConvertAll(rows, row => row.NotWrittenSince(seen)));

    /// <summary>The request that writes rows of one shard only if each key still has the revision <see cref="Present"/>.</summary>
    public static WriteOperation IfUnchanged(BulkRow[] rows) => RequestOf(
        rows, Array.ConvertAll(rows, static row => Compare.ModifyRevision(row.Operation.Key, CompareRelation.Equal, row.Present)));

    /// <summary>The request that writes rows on conditions.</summary>
    public static WriteOperation RequestOf(BulkRow[] rows, Compare[] conditions) => rows is [{ Operation: ExpiringPutOperation put }]
        ? put with { If = conditions.FirstOrDefault() }
        : BatchOperation.Of(conditions, rows.Select(static row => row.Operation));

    private Compare NotWrittenSince(Revision seen) => Compare.ModifyRevision(Operation.Key, CompareRelation.Less, new(seen.Value + 1));
}
