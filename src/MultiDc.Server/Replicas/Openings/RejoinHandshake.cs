using System.Collections.Concurrent;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Openings;

/// <summary>
/// Presents one opening of a replica to the other replicas of its group, until all have accepted it. If a datacenter is down, that takes
/// until it is back. The opening may take part as soon as <see cref="PresentationAnswers"/> allows it. A replica that could not be asked
/// earlier may still refuse it later, and that ends the opening.
/// </summary>
internal sealed partial class RejoinHandshake(
    ReplicaAddress replica, Opened opened, GroupPlaces places, ReplicaRecords records, IDatacenterLinks links, SiloCredential credential,
    ReplicaMetrics metrics, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitingRetry = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan AcceptedRetry = TimeSpan.FromSeconds(2);

    private readonly Presentation presentation = Presentation.Of(records.StoreId, opened.Storage.Epoch, opened.OpeningId, opened.Storage.Recovered) with
    {
        Member = opened.MemberAt(replica).ToWire(),
    };
    private readonly Lock gate = new();
    private readonly Dictionary<ReplicaPlace, PresentationReply> answers = [];
    private readonly ConcurrentDictionary<ReplicaPlace, Task> asking = [];
    private readonly ConcurrentDictionary<ReplicaPlace, TaskCompletionSource> pauses = [];
    private readonly TaskCompletionSource accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NotHere> refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource stopping = new();
    private Task following = Task.CompletedTask;

    /// <summary>Finds out whether this store was replaced. Called when another replica does not know this one as a member.</summary>
    public Func<Task<NotHere?>> FindSuccessor { get; init; } = static () => Task.FromResult<NotHere?>(null);

    /// <inheritdoc cref="RefusedSilos.MayPresentToAsync"/>
    public Func<ReplicaAddress, ValueTask<bool>> MayPresentTo { get; init; } = static _ => new(true);

    /// <summary>Completes when the opening may take part.</summary>
    public Task Accepted => accepted.Task;

    /// <summary>Completes when the opening must not take part, or no longer.</summary>
    public Task<NotHere> Refused => refused.Task;

    /// <summary>What it waits for.</summary>
    public string Detail { get; private set; } = "";

    /// <summary>Begins.</summary>
    public void Start() => following = FollowRingAsync();

    /// <summary>Presents the opening to all seats again. They tell whether this replica is still a member.</summary>
    public void PresentToAll()
    {
        foreach (var other in places.Group.Seats)
        {
            PresentTo(other);
        }
    }

    /// <summary>The replica has its seat now, so nobody else answers there.</summary>
    public void TakeSeat()
    {
        places.TakeSeat();
        lock (gate)
        {
            answers.Remove(replica.Place.Seat());
        }
    }

    /// <summary>
    /// Presents the opening to another replica, even if that had accepted it: it may have been opened again over a store that has lost
    /// data.
    /// </summary>
    public void PresentTo(ReplicaPlace other)
    {
        if (IsOther(other) && (!asking.TryGetValue(other, out var running) || running.IsCompleted))
        {
            // An answer may arrive at once, and finds that this one is already asked.
            asking[other] = Task.CompletedTask;
            asking[other] = AskUntilAcceptedAsync(other);
        }
    }

    /// <summary>
    /// Repeats a presentation that has failed now, instead of after its pause. Call this when the other replica has presented itself: it
    /// runs and knows the group. It ignores all messages of an opening until it has accepted that, even those of its leader.
    /// </summary>
    public void EndPause(ReplicaPlace other) => pauses.GetValueOrDefault(other)?.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync();
        await following;
        await Task.WhenAll(asking.Values);
        stopping.Dispose();
    }

    // The ring may list replicas that this one does not know, and this silo may learn the ring later than it opens replicas.
    private async Task FollowRingAsync()
    {
        try
        {
            while (true)
            {
                var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                using var watching = places.WhenListedChange(() => changed.TrySetResult());
                Judge(static _ => { });
                PresentToNew();
                await changed.Task.WaitAsync(stopping.Token);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The opening ended.
        }
    }

    // Members that do not have their seats yet must listen to this opening too.
    private void PresentToNew()
    {
        foreach (var other in places.Group.Others)
        {
            if (!asking.ContainsKey(other))
            {
                PresentTo(other);
            }
        }
    }

    private async Task AskUntilAcceptedAsync(ReplicaPlace other)
    {
        try
        {
            while (!refused.Task.IsCompleted && IsOther(other))
            {
                // The pause can be ended from now on, because a refusal may already be outdated when it arrives.
                var pause = pauses[other] = new(TaskCreationOptions.RunContinuationsAsynchronously);
                if (await AskAsync(other) is { } reply)
                {
                    await TakeAsync(other, reply);
                    if (reply.Verdict == PresentationVerdict.Accepted && accepted.Task.IsCompleted)
                    {
                        return;
                    }

                    if (reply.Verdict == PresentationVerdict.Accepted)
                    {
                        // Nobody may end this pause. Otherwise two replicas that wait for a third would ask each other without any.
                        pause = new();
                    }
                }
                else
                {
                    ForgetLeaderOf(other);
                }

                await pause.Task.WaitAsync(accepted.Task.IsCompleted ? AcceptedRetry : WaitingRetry, time, stopping.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                stopping.Token.ThrowIfCancellationRequested();
            }

            ForgetLeaderOf(other);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The opening ended.
        }
        catch (Exception exception)
        {
            // The store failed, or a later opening of it exists.
            refused.TrySetResult(new Refused(exception.Message));
        }
    }

    // The leader that a replica named in its last answer may be outdated, if there is no later answer.
    private void ForgetLeaderOf(ReplicaPlace other) => Judge(known =>
    {
        if (known.TryGetValue(other, out var earlier))
        {
            known[other] = earlier with { Leader = null, LeaderOrdinal = 0 };
        }
    });

    // Null if there is no answer.
    private async Task<PresentationReply?> AskAsync(ReplicaPlace other)
    {
        var peerAddress = ReplicaAddress.Of(replica.Shard, other);
        if (!links.TryGetLink(other.Datacenter, out var link) || !link.TryGetGrain<IReplicaPeerGrain>(peerAddress.ToString(), out var peer))
        {
            return null;
        }

        try
        {
            if (!await MayPresentTo(peerAddress))
            {
                return null;
            }

            var reply = await peer.PresentAsync(replica.Datacenter, presentation, credential).WaitAsync(CallTimeout, time, stopping.Token);
            var peerMember = GroupMember.Of(replica.Shard, other.Datacenter, reply.Member, reply.StoreId);
            var home = await records.GetHomeAsync(peerMember) ?? await records.RememberHomeAsync(peerMember, reply.StoreId);
            if (home != reply.StoreId)
            {
                var detail = $"replica {peerAddress} is on store {reply.StoreId}, but this store knows store {home} as its home";
                return new(reply.StoreId, PresentationVerdict.Foreign, detail, null) { Member = reply.Member };
            }

            // Throws if it cannot be read.
            places.Learn(reply.Known);
            return reply;
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            LogNoAnswer(logger, replica, other, exception.Message);
            return null;
        }
    }

    private bool IsOther(ReplicaPlace place)
    {
        var group = places.Group;
        lock (gate)
        {
            return group.IsOther(place) && (group.Others.Contains(place) || answers.Values.Any(answer => answer.LeaderPlace == place));
        }
    }

    private async Task TakeAsync(ReplicaPlace other, PresentationReply reply)
    {
        if (reply.Verdict == PresentationVerdict.Superseded)
        {
            // Throws if the store knows a later opening too. If it does not, it has lost that opening.
            await opened.Storage.ConfirmEpochAsync();
            var detail = RollbackDetector.DescribeRolledBack(records.StoreId, replica, reply.Detail);
            reply = reply with { Verdict = PresentationVerdict.RolledBack, Detail = detail };
        }

        if (reply.Verdict == PresentationVerdict.NotAMember && await FindSuccessor() is { } replaced)
        {
            refused.TrySetResult(replaced);
            return;
        }

        try
        {
            if (reply.Verdict == PresentationVerdict.RolledBack)
            {
                metrics.RollbacksSeen.Add(1);
                LogRolledBack(logger, replica, other, reply.Detail);
                await records.AddRolledBackAsync(replica, records.StoreId, reply.Detail);
            }
        }
        finally
        {
            // Others may not know yet that the leader's last opening has ended.
            Judge(known => known[other] = reply.LeaderPlace == replica.Place ? reply with { Leader = null, LeaderOrdinal = 0 } : reply);
        }

        if (reply.LeaderPlace is { } leader && leader != leader.Seat())
        {
            PresentTo(leader);
        }

        PresentToNew();
    }

    private void Judge(Action<Dictionary<ReplicaPlace, PresentationReply>> learn)
    {
        lock (gate)
        {
            learn(answers);
            var (outcome, detail) = PresentationAnswers.Judge(places.Group, answers);
            Detail = detail;
            if (outcome == PresentationOutcome.Refused)
            {
                refused.TrySetResult(new Refused(detail));
            }
            else if (outcome == PresentationOutcome.Accepted)
            {
                accepted.TrySetResult();
            }
        }
    }

    [LoggerMessage(1141, LogLevel.Debug, "Replica {Replica}: no answer from {Other} to its presentation: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, ReplicaAddress replica, ReplicaPlace other, string reason);

    [LoggerMessage(1142, LogLevel.Error, "Replica {Replica} must not vote again. The replica in {Other} says: {Detail}")]
    private static partial void LogRolledBack(ILogger logger, ReplicaAddress replica, ReplicaPlace other, string detail);
}
