using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Shared;

/// <summary>
/// Writes many rows, in batches by shard and in the order of each key. A batch takes more rows until it starts, so a slow source waits for
/// nothing, and a fast one fills its batches. Batches start and leave memory in the order of their first rows. None starts after a failure.
/// One caller adds rows.
/// </summary>
/// <param name="client">The system.</param>
/// <param name="name">The keyspace.</param>
/// <param name="keyspace">Its shards. Null if they are not known: then each row goes alone, and its refusal says why.</param>
/// <param name="timeout">How long an attempt may take.</param>
/// <param name="concurrency">The most batches under way. Null: it follows the distance.</param>
/// <param name="cancellationToken">Starts no more batches. Those under way count as unknown.</param>
internal sealed partial class BulkWriter(
    IMultiDcClient client, string name, KeyspaceDescriptor? keyspace, TimeSpan timeout, int? concurrency,
    CancellationToken cancellationToken) : IAsyncDisposable
{
    public const int DefaultConcurrency = 32;

    /// <summary>The bound of all rows in memory.</summary>
    public const int MaxHeldBytes = 32 * 1024 * 1024;

    /// <summary>Larger arrays go to the large object heap of each silo, which only full collections free.</summary>
    public const int DefaultBatchBytes = 64 * 1024;

    // The objects around a key and its value.
    private const int RowOverheadBytes = 200;

    private readonly Lock gate = new();
    private readonly Shard?[] shards = new Shard?[keyspace?.ShardCount ?? 1];
    private readonly bool hasBatches = keyspace is { HasRegisters: false };

    // All batches under way can exceed a quota.
    private readonly BulkWindow window = new(concurrency ?? DefaultConcurrency, concurrency is null && keyspace?.MaxShardBytes is null);
    private readonly Queue<Batch> waiting = new();
    private readonly Queue<Batch> started = new();

    // By shard and hash of each key in memory, the newest batch that has it. A collision only makes a batch wait.
    private readonly Dictionary<(int Shard, int Hash), long> batchOfKey = [];
    private TaskCompletionSource? batchEnded;
    private ExceptionDispatchInfo? crash;
    private (long Written, long Rejected, long Unknown) counts;
    private long addedRows;
    private long heldBytes;
    private long lastBatch;
    private int running;
    private bool isCompleting;
    private volatile bool isStopped;

    /// <summary>A batch with this many bytes of keys and values takes no more rows.</summary>
    public long BatchBytes { get; init; } = DefaultBatchBytes;

    /// <summary>The row that has stopped the writer, and why.</summary>
    public (BulkRow Row, WriteResult Result)? Failure { get; private set; }

    /// <summary>How many rows have had each outcome so far.</summary>
    public (long Written, long Rejected, long Unknown) Counts
    {
        get
        {
            lock (gate)
            {
                return counts;
            }
        }
    }

    /// <summary>How many rows are written from the first one on, without a gap.</summary>
    public long WrittenWithoutGap
    {
        get
        {
            lock (gate)
            {
                return started.TryPeek(out var oldest) || waiting.TryPeek(out oldest) ? oldest.RowsBefore : addedRows;
            }
        }
    }

    private long HeldLimitBytes =>
        Math.Clamp(2L * DefaultBatchBytes * Math.Max(shards.Length, window.Size), MaxHeldBytes / 4, MaxHeldBytes);

    private bool IsStopped => isStopped || cancellationToken.IsCancellationRequested;

    /// <summary>Adds a row, and waits while too many are in memory. False if the writer has stopped.</summary>
    public ValueTask<bool> AddAsync(BulkRow row)
    {
        var key = row.Operation.Key.Span;
        var (number, hash) = (hasBatches ? keyspace!.ShardOf(key).Number : 0, HashOf(key));
        var bytes = row.Operation is ExpiringPutOperation put ? key.Length + put.Value.Length : OperationLimits.BytesOf(row.Operation);
        lock (gate)
        {
            if (IsStopped)
            {
                return new(false);
            }

            var shard = shards[number] ??= new(number);
            if (shard.Open is not { } batch)
            {
                waiting.Enqueue(shard.Open = batch = new(++lastBatch, shard, shard.LastBatch, addedRows));
                shard.LastBatch = lastBatch;
            }

            // The key's earlier row is not enough. A killed run may have sent it in a batch whose condition names a row before it.
            ref var newest = ref CollectionsMarshal.GetValueRefOrAddDefault(batchOfKey, (number, hash), out _);
            batch.StartsAfter = Math.Max(batch.StartsAfter, Math.Min(newest, batch.PreviousOfShard));
            newest = batch.Number;

            batch.Rows.Add(row);
            batch.Bytes += bytes;
            heldBytes += bytes + RowOverheadBytes;
            addedRows++;
            if (!hasBatches || batch.Rows.Count == BatchOperation.MaxOperations || batch.Bytes >= BatchBytes)
            {
                shard.Open = null;
            }

            StartBatches();
            if (heldBytes < HeldLimitBytes)
            {
                return new(true);
            }
        }

        return new(WaitAsync(() => heldBytes < HeldLimitBytes));
    }

    /// <summary>Returns when all rows are written, or the writer has stopped and no batch is under way.</summary>
    public async Task CompleteAsync()
    {
        lock (gate)
        {
            isCompleting = true;
            StartBatches();
        }

        await WaitAsync(static () => false).ConfigureAwait(false);
        crash?.Throw();
    }

    public async ValueTask DisposeAsync()
    {
        isStopped = true;
        await WaitAsync(static () => false).ConfigureAwait(false);
        repeating.Dispose();
    }

    private static int HashOf(ReadOnlySpan<byte> key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return hash.ToHashCode();
    }

    // If no batch runs, all are written or the writer has stopped. Returns false in the latter case.
    private async Task<bool> WaitAsync(Func<bool> isEnough)
    {
        while (true)
        {
            Task ended;
            lock (gate)
            {
                if (running == 0 || isEnough())
                {
                    return !IsStopped;
                }

                ended = (batchEnded ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await ended.ConfigureAwait(false);
        }
    }

    private void StartBatches()
    {
        while (!IsStopped && running < window.Size && waiting.TryPeek(out var next) && MayStart(next))
        {
            Start(waiting.Dequeue());
        }
    }

    private bool MayStart(Batch batch) => (!started.TryPeek(out var oldest) || oldest.Number > batch.StartsAfter)
        && (batch.Shard.Open != batch || running == 0 || isCompleting || (waiting.Count > 1 && heldBytes >= HeldLimitBytes / 2));

    private void Start(Batch batch)
    {
        if (batch.Shard.Open == batch)
        {
            batch.Shard.Open = null;
        }

        running++;
        started.Enqueue(batch);
        _ = Task.Run(() => RunAsync(batch), CancellationToken.None);
    }

    private async Task RunAsync(Batch batch)
    {
        var isWritten = false;
        try
        {
            isWritten = await WriteAsync(batch, [.. batch.Rows]).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            crash ??= ExceptionDispatchInfo.Capture(exception);
            isStopped = true;
        }

        lock (gate)
        {
            running--;
            batch.IsWritten = isWritten;
            while (started.TryPeek(out var oldest) && oldest.IsWritten)
            {
                Forget(started.Dequeue());
            }

            StartBatches();
            batchEnded?.SetResult();
            batchEnded = null;
        }
    }

    private void Forget(Batch batch)
    {
        heldBytes -= batch.Bytes + (batch.Rows.Count * RowOverheadBytes);
        foreach (var row in batch.Rows)
        {
            var key = (batch.Shard.Number, HashOf(row.Operation.Key.Span));
            if (batchOfKey.GetValueOrDefault(key) == batch.Number)
            {
                batchOfKey.Remove(key);
            }
        }
    }

    private sealed class Shard(int number)
    {
        public int Number => number;

        /// <summary>The batch that takes the next row.</summary>
        public Batch? Open { get; set; }

        public long LastBatch { get; set; }

        /// <summary>The greatest revision in its answers.</summary>
        public ulong Revision { get; set; }

        public TimeSpan Quickest { get; set; } = TimeSpan.MaxValue;
    }

    private sealed class Batch(long number, Shard shard, long previousOfShard, long rowsBefore)
    {
        public long Number => number;

        public Shard Shard => shard;

        public long PreviousOfShard => previousOfShard;

        /// <summary>How many rows of all shards were added before its first.</summary>
        public long RowsBefore => rowsBefore;

        public List<BulkRow> Rows { get; } = [];

        public long Bytes { get; set; }

        /// <summary>All batches up to this number must be written first.</summary>
        public long StartsAfter { get; set; }

        public bool IsWritten { get; set; }
    }
}
