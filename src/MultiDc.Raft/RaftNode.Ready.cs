namespace MultiDc.Raft;

/// <summary>What leaves the core, and in which order it may take effect.</summary>
internal sealed partial class RaftNode
{
    private static readonly Ready Nothing = new();

    // What the last Readys have told the host to write, and up to where to apply.
    private HardState hardStateHandedOut;
    private LogIndex appliedHandedOut;
    private SnapshotMetadata? snapshotToInstall;
    private LogIndex? advanceAppliedTo;
    private ReadyWrite? writing;

    /// <summary>
    /// What the host must do next; false when there is nothing. Must be followed by <see cref="Advance"/> before it is called again.
    /// </summary>
    public bool TryGetReady(out Ready ready) => TryGetReady(applies: true, out ready);

    /// <inheritdoc cref="TryGetReady(out Ready)"/>
    /// <param name="applies">False if committed entries shall wait for a later Ready.</param>
    /// <param name="ready">What to do.</param>
    public bool TryGetReady(bool applies, out Ready ready)
    {
        Invariant.Require(advanceAppliedTo is null, "a Ready is carried out and advanced before the next is asked for");
        SendAsLeader();
        AdvanceFollowerReads();

        // Only what is durable here is applied, or a state machine could be ahead of its log after a crash. That leaves nothing while a
        // snapshot waits to be installed, since no entry after it can be durable yet.
        var apply = log.Slice(appliedHandedOut.Next(), applies ? Min(Commit, log.Durable) : LogIndex.Zero, options.MaxApplyBytes);
        var isTermDurable = snapshotToInstall is null && (Term, votedFor) == (hardStateHandedOut.Term, hardStateHandedOut.VotedFor);
        var writes = writing is null && (!isTermDurable || log.HandedOut < log.Last.Index);
        var messages = writes || writing is not null ? TakeMessagesThatNeedNotWait(isTermDurable) : TakeAll(outbox);
        if (!writes && messages.Count == 0 && apply.IsEmpty
            && readStates.Count == 0 && readsLost.Count == 0 && snapshotsToSend.Count == 0)
        {
            ready = Nothing;
            return false;
        }

        ready = new Ready
        {
            Write = writes ? BeginWrite(isTermDurable) : null,
            Messages = messages,
            EntriesToApply = apply.IsEmpty ? Array.Empty<LogEntry>() : apply,
            ReadStates = TakeAll(readStates),
            ReadsLost = TakeAll(readsLost),
            SnapshotsToSend = TakeAll(snapshotsToSend),
        };

        appliedHandedOut = apply.Length > 0 ? apply[^1].Index : appliedHandedOut;
        advanceAppliedTo = appliedHandedOut;
        return true;
    }

    /// <summary>The host has carried out the last <see cref="Ready"/>, except perhaps for a background write.</summary>
    public void Advance()
    {
        Invariant.Require(advanceAppliedTo is not null, "there is a Ready to advance");
        Invariant.Require(writing is not { MayRunInBackground: false }, "nothing goes on before a term, a vote or a snapshot is durable");
        Applied = advanceAppliedTo.Value;
        advanceAppliedTo = null;
        if (!Configuration.Witnesses.IsEmpty)
        {
            // With witnesses, an answer may have changed who is waited for, and so what is committed.
            AdvanceCommit();
        }
    }

    /// <summary>The last <see cref="Ready.Write"/> is durable, and the messages that waited for it are sent.</summary>
    public void ReportDurable()
    {
        Invariant.Require(writing is not null, "something is being written");
        writing = null;

        // All entries that were handed out are durable now, except those that a newer leader has replaced meanwhile.
        log.MarkHandedOutDurable();
        CountOwnVote();
        CommitOffered();

        // A leader counts itself only now that its own entries are durable.
        AdvanceCommit();
    }

    private ReadyWrite BeginWrite(bool isTermDurable)
    {
        // The commit index is a hint, not worth a write of its own.
        var hint = hardStateHandedOut.Commit;
        var hardState = new HardState(Term, votedFor, !isTermDurable || IsOutdated(hint) ? Commit : hint);
        writing = new ReadyWrite
        {
            HardState = hardState == hardStateHandedOut ? null : hardState,
            Snapshot = snapshotToInstall,
            Entries = log.HandOutUnwritten(),
            MayRunInBackground = isTermDurable,
            MessagesWhenDurable = TakeAll(outbox),
        };
        (hardStateHandedOut, snapshotToInstall) = (hardState, null);
        return writing;
    }

    // A restarted replica should know that its configuration is committed. And it holds the entries after the hint in memory, unapplied,
    // until it hears a leader.
    private bool IsOutdated(LogIndex hint) =>
        Commit.Value - hint.Value >= (ulong)options.CommitHintEntries
        || log.ConfigurationIndex > hint
        || log.BytesBetween(Max(hint, log.CompactedTo.Index), Commit) >= options.MaxAppendBytes;

    /// <summary>The others stay in the outbox: for the write that begins now, or until the one that has begun has ended.</summary>
    private IReadOnlyList<RaftMessage> TakeMessagesThatNeedNotWait(bool isTermDurable)
    {
        if (!options.SendWhilePersisting || !isTermDurable || outbox.Count == 0)
        {
            return [];
        }

        var taken = outbox.FindAll(NeedsNoWrite);
        outbox.RemoveAll(NeedsNoWrite);
        return taken;
    }

    /// <summary>
    /// True for messages that may leave during a write. A leader may send entries before it has written them (§10.2.1), and its commit
    /// index covers only entries that are durable here. A heartbeat response and a request to start an election say nothing about the log.
    /// Offers and read indices cover only durable entries too.
    /// </summary>
    private static bool NeedsNoWrite(RaftMessage message) =>
        message is AppendRequest or HeartbeatRequest or HeartbeatResponse or TimeoutNowRequest
            or ReadIndexRequest or ReadIndexResponse or CommitOffer;

    // Most of the lists are empty most of the time.
    private static IReadOnlyList<T> TakeAll<T>(List<T> items)
    {
        if (items.Count == 0)
        {
            return [];
        }

        var taken = items.ToArray();
        items.Clear();
        return taken;
    }
}
