using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Ends the leases on keys. When a lease has expired by the leader's clock, the leader proposes its end, and the log entry decides. While
/// the group has ticks, every round of the pump checks for expired leases. In a silent group all replicas wake it when the first lease may
/// expire, so that it elects a new leader if the old one is gone. Only the pump's own turns use this class.
/// </summary>
internal sealed class KeyLeases(
    ReplicaPumpSetup setup, RaftNode node, KeyValueStateMachine stateMachine, ReplicaInbox inbox, PumpTurns turns,
    BackgroundWork background, CancellationToken stopping)
    : IDisposable
{
    private const int MaxLeasesOfEntry = 64;
    private static readonly TimeSpan ProposalPatience = TimeSpan.FromSeconds(1);

    // Without an answer a lease may end late, never early.
    private const int MaxQuestions = 6;
    private static readonly TimeSpan FirstPauseOfQuestions = TimeSpan.FromMilliseconds(250);

    private readonly TimeProvider time = setup.Time;
    private LeaseClock? clock;
    private Term askedIn;
    private int questions;
    private ITimer? timer;
    private long? timerEnd;

    public bool IsEmpty => clock is null or { Count: 0 };

    /// <summary>The remaining time of all leases by this replica's clock.</summary>
    public ImmutableArray<RemainingLease> Remaining => clock?.Remaining(time.GetTimestamp()) ?? [];

    /// <summary>Reads a lease. Null if it does not exist.</summary>
    public ValueTask<LeaseStatus?> ReadAsync(IReplicaState state, LeaseId lease) => ReadAsync(state, lease, clock, time);

    /// <summary>Reads a lease, with its remaining time by this clock. Null if it does not exist.</summary>
    public static async ValueTask<LeaseStatus?> ReadAsync(IReplicaState state, LeaseId lease, LeaseClock? clock, TimeProvider time)
    {
        if (await state.GetAsync(StateRows.LeaseKey(lease)) is not { } row)
        {
            return null;
        }

        var record = StateRows.DecodeLease(row.Span);
        var keys = new List<ReadOnlyMemory<byte>>();
        using var view = state.OpenView();
        await foreach (var bound in view.ScanAsync(StateRows.BoundKey(lease, default), StateRows.AfterBoundKeys(lease)))
        {
            keys.Add(StateRows.BoundKeyOfRow(bound.Key).Key);
        }

        // A renewal reaches the clock after the round that applies it. Until then all of its time remains.
        return new(lease, record.Ttl, clock?.RemainingOf(lease, record.RenewedAt, time.GetTimestamp()) ?? record.Ttl, keys)
        {
            Owner = record.Owner,
        };
    }

    /// <summary>Call this after each round of the pump.</summary>
    public void Keep(bool mayExpire)
    {
        var (isReset, changes) = stateMachine.TakeLeaseChanges();
        if (stateMachine.Split.Phase == ShardPhase.Closed)
        {
            // Its parent still renews them. So their time counts from the opening, which loads them again.
            return;
        }

        if (isReset || changes.Count > 0)
        {
            // The clock is read after the entries were applied: later than necessary, never earlier.
            clock ??= new(time);
            clock.Take(isReset, changes, time.GetTimestamp());
        }

        if (clock is null or { Count: 0 } || node.Configuration.IsWitness(node.Id))
        {
            return;
        }

        if (isReset || (node.Role == RaftRole.Leader && node.Term != askedIn))
        {
            // After loading or an election this clock may be late, because it has missed renewals. The other replicas know better.
            askedIn = node.Role == RaftRole.Leader ? node.Term : askedIn;
            AskOthers();
        }

        if (node.Role == RaftRole.Leader && mayExpire)
        {
            ProposeExpiries(clock);
        }

        if (node.IsQuiesced && clock.NextEnd is { } end && end != timerEnd)
        {
            var now = time.GetTimestamp();
            var left = end > now ? time.GetElapsedTime(now, end) : TimeSpan.Zero;
            timer ??= time.CreateTimer(
                static leases => ((KeyLeases)leases!).Wake(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            timerEnd = end;

            // Timers count whole milliseconds, and may be early by a fraction.
            timer.Change(left + TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => timer?.Dispose();

    private void AskOthers()
    {
        if (setup.AskAboutLeases is not { } ask)
        {
            return;
        }

        var question = ++questions;
        foreach (var other in node.Configuration.Members.Where(member => member != node.Id && !node.Configuration.IsWitness(member)))
        {
            if (setup.Members.PlaceOf(other) is { } place)
            {
                background.Add(AskAsync(place));
            }
        }

        async Task AskAsync(ReplicaPlace place)
        {
            var pause = FirstPauseOfQuestions;
            for (var i = 0; i < MaxQuestions && question == questions && !stopping.IsCancellationRequested; i++)
            {
                try
                {
                    var told = await ask(place, stopping);
                    turns.Continue(() => clock?.Hear(told, time.GetTimestamp()));
                    return;
                }
                catch (Exception) when (!stopping.IsCancellationRequested)
                {
                    // The replica is down, or its version does not know the question.
                }
                catch (Exception)
                {
                    return;
                }

                await Task.Delay(pause, time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                pause *= 2;
            }
        }
    }

    private void ProposeExpiries(LeaseClock clock)
    {
        var now = time.GetTimestamp();
        var due = clock.TakeDue(now, now - (long)(ProposalPatience.TotalSeconds * time.TimestampFrequency), MaxLeasesOfEntry);
        if (due.Count == 0)
        {
            return;
        }

        if (!node.Propose(KeyValueCommandCodec.Encode(new ExpireLeasesCommand([.. due]))).Accepted)
        {
            // The next round tries again.
            clock.PutBack(due);
            return;
        }

        // If the entry is lost, this leader proposes it again after a second, or the next leader does.
        setup.Metrics.LeasesExpired.Add(due.Count);
        inbox.WakeAgain();
    }

    private void Wake() => turns.Continue(() =>
    {
        timerEnd = null;
        if (clock is { Count: > 0 } && clock.NextEnd <= time.GetTimestamp())
        {
            node.Wake();
        }
    });
}
