using System.Diagnostics.CodeAnalysis;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Decides which appends of a lane are bulk data, and in which order those leave. It has no clock and no lock.
/// <para>
/// A keyspace becomes bulk when too many of its bytes are unconfirmed. A follower rejects an append that overtakes another, so a keyspace
/// uses one connection only after all its appends on the other are confirmed. Keyspaces take turns, and so do the followers in each, so a
/// small append never waits for the whole backlog of another shard.
/// </para>
/// </summary>
/// <param name="budget">The memory of the datacenter's outboxes.</param>
/// <param name="firstFrameId">A random number, so that the pieces of different senders are never joined.</param>
internal sealed class AppendQueues(OutboxBudget budget, long firstFrameId)
{
    // Each change to the bulk connection costs a round trip, so a keyspace does not return between two bursts.
    private static readonly TimeSpan Stay = TimeSpan.FromSeconds(5);

    // A follower answers an append only after writing it.
    private static readonly TimeSpan TimeToAnswer = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Keyspace> keyspaces = [];
    private readonly Dictionary<ReplicaAddress, Follower> followers = [];
    private readonly Queue<(long TicketNumber, Keyspace Keyspace, long Bytes)> light = [];
    private readonly Queue<Keyspace> turns = [];
    private long nextFrameId = firstFrameId;
    private long bulkBytes;
    private TimeSpan sweptAt;

    /// <summary>The ticket of the latest append on the light connection.</summary>
    public long LastTicket { get; private set; }

    /// <summary>Whether the next appends of a keyspace must be passed to <see cref="TryAddBulk"/>.</summary>
    public bool IsBulk(string name, long bytes, long limit, TimeSpan now)
    {
        ForgetIdle(now);
        var keyspace = KeyspaceOf(name);
        if (keyspace.LightBytes + keyspace.BulkBytes + bytes > limit)
        {
            keyspace.BulkUntil = now + Stay;
        }

        return keyspace.BulkBytes > 0 || now < keyspace.BulkUntil;
    }

    /// <summary>Counts appends on the light connection, under the next ticket.</summary>
    public void AddLight(string name, long bytes)
    {
        var keyspace = KeyspaceOf(name);
        keyspace.LightBytes += bytes;
        light.Enqueue((++LastTicket, keyspace, bytes));
    }

    /// <summary>True if the keyspace's bulk appends must wait for <see cref="SettleLight"/>.</summary>
    public bool AwaitsLight(string name) => KeyspaceOf(name).LightBytes > 0;

    /// <summary>Records that the light appends up to a ticket have arrived, or are lost.</summary>
    public void SettleLight(long ticket)
    {
        while (light.TryPeek(out var first) && first.TicketNumber <= ticket)
        {
            light.Dequeue();
            first.Keyspace.LightBytes -= first.Bytes;
        }
    }

    /// <summary>Queues the frame of one append. False if it is dropped.</summary>
    public bool TryAddBulk(ReplicaAddress to, AppendRequest append, ReplicaFrame frame)
    {
        if (!followers.TryGetValue(to, out var follower))
        {
            followers[to] = follower = new(KeyspaceOf(to.Shard.Keyspace));
        }

        if (append.Term != follower.Term || append.Previous.Index.Value < follower.LastIndex)
        {
            // The leader has started again from an earlier entry, so the waiting appends would be rejected or duplicated.
            DropWaiting(follower);
        }

        // The follower would reject whatever comes after a dropped append.
        var followsGap = follower.Waiting.Count > 0 && append.Previous.Index.Value > follower.LastIndex;
        if (followsGap || !budget.TryTakeForBulk(OutboxBudget.BytesOf(frame), bulkBytes))
        {
            return false;
        }

        Count(follower, OutboxBudget.BytesOf(frame));
        follower.Term = append.Term;
        follower.LastIndex = append.Previous.Index.Value + (ulong)append.Entries.Length;
        follower.Waiting.Enqueue(frame);
        GiveTurn(follower);
        return true;
    }

    /// <summary>Takes the next frame, or a piece of it if it is larger than the limit. Pass the result to <see cref="Settle"/>.</summary>
    public bool TryTake(int maxBytes, [NotNullWhen(true)] out Taken? taken)
    {
        for (var passed = 0; passed < turns.Count;)
        {
            var keyspace = turns.Dequeue();
            if (keyspace.LightBytes > 0)
            {
                turns.Enqueue(keyspace);
                passed++;
                continue;
            }

            var follower = keyspace.Turns.Dequeue();
            follower.HasTurn = false;
            if (keyspace.Turns.Count > 0)
            {
                turns.Enqueue(keyspace);
            }

            if (follower.Waiting.Count > 0)
            {
                taken = TakeFrom(follower, maxBytes);
                GiveTurn(follower);
                return true;
            }

            passed = 0;
        }

        taken = null;
        return false;
    }

    /// <summary>Ends the wait for a frame or piece. If it is lost, the appends behind it are useless, and are dropped.</summary>
    public void Settle(Taken taken, bool isLost, TimeSpan now)
    {
        Release(taken.Follower, taken.ReservedBytes);
        taken.Follower.AnswerDueAt = isLost ? now : now + TimeToAnswer;
        if (isLost)
        {
            DropWaiting(taken.Follower);
        }
    }

    /// <inheritdoc cref="IRaftTransport.HasQueued"/>
    public bool HasQueued(ReplicaAddress to, TimeSpan now) =>
        followers.TryGetValue(to, out var follower) && (follower.Bytes > 0 || now < follower.AnswerDueAt);

    private Taken TakeFrom(Follower follower, int maxBytes)
    {
        var frame = follower.Waiting.Peek();
        var count = Math.Min(maxBytes, frame.Messages.Length - follower.Offset);
        var piece = frame;
        if (count < frame.Messages.Length)
        {
            follower.FrameId = follower.Offset == 0 ? nextFrameId++ : follower.FrameId;
            piece = frame with { Messages = FramePieces.Cut(frame.Messages.Span, follower.FrameId, follower.Offset, count) };
        }

        follower.Offset += count;
        if (follower.Offset < frame.Messages.Length)
        {
            return new(piece, follower, 0);
        }

        follower.Waiting.Dequeue();
        follower.Offset = 0;
        return new(piece, follower, OutboxBudget.BytesOf(frame));
    }

    private void GiveTurn(Follower follower)
    {
        if (follower.HasTurn || follower.Waiting.Count == 0)
        {
            return;
        }

        follower.HasTurn = true;
        follower.Keyspace.Turns.Enqueue(follower);
        if (follower.Keyspace.Turns.Count == 1)
        {
            turns.Enqueue(follower.Keyspace);
        }
    }

    private void DropWaiting(Follower follower)
    {
        follower.Offset = 0;
        while (follower.Waiting.TryDequeue(out var frame))
        {
            Release(follower, OutboxBudget.BytesOf(frame));
        }
    }

    private void Release(Follower follower, long bytes)
    {
        Count(follower, -bytes);
        budget.Return(bytes);
    }

    private void Count(Follower follower, long bytes)
    {
        follower.Bytes += bytes;
        follower.Keyspace.BulkBytes += bytes;
        bulkBytes += bytes;
    }

    private Keyspace KeyspaceOf(string name) => keyspaces.TryGetValue(name, out var known) ? known : keyspaces[name] = new();

    private void ForgetIdle(TimeSpan now)
    {
        if (now - sweptAt < Stay)
        {
            return;
        }

        sweptAt = now;
        var used = new HashSet<Keyspace>();
        foreach (var (address, follower) in followers)
        {
            if (HasQueued(address, now))
            {
                used.Add(follower.Keyspace);
            }
            else
            {
                followers.Remove(address);
            }
        }

        foreach (var (name, keyspace) in keyspaces)
        {
            if (keyspace.LightBytes == 0 && now >= keyspace.BulkUntil && !used.Contains(keyspace))
            {
                keyspaces.Remove(name);
            }
        }
    }

    /// <summary>A frame or piece on its way. The last piece of a frame holds the memory of the whole.</summary>
    internal sealed record Taken(ReplicaFrame Frame, Follower Follower, long ReservedBytes);

    internal sealed class Keyspace
    {
        public Queue<Follower> Turns { get; } = [];

        public long LightBytes { get; set; }

        public long BulkBytes { get; set; }

        public TimeSpan BulkUntil { get; set; }
    }

    internal sealed class Follower(Keyspace keyspace)
    {
        public Keyspace Keyspace => keyspace;

        public Queue<ReplicaFrame> Waiting { get; } = [];

        /// <summary>How much of the first waiting frame has been taken.</summary>
        public int Offset { get; set; }

        public long FrameId { get; set; }

        /// <summary>The size of the waiting and unconfirmed frames.</summary>
        public long Bytes { get; set; }

        public Term Term { get; set; }

        public ulong LastIndex { get; set; }

        public bool HasTurn { get; set; }

        public TimeSpan AnswerDueAt { get; set; }
    }
}
