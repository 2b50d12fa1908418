using System.Collections.Immutable;

namespace MultiDc.Raft;

/// <summary>
/// With the option <see cref="RaftNodeOptions.AppendToQuickestFirst"/>, decides which followers get new entries later. A leader needs a
/// majority to commit. The followers that are not needed for it get the same entries with the next heartbeat, or when these fill an append:
/// in one message and one write instead of many. (This is the "thrifty" optimization of Moraru, Andersen and Kaminsky, "There Is More
/// Consensus in Egalitarian Parliaments", 2013.)
/// <para>
/// Commits still need a majority, so safety is not affected. If one of the quickest fails, its entries wait for the next heartbeat, which
/// brings them to all followers. The followers that answer it first are the quickest from then on.
/// </para>
/// </summary>
internal sealed class HeldBackAppends
{
    private readonly QuickestFollowers quickest = new();
    private readonly Followers followers;
    private readonly RaftLog log;
    private readonly RaftNodeOptions options;
    private readonly Predicate<ReplicaId> holdsAll;
    private LogIndex sentToAll;
    private long bytes;

    // True from the start of a race in which no follower had the entries already, until its result is taken.
    private bool isRaceOpen = true;

    /// <summary>Nothing is held back yet: the last entry of the log goes to all.</summary>
    public HeldBackAppends(Followers followers, RaftLog log, RaftNodeOptions options)
    {
        (this.followers, this.log, this.options) = (followers, log, options);
        holdsAll = id => followers[id].Match == log.Last.Index;
        sentToAll = log.Last.Index;
        quickest.Begin(sentToAll.Value);
    }

    /// <summary>The leader has appended an entry.</summary>
    public void Appended(LogEntry entry) => bytes += entry.SizeBytes;

    /// <summary>A follower has accepted more of the log than before.</summary>
    public void Accepted(ReplicaId from, LogIndex match) => quickest.Answered(from, match.Value);

    /// <summary>
    /// Decides whether the entries that are to be sent now go only to the quickest. Otherwise all followers get all there is.
    /// </summary>
    /// <param name="heartbeatIsDue">Whether all followers are sent something anyway.</param>
    /// <param name="commitToTell">What all followers should apply soon.</param>
    public bool Decide(bool heartbeatIsDue, LogIndex commitToTell)
    {
        if (!MayHoldBack)
        {
            return false;
        }

        // Another change of the membership is possible only when enough followers hold the first.
        var isTime = heartbeatIsDue || bytes >= options.MaxAppendBytes || commitToTell > sentToAll || log.ConfigurationIndex > sentToAll;
        var first = quickest.First(Needed, followers.IsNoVoter);
        if (!isTime && first.Length == Needed && CanAppendTo(first))
        {
            return true;
        }

        if (quickest.Answers >= Needed)
        {
            // All followers get the entries now, as a race: the first to answer are the quickest from then on. The next race begins only
            // when this one is decided. Otherwise distant followers could never win.
            quickest.AskAll(log.Last.Index.Value, holdsAll);
            isRaceOpen = quickest.Answers == 0;
        }

        (sentToAll, bytes) = (log.Last.Index, 0);
        return false;
    }

    /// <summary>
    /// Whether a follower is one of those that wait, if <see cref="Decide"/> said so. A follower that lacks more than what is held back is
    /// catching up, and does not wait. Nor do learners, or a follower whose clients wait for the entries.
    /// </summary>
    public bool Includes(ReplicaId to, Progress follower) =>
        follower.State == ProgressState.Replicate && follower.Next > sentToAll && log.Configuration.IsVoter(to)
        && follower.Next > follower.Awaited && !quickest.First(Needed, followers.IsNoVoter).Contains(to);

    /// <inheritdoc cref="RaftNode.TakeFollowersByQuickness"/>
    public ImmutableArray<ReplicaId> TakeRace()
    {
        if (!isRaceOpen || !HaveAllAnswered())
        {
            return [];
        }

        isRaceOpen = false;
        return [.. quickest.First(int.MaxValue, followers.IsNoVoter)];
    }

    /// <inheritdoc cref="RaftNode.PreferFollowers"/>
    public void Prefer(ReadOnlySpan<ReplicaId> order)
    {
        if (HaveAllAnswered())
        {
            quickest.Reorder(order);
        }
    }

    // "First" removes the answers of those that do not vote.
    private bool HaveAllAnswered() =>
        MayHoldBack && quickest.First(int.MaxValue, followers.IsNoVoter).Length is var count
        && count == log.Configuration.Voters.Length - 1 && quickest.Answers == count;

    // With witnesses, or if commits count datacenters, a majority is not enough.
    private bool MayHoldBack =>
        options.AppendToQuickestFirst
        && log.Configuration is { IsJoint: false, Witnesses.IsEmpty: true, MinCommitDatacenters: 1 }
        && log.Configuration.IsVoter(options.Id);

    /// <summary>The number of followers that make a majority together with the leader.</summary>
    private int Needed => log.Configuration.Voters.Length / 2;

    private bool CanAppendTo(ReadOnlySpan<ReplicaId> voters)
    {
        foreach (var id in voters)
        {
            if (followers.IsAway(id) || followers[id] is { State: not ProgressState.Replicate } or { IsPaused: true })
            {
                return false;
            }
        }

        return true;
    }
}
