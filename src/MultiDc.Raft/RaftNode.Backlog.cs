using System.Collections.Immutable;

namespace MultiDc.Raft;

/// <summary>
/// The backlog: compacted entries that the host still has on disk. They are committed, so they never change, and a read may take any time.
/// A follower gets them in ordinary appends.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>The host can read the entries after this index, up to <see cref="CompactedTo"/>. Null: it has no backlog.</summary>
    public LogIndex? BacklogStart { get; set; }

    /// <summary>A follower that has the log up to here needs no snapshot.</summary>
    public LogIndex LogStart => Min(BacklogStart ?? CompactedTo.Index, CompactedTo.Index);

    /// <summary>Up to where a follower has the log. Null if it has accepted nothing in this term, or this replica does not lead.</summary>
    public LogIndex? MatchOf(ReplicaId id) => leadership?.Followers.Find(id) is { HasAccepted: true } follower ? follower.Match : null;

    /// <summary>True if this replica leads, and the follower has not been silent for an election timeout.</summary>
    public bool Hears(ReplicaId id) => FindHeard(id) is not null;

    /// <summary>The bytes on their way to a follower that is heard, while some of them are from the backlog.</summary>
    public long UnansweredBacklogBytes(ReplicaId id) => FindHeard(id)?.UnansweredBacklogBytes ?? 0;

    /// <summary>True if the host should read entries for the follower, and call <see cref="SendBacklog"/>.</summary>
    /// <param name="id">The follower.</param>
    /// <param name="after">The index before the first entry.</param>
    /// <param name="maxBytes">How much the follower may get now. It may get one entry of any size.</param>
    public bool WantsBacklog(ReplicaId id, out LogIndex after, out long maxBytes)
    {
        (after, maxBytes) = FindHeard(id) is { } follower ? (new LogIndex(follower.Next.Value - 1), follower.BacklogRoomBytes) : default;
        return maxBytes > 0 && IsInBacklog(id, after);
    }

    /// <summary>Sends as many of the entries as the follower may get. Does nothing if it needs others by now.</summary>
    /// <param name="to">The follower.</param>
    /// <param name="previous">The entry before them.</param>
    /// <param name="entries">Contiguous entries of the backlog.</param>
    /// <returns>The bytes that were sent.</returns>
    public long SendBacklog(ReplicaId to, EntryId previous, IReadOnlyList<LogEntry> entries)
    {
        ArgumentNullException.ThrowIfNull(entries);
        var (count, sentBytes) = (0, 0L);
        while (count < entries.Count && WantsBacklog(to, out var after, out _) && after == previous.Index)
        {
            // A probe is empty, because the follower may reject it.
            var follower = leadership!.Followers[to];
            var append = ImmutableArray.CreateBuilder<LogEntry>();
            var (last, bytes) = (previous, 0L);
            while (follower.State == ProgressState.Replicate && count < entries.Count
                && (bytes == 0 || bytes + entries[count].SizeBytes <= options.MaxAppendBytes))
            {
                var entry = entries[count++];
                Invariant.Require(entry.Index == last.Index.Next() && entry.Index <= Commit, "a backlog is contiguous and committed");
                append.Add(entry);
                (last, bytes) = (entry.Id, bytes + entry.SizeBytes);
            }

            Send(new AppendRequest(Id, to, Term, previous, append.DrainToImmutable(), Commit));
            follower.SentBacklog(last.Index, bytes);
            follower.TellCommit(last.Index);
            (previous, sentBytes) = (last, sentBytes + bytes);
        }

        return sentBytes;
    }

    // A witness's snapshot is one small message.
    private bool IsInBacklog(ReplicaId to, LogIndex after) =>
        after < CompactedTo.Index && after >= LogStart && !Configuration.IsWitness(to);

    private Progress? FindHeard(ReplicaId id) =>
        leadership?.Followers is { } all && all.Find(id) is { } follower && !all.IsAway(id) ? follower : null;

    // The terms of the backlog are not in memory, so a conflict there would take a round trip for each entry. Ask at its start instead.
    // A follower that accepts this answers with its commit index, and goes on from there.
    private LogIndex AgreesAtMost(AppendRejected response) =>
        response.Hint.Index == response.RejectedPrevious && IsInBacklog(response.From, response.RejectedPrevious)
            ? LogStart
            : log.LastWithTermAtMost(response.Hint.Index, response.Hint.Term);
}
