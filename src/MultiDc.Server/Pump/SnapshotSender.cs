using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Sends a view of the state to a follower, while the pump goes on. Several chunks are under way at the same time
/// (<see cref="SnapshotWindow"/>). The follower takes them in their order. If a chunk arrives early, it waits there.
/// Refused and lost chunks are sent again, so a broken connection does not end the snapshot.
/// </summary>
internal sealed class SnapshotSender(
    IRaftTransport transport, ReplicaSender sender, ReplicaPumpOptions options, RefillRate rate, TimeProvider time, ReplicaMetrics metrics,
    ChangeHistory history)
{
    /// <summary>Sends the whole view.</summary>
    /// <param name="request">The snapshot.</param>
    /// <param name="view">Its rows.</param>
    /// <param name="place">Given back while the follower is silent.</param>
    /// <param name="mayWait">True if the follower may first get the snapshot of an earlier leader.</param>
    /// <param name="begun">Called when the follower has taken the first chunk.</param>
    /// <param name="progress">Counts what the follower has taken.</param>
    /// <param name="stopping">Ends the stream.</param>
    /// <returns>What became of it.</returns>
    /// <exception cref="TimeoutException">A chunk was sent <see cref="ReplicaPumpOptions.SnapshotChunkAttempts"/> times and never
    /// answered.</exception>
    public async Task<SnapshotOutcome> SendAsync(
        SnapshotRequest request, IReplicaStateView view, StreamPlace place, bool mayWait, Action begun, SnapshotProgress progress,
        CancellationToken stopping)
    {
        var frame = sender.Frame(request.To, [request]);
        var window = new SnapshotWindow(options.SnapshotChunkBytes, options.SnapshotWindowChunks, options.SnapshotMaxWait);
        var open = new Queue<OpenChunk>();
        var (made, taken) = (0, 0);
        await using var chunks = ChunksAsync(view, stopping).GetAsyncEnumerator(stopping);
        for (var hasMore = true; ;)
        {
            // The first chunk is sent alone, because a follower that does not have it refuses all others.
            while (MaySend(open, window))
            {
                var next = open.FirstOrDefault(static chunk => chunk.Answer is null);
                if (next is null && hasMore && (hasMore = await chunks.MoveNextAsync()))
                {
                    var changes = chunks.Current.IsLast && options.SnapshotHistoryBytes > 0
                        ? history.ReadRecent(request.Snapshot.LastIncluded.Index, options.SnapshotHistoryBytes)
                        : null;
                    open.Enqueue(next = new(
                        new(frame, made, chunks.Current.IsLast, chunks.Current.Rows) { MayWait = mayWait && made == 0, Changes = changes },
                        chunks.Current.Bytes + (changes?.CountBytes() ?? 0)));
                    made++;
                }

                if (next is null)
                {
                    break;
                }

                await place.WaitForRateAsync(rate, next.Bytes, stopping);
                next.IsNext = next.Chunk.Number == taken;
                next.Attempts++;
                next.Answer = AskAsync(request.To, next.Chunk);

                // Reading and sending take time, and other pumps wait for this thread.
                await Task.Yield();
            }

            if (!open.TryPeek(out var first))
            {
                return SnapshotOutcome.IsDelivered;
            }

            var (reply, after) = await first.Answer!.WaitAsync(stopping);
            if (reply is { Accepted: true })
            {
                open.Dequeue();
                progress.Add(first.Chunk.Rows);
                if (taken++ == 0)
                {
                    begun();
                }

                if (first.Chunk.IsLast)
                {
                    return SnapshotOutcome.IsDelivered;
                }

                window.Taken(after);
                await place.TakeAgainAsync(stopping);
                continue;
            }

            // The follower does not want this snapshot any more, or has lost the earlier chunks.
            if (reply is not null && (reply.NextNumber < 0 || first.IsNext))
            {
                return new(false, reply.Awaited is { } index ? new LogIndex(index) : null, reply.ArrivedBytes);
            }

            if (reply is null)
            {
                place.GiveBack();

                // A large snapshot is costly to repeat, and its follower may stand still for long while it compacts or installs.
                var further = Math.Min(progress.Bytes / options.SnapshotBytesPerAttempt, 4L * options.SnapshotChunkAttempts);
                if (first.Attempts >= options.SnapshotChunkAttempts + further)
                {
                    throw new TimeoutException($"chunk {first.Chunk.Number} was sent {first.Attempts} times and never answered");
                }
            }

            metrics.SnapshotChunksResent.Add(1);
            window.Lost();
            foreach (var chunk in open.Where(static chunk => !chunk.IsTaken))
            {
                chunk.Answer = null;
            }
        }
    }

    // Look at an answer first. If the rate is low, sending the next chunks could take long.
    private static bool MaySend(Queue<OpenChunk> open, SnapshotWindow window) => !open.TryPeek(out var oldest)
        || oldest.Answer is null
        || (!oldest.Answer.IsCompleted && window.HasRoom(UnansweredBytes(open)));

    private static long UnansweredBytes(Queue<OpenChunk> open) => open.Sum(static chunk => chunk.Answer is null ? 0 : chunk.Bytes);

    private async Task<ChunkAnswer> AskAsync(ReplicaId to, SnapshotChunk chunk)
    {
        var sentAt = time.GetTimestamp();
        try
        {
            var reply = await transport.SendChunkAsync(sender, to, chunk, options.SnapshotChunkTimeout);
            return new(reply, time.GetElapsedTime(sentAt));
        }
        catch (TimeoutException)
        {
            return new(null, default);
        }
    }

    private async IAsyncEnumerable<(IReadOnlyList<SnapshotRow> Rows, long Bytes, bool IsLast)> ChunksAsync(
        IReplicaStateView view, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stopping)
    {
        var rows = new List<SnapshotRow>();
        var bytes = 0L;
        await foreach (var row in view.ScanAsync(ReadOnlyMemory<byte>.Empty, null, stopping))
        {
            rows.Add(new(row.Key, row.Value));
            bytes += row.Key.Length + row.Value.Length;
            if (bytes >= options.SnapshotChunkBytes)
            {
                yield return (rows, bytes, false);
                rows = [];
                bytes = 0;
            }
        }

        yield return (rows, bytes, true);
    }

    /// <summary>The answer to a chunk. Without a reply, it is not known whether the chunk has arrived.</summary>
    private readonly record struct ChunkAnswer(SnapshotChunkReply? Reply, TimeSpan After);

    /// <summary>A chunk that is not known to have arrived, or that has arrived before an earlier one.</summary>
    private sealed class OpenChunk(SnapshotChunk chunk, long bytes)
    {
        public SnapshotChunk Chunk => chunk;

        public long Bytes => bytes;

        public int Attempts { get; set; }

        /// <summary>True if the follower had all earlier chunks when this one was sent.</summary>
        public bool IsNext { get; set; }

        /// <summary>Null if the chunk must be sent, or sent again.</summary>
        public Task<ChunkAnswer>? Answer { get; set; }

        public bool IsTaken => Answer is { IsCompletedSuccessfully: true, Result.Reply.Accepted: true };
    }
}

/// <summary>What became of a snapshot.</summary>
/// <param name="Delivered">True if the follower took all of it.</param>
/// <param name="Awaited">
/// The last index of the snapshot that the follower gets from an earlier leader. Null if it gets none.
/// </param>
/// <param name="ArrivedBytes">How much has arrived of that one.</param>
internal readonly record struct SnapshotOutcome(bool Delivered, LogIndex? Awaited, long ArrivedBytes = 0)
{
    public static readonly SnapshotOutcome IsDelivered = new(true, null);
}
