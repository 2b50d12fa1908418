using Microsoft.Extensions.Logging;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>The backlog of one opening in a <see cref="PostgresReplicaStore"/>.</summary>
internal sealed class PostgresBacklog(
    ReplicaOpening opening, PostgresDatabase database, Committer committer, RowReader reader, LogSweeper sweeper, ILogger logger)
    : StoredBacklog(opening.Slot.Name, logger)
{
    /// <summary>The key of a backlog's record is this and the slot.</summary>
    public const string RecordPrefix = "multidc.backlog/";

    /// <summary>The record, in a query of the table <c>replica</c>.</summary>
    public const string RecordSql = $"(SELECT value FROM multidc.record WHERE key = '{RecordPrefix}' || slot)";

    // The length of a large value is known without reading it.
    private const string PageSql = """
        SELECT entry FROM (
            SELECT index, entry, sum(octet_length(entry)) FILTER (WHERE index > $2)
                OVER (ORDER BY index ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS earlier
            FROM multidc.log WHERE slot = $1 AND index BETWEEN $2 AND $3) page
        WHERE coalesce(earlier, 0) <= $4 ORDER BY index
        """;

    // A row's header and its place in the index take about 64 bytes.
    private const string SizeSql =
        "SELECT coalesce(sum(octet_length(entry) + 64), 0) FROM multidc.log WHERE slot = $1 AND index > $2 AND index <= $3";

    private ulong sweptTo;

    protected override BacklogBounds Bounds => opening.Backlog;

    /// <summary>The bounds in a record. Null if there is none, or if it is outdated or damaged.</summary>
    public static BacklogBounds? BoundsOf(ReplicaName replica, byte[]? stored, ulong logStart, int generation, ILogger logger)
    {
        try
        {
            var record = stored is null ? null : BacklogBounds.Decode(stored);
            return record?.IsCurrent(logStart, (uint)generation) == true ? record.Bounds : null;
        }
        catch (CodecException exception)
        {
            StoreLog.BacklogDamaged(logger, replica.Value, exception);
            return null;
        }
    }

    public override async Task CompactAsync(SnapshotMetadata to, EntryId? keepAfter, CancellationToken cancellationToken)
    {
        var (index, bytes) = (to.LastIncluded.Index.Value, 0L);
        if (index > opening.LogStart && index <= opening.Rows.DurableApplied)
        {
            // The next recovery starts from this id. If its term were not that of the entry, Log Matching (§3.5) would be violated.
            var stored = await ReadStoredAsync(index, index, 0, cancellationToken).ConfigureAwait(false);
            Invariant.Require(
                stored is not [var entry] || ReplicaRecoveryReader.DecodeEntry(opening.Slot, index, entry).Id == to.LastIncluded,
                "the log is compacted to an entry it holds");
            if (keepAfter is not null)
            {
                var sums = await QueryAsync<long>(SizeSql, [(long)opening.LogStart, (long)index], cancellationToken).ConfigureAwait(false);
                bytes = sums[0];
            }
        }

        await committer.SubmitAsync(new CompactCommand(opening, to, bytes, keepAfter), cancellationToken).ConfigureAwait(false);
        Sweep();
    }

    /// <summary>Begins to delete the entries before the backlog.</summary>
    public void Sweep()
    {
        if (opening.HasBacklogRecord && Start.Index.Value > sweptTo)
        {
            sweptTo = Start.Index.Value;
            sweeper.Sweep(opening.Slot.Number, sweptTo);
        }
    }

    protected override void RequireLatest() => opening.RequireLatest();

    protected override async Task ConfirmLatestAsync(CancellationToken cancellationToken)
    {
        RequireLatest();
        await reader.ConfirmAsync(opening, cancellationToken).ConfigureAwait(false);
    }

    protected override Task<List<byte[]>> ReadStoredAsync(ulong first, ulong last, long maxBytes, CancellationToken cancellationToken) =>
        QueryAsync<byte[]>(PageSql, [(long)first, (long)last, maxBytes], cancellationToken);

    protected override string KeyOf(ulong index) => $"log/{opening.Slot.Number}/{index}";

    private async Task<List<T>> QueryAsync<T>(string sql, long[] values, CancellationToken cancellationToken)
    {
        try
        {
            return await database.QueryAsync(sql, [opening.Slot.Number, .. values], static row => (T)row[0], cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception))
        {
            throw database.Explain(exception);
        }
    }
}
