using System.Data;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// Reads what is durable when a replica is opened, in one transaction and one round trip. If the log has a hole, or ends before the applied
/// index, entries were lost. Then the replica does not open.
/// </summary>
internal sealed class ReplicaRecoveryReader(PostgresDatabase database, StateSweeper sweeper, RecoveryBudget budget, ILogger logger)
{
    /// <summary>Reads the replica, and sets the bounds of the opening.</summary>
    public async Task<RaftRecovery> ReadAsync(ReplicaOpening opening, CancellationToken cancellationToken)
    {
        try
        {
            var recovered = await database
                .RunAsync(connection => ReadAsync(connection, opening, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            database.Reached();
            return recovered;
        }
        catch (StoreCorruptedException exception)
        {
            opening.RecoveredLog?.Dispose();
            PostgresLog.Corrupted(logger, exception);
            throw;
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception))
        {
            opening.RecoveredLog?.Dispose();
            throw database.Explain(exception);
        }
    }

    private async Task<RaftRecovery> ReadAsync(NpgsqlConnection connection, ReplicaOpening opening, CancellationToken cancellationToken)
    {
        await using var transaction = await connection
            .BeginTransactionAsync(IsolationLevel.RepeatableRead, cancellationToken)
            .ConfigureAwait(false);
        await using var batch = new NpgsqlBatch(connection, transaction);
        Add($"SELECT epoch, generation, hard_state, start_index, log_start, {PostgresBacklog.RecordSql} "
            + "FROM multidc.replica WHERE slot = $1");
        Add("SELECT a.record FROM multidc.applied a JOIN multidc.replica r USING (slot, generation) WHERE slot = $1");
        Add("SELECT greatest("
            + "(SELECT generation FROM multidc.state WHERE slot = $1 ORDER BY generation DESC LIMIT 1), "
            + "(SELECT generation FROM multidc.applied WHERE slot = $1 ORDER BY generation DESC LIMIT 1)), "
            + "(SELECT generation FROM multidc.state WHERE slot = $1 ORDER BY generation LIMIT 1)");

        // No join: its plan could read the whole backlog, only to filter it out.
        Add("SELECT index, entry FROM multidc.log "
            + "WHERE slot = $1 AND index > (SELECT start_index FROM multidc.replica WHERE slot = $1) ORDER BY index");
        await using var reader = await batch.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        return await ReadAsync(opening, reader, cancellationToken).ConfigureAwait(false);

        void Add(string sql)
        {
            var command = batch.CreateBatchCommand();
            command.CommandText = sql;
            command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = opening.Slot.Number });
            batch.BatchCommands.Add(command);
        }
    }

    private async Task<RaftRecovery> ReadAsync(ReplicaOpening opening, NpgsqlDataReader reader, CancellationToken cancellationToken)
    {
        var slot = opening.Slot;
        if (!await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            throw Corrupted(slot, "replica", "it is missing");
        }

        RequireLatest(opening, (ulong)reader.GetInt64(0), reader.GetInt32(1));
        var hardState = Decode(slot, "replica", "hard_state", (byte[])reader[2], static bytes => HardStateCodec.Decode(bytes));
        var start = Decode(slot, "replica", "log_start", (byte[])reader[4], static bytes => SnapshotMetadataCodec.Decode(bytes));
        var startIndex = start.LastIncluded.Index.Value;
        if ((ulong)reader.GetInt64(3) != startIndex)
        {
            throw Corrupted(slot, "replica", $"start_index is {reader.GetInt64(3)}, and log_start says {startIndex}");
        }

        (opening.HasBacklogRecord, opening.LogStartTerm) = (!reader.IsDBNull(5), start.LastIncluded.Term);
        opening.Backlog = PostgresBacklog.BoundsOf(slot.Name, reader[5] as byte[], startIndex, opening.Rows.Generation, logger)
            ?? BacklogBounds.Empty(start.LastIncluded);

        await reader.NextResultAsync(cancellationToken).ConfigureAwait(false);
        var applied = await reader.ReadAsync(cancellationToken).ConfigureAwait(false)
            ? Decode(slot, $"applied/{opening.Rows.Generation}", "record", (byte[])reader[0], StoreRecords.DecodeApplied)
            : 0;

        await reader.NextResultAsync(cancellationToken).ConfigureAwait(false);
        await reader.ReadAsync(cancellationToken).ConfigureAwait(false);
        var (highest, lowest) = (reader.IsDBNull(0) ? 0 : reader.GetInt32(0), reader.IsDBNull(1) ? int.MaxValue : reader.GetInt32(1));

        await reader.NextResultAsync(cancellationToken).ConfigureAwait(false);
        opening.RecoveredLog?.Dispose();
        var entries = opening.RecoveredLog = new RecoveredLog(start, applied, budget);
        while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            var index = startIndex + 1 + entries.Count;
            if ((ulong)reader.GetInt64(0) != index)
            {
                throw Corrupted(slot, $"log/{index}", "the log has a hole here");
            }

            entries.Add(DecodeEntry(slot, index, (byte[])reader[1]));
        }

        Fill(opening, startIndex, entries.Count, applied);
        opening.NextGeneration = checked(Math.Max(highest, opening.Rows.Generation) + 1);
        if (highest > opening.Rows.Generation || lowest < opening.Rows.Generation)
        {
            sweeper.Sweep(opening, below: opening.NextGeneration);
        }

        PostgresLog.ReplicaOpened(logger, slot.Name, opening.Epoch.Value, (int)entries.Count);
        return entries.Finish(hardState);
    }

    private static void RequireLatest(ReplicaOpening opening, ulong epoch, int generation)
    {
        if (epoch != opening.Epoch.Value)
        {
            opening.Slot.Raise(epoch);
            throw new FencedException(opening.Slot.Name, opening.Epoch, new Epoch(epoch));
        }

        Invariant.Require(generation == opening.Rows.Generation, "only the latest opening installs a snapshot");
    }

    private static void Fill(ReplicaOpening opening, ulong start, ulong entries, ulong applied)
    {
        opening.LogStart = start;
        opening.LogLast = start + entries;
        if (applied < start)
        {
            throw Corrupted(
                opening.Slot, $"applied/{opening.Rows.Generation}", $"applied is {applied}, but the log was compacted into {start}");
        }

        if (applied > opening.LogLast)
        {
            throw Corrupted(
                opening.Slot, $"log/{opening.LogLast + 1}", $"the log ends before it, but the state has applied up to {applied}");
        }

        opening.Rows.Start(applied);
    }

    public static LogEntry DecodeEntry(ReplicaSlot slot, ulong index, byte[] bytes)
    {
        var entry = Decode(slot, $"log/{index}", "entry", bytes, static value => EntryCodec.Decode(value));
        return entry.Index.Value == index ? entry : throw Corrupted(slot, $"log/{index}", $"it holds the entry of index {entry.Index}");
    }

    private static T Decode<T>(ReplicaSlot slot, string row, string column, byte[] bytes, Func<byte[], T> decode)
    {
        try
        {
            return decode(bytes);
        }
        catch (CodecException exception)
        {
            throw Corrupted(slot, row, $"{column}: {exception.Message}", exception);
        }
    }

    private static StoreCorruptedException Corrupted(ReplicaSlot slot, string row, string problem, Exception? inner = null) =>
        new(slot.Name, row == "replica" ? $"replica/{slot.Number}" : row.Insert(row.IndexOf('/'), $"/{slot.Number}"), problem, inner);
}
