using MultiDc.Grains;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Runs the shard's clock, by which keys with a time to live end. The leader writes its reading into each entry that needs it. Every
/// replica counts on from the last reading that it has applied, by its monotonic clock. It applied the reading later than the leader took
/// it. So the shard's clock never runs ahead of real time, whoever leads, and no key ends early. Only the pump's own turns use this class.
/// </summary>
/// <remarks>
/// A replica that restarts has lost the time since the last reading. So the leader logs one now and then while keys have deadlines.
/// </remarks>
internal sealed class ShardClock(
    TimeProvider time, RaftNode node, KeyValueStateMachine stateMachine, ReplicaInbox inbox, PumpTurns turns, ExpiryReadAhead readAhead)
    : IDisposable
{
    // The next reading is logged after a twentieth of the time until the first deadline, within these bounds. Each wakes a silent group.
    private const ulong ReadingsUntilDeadline = 20;
    private const ulong MinPauseMilliseconds = 5_000;
    private const ulong MaxPauseMilliseconds = 600_000;

    private (int Loads, EntryId Entry) followed;
    private (ulong Milliseconds, long At) origin;
    private Term? ownTerm;
    private EntryId proposed;
    private ITimer? timer;
    private ulong? timerDue;

    /// <summary>When the leader must log the next reading. Null if no key has a deadline.</summary>
    private ulong? Due => (stateMachine.ClockMilliseconds, stateMachine.FirstDeadline) switch
    {
        (_, null) => null,
        (var clock, { } first) when first <= clock => first,
        (var clock, { } first) =>
            Math.Min(first, clock + Math.Clamp((first - clock) / ReadingsUntilDeadline, MinPauseMilliseconds, MaxPauseMilliseconds)),
    };

    /// <summary>Proposes a command, with the present reading if the command has a clock.</summary>
    public ProposalResult Propose(ReadOnlyMemory<byte> payload)
    {
        if (node.Role != RaftRole.Leader || !KeyValueCommandCodec.HasClock(payload.Span))
        {
            return node.Propose(payload);
        }

        // An earlier leader may have logged a lower reading than this replica has. Counting on from the higher one would end keys early.
        // A child has its parent's clock only when it is open.
        if (node.TermAt(node.Applied) != node.Term || stateMachine.Split.Phase == ShardPhase.Closed)
        {
            return new(ProposalRefusal.TermNotCommitted, EntryId.Zero);
        }

        var now = Read();
        ownTerm = node.Term;
        return node.Propose(KeyValueCommandCodec.WithClock(payload.Span, now));
    }

    /// <summary>Describes a deadline like a lease, but without its keys, which have no bound. Null if it is none, or has passed.</summary>
    public static LeaseStatus? Describe(LeaseId deadline, ulong now)
    {
        var end = KeyExpiry.MillisecondsOf(deadline);
        if (!KeyExpiry.IsDeadline(deadline) || end <= now || end - now > 2 * KeyExpiry.MaxLength.TotalMilliseconds)
        {
            return null;
        }

        var left = TimeSpan.FromMilliseconds(end - now);
        return new(deadline, left, left, []);
    }

    /// <summary>Call this after each round of the pump.</summary>
    public void Keep(bool mayExpire)
    {
        Follow();
        if (Due is not { } due)
        {
            readAhead.Forget();
            return;
        }

        var now = Read();
        if (stateMachine.FirstDeadline is { } first && first <= now)
        {
            mayExpire &= readAhead.Prepare(first, now, leads: node.Role == RaftRole.Leader);
        }
        else
        {
            readAhead.Forget();
        }

        var isProposed = proposed.Term == node.Term && proposed.Index > node.Applied;
        if (node.Role == RaftRole.Leader && now >= due && !isProposed && mayExpire
            && Propose(KeyValueCommandCodec.Encode(new ExpireKeysCommand(now))) is { Accepted: true } accepted)
        {
            proposed = accepted.Id;
            inbox.WakeAgain();
        }

        // Followers wake a silent group too, so that it elects a new leader if the old one is gone.
        if (node.IsQuiesced && due != timerDue)
        {
            timer ??= time.CreateTimer(
                static clock => ((ShardClock)clock!).Wake(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            timerDue = due;
            timer.Change(TimeSpan.FromMilliseconds(Math.Max(due, now) - now + 1), Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose()
    {
        timer?.Dispose();
        readAhead.Forget();
    }

    /// <summary>The present reading, in milliseconds.</summary>
    public ulong Read()
    {
        Follow();
        return origin.Milliseconds + (ulong)time.GetElapsedTime(origin.At).TotalMilliseconds;
    }

    // A leader does not follow its own readings: with each, the clock would lose the time that a commit takes.
    private void Follow()
    {
        var last = (stateMachine.Loads, Entry: stateMachine.ClockEntry);
        if (last != followed && last.Entry.Term != ownTerm)
        {
            origin = (stateMachine.ClockMilliseconds, time.GetTimestamp());
        }

        followed = last;
    }

    private void Wake() => turns.Continue(() =>
    {
        timerDue = null;
        if (Due <= Read())
        {
            node.Wake();
        }
    });
}
