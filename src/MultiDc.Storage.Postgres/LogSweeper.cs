using Microsoft.Extensions.Logging;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// Deletes the entries before backlogs, a few at a time and beside the committer, so that no commit waits for it. It needs no epoch: the
/// start of a backlog never goes back. Each replica has at most one place in its queue.
/// </summary>
internal sealed class LogSweeper(PostgresDatabase database, ILogger logger)
{
    // At most 2,000 entries or about 16 MiB. It waits for no lock, so it cannot deadlock with a compaction.
    private const string StepSql = """
        WITH locked AS (
            SELECT index, octet_length(entry) AS bytes FROM multidc.log
            WHERE slot = $1 AND index > $2 AND index <= least($3, (SELECT start_index FROM multidc.replica WHERE slot = $1))
            ORDER BY index LIMIT 2000 FOR UPDATE SKIP LOCKED),
        counted AS (SELECT index, sum(bytes) OVER (ORDER BY index) - bytes AS earlier FROM locked),
        deleted AS (
            DELETE FROM multidc.log WHERE slot = $1 AND index = ANY (ARRAY(SELECT index FROM counted WHERE earlier < 16777216))
            RETURNING index)
        SELECT coalesce(max(index), $3) FROM deleted
        """;

    private readonly Lock gate = new();
    private readonly Queue<(int Slot, long After)> turns = new();
    private readonly Dictionary<int, long> goals = [];
    private volatile Task running = Task.CompletedTask;
    private bool stopping;

    /// <summary>Completes when nothing is left to delete. For tests.</summary>
    public Task Running => running;

    /// <summary>Goes on with what earlier processes have left. Openings are not enough, because nobody opens an erased replica.</summary>
    public async Task ResumeAsync()
    {
        const string sql = $"SELECT * FROM (SELECT slot, name, start_index, generation, {PostgresBacklog.RecordSql} AS backlog "
            + "FROM multidc.replica) replicas WHERE backlog IS NOT NULL";
        try
        {
            var replicas = await database.QueryAsync(
                sql, [], static row => (row.GetInt32(0), row.GetString(1), (ulong)row.GetInt64(2), row.GetInt32(3), (byte[])row[4]),
                CancellationToken.None).ConfigureAwait(false);
            foreach (var (slot, name, logStart, generation, record) in replicas)
            {
                Sweep(slot, PostgresBacklog.BoundsOf(new(name), record, logStart, generation, logger)?.Start.Index.Value ?? logStart);
            }
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception))
        {
            PostgresLog.LogNotSwept(logger, database.Description, exception);
        }
    }

    /// <summary>Begins to delete the entries of a slot up to and including <paramref name="last"/>.</summary>
    public void Sweep(int slot, ulong last)
    {
        lock (gate)
        {
            if (!goals.TryGetValue(slot, out var goal))
            {
                turns.Enqueue((slot, 0));
            }

            goals[slot] = Math.Max(goal, (long)last);
            if (running.IsCompleted && !stopping)
            {
                running = Task.Run(RunAsync);
            }
        }
    }

    public Task StopAsync()
    {
        lock (gate)
        {
            stopping = true;
            return running;
        }
    }

    private async Task RunAsync()
    {
        try
        {
            while (Peek() is var (slot, after, goal))
            {
                var reached = await database.QueryAsync(StepSql, [slot, after, goal], static row => row.GetInt64(0), CancellationToken.None)
                    .ConfigureAwait(false);
                lock (gate)
                {
                    turns.Dequeue();
                    if (reached[0] < goals[slot])
                    {
                        turns.Enqueue((slot, reached[0]));
                    }
                    else
                    {
                        goals.Remove(slot);
                    }
                }
            }
        }
        catch (Exception exception) when (PostgresDatabase.IsOfDatabase(exception) || exception is ObjectDisposedException)
        {
            PostgresLog.LogNotSwept(logger, database.Description, exception);
        }
    }

    private (int Slot, long After, long Goal)? Peek()
    {
        lock (gate)
        {
            if (!stopping && turns.TryPeek(out var turn))
            {
                return (turn.Slot, turn.After, goals[turn.Slot]);
            }

            // Under the lock, so that the next call starts a new run.
            running = Task.CompletedTask;
            return null;
        }
    }
}
