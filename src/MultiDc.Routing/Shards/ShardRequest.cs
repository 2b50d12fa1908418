using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>One caller's request to a shard. It knows the time limit, the next replica to try, and how long to pause.</summary>
internal sealed partial class ShardRequest(
    ShardId shard,
    LeaderSearch search,
    IDatacenterLinks links,
    FirstReplicas firstReplicas,
    Batchers batchers,
    ShardRouterOptions options,
    TimeProvider time,
    Func<double> jitter,
    ILogger logger,
    TimeSpan timeout,
    CancellationToken cancellationToken)
{
    // A reply that is already on its way when the replica's time limit ends gets this much more time to arrive. Callers get an outcome at
    // most 250 ms after their limit. The other 100 ms are a reserve for busy machines.
    private static readonly TimeSpan ReplyAllowance = TimeSpan.FromMilliseconds(150);

    // Orleans ends a client's call after 10 s.
    private static readonly TimeSpan CoordinationTimeout = TimeSpan.FromSeconds(8);

    private long startedAt = time.GetTimestamp();
    private ReplicaCall firstCall;
    private Task? firstReply;
    private bool hasPlace;
    private TimeSpan usualTimeout;
    private bool hasReopened;
    private bool isAside;
    private bool hasFollowedSuccessor;
    private ReplicaPlace? successor;
    private Backoff backoff = new(options.MinBackoff, options.MaxBackoff);

    public ShardId Shard => shard;

    /// <summary>Limits the requests of this process to the shard. Null: no limit.</summary>
    public ShardAdmission? Admission { get; init; }

    /// <summary>Finds out whether a late leader has a successor. Null for a request that needs no leader.</summary>
    public LeaderInquiries? Inquiries { get; init; }

    /// <summary>Not null while the current replica is a follower that was chosen for a read.</summary>
    public LocalFollowers? Followers { get; set; }

    /// <summary>The replica that gets the next attempt.</summary>
    public ReplicaPlace Replica => search.Current;

    /// <summary>Whether the request is a write. Writes have a limit of their own.</summary>
    public bool IsWrite { get; init; }

    /// <inheritdoc cref="ReplicaCall.IsAlone"/>
    public bool IsAlone { get; set; }

    /// <summary>
    /// Why there are no more attempts although time is left: this process has no connection to the leader's datacenter, or the shard does
    /// not exist any more. Null if that is not the case.
    /// </summary>
    public string? Missing { get; private set; }

    /// <summary>The reason of a request that no replica has served.</summary>
    public RejectionReason UnservedReason { get; private set; } = RejectionReason.Unavailable;

    /// <summary>Cancelled when the router ends.</summary>
    public CancellationToken Ended { get; init; }

    /// <summary>See <see cref="ShardRouter.Through"/>.</summary>
    public Func<IReplicaGrain, IReplicaGrain>? Through { get; init; }

    /// <summary>See <see cref="ShardRouter.DoubtPlaces"/>.</summary>
    public Func<ShardId, IReadOnlyList<ReplicaPlace>?>? DoubtPlaces { get; init; }

    /// <summary>The remaining time. If the time limit is infinite, the longest time that timers accept.</summary>
    public TimeSpan Remaining => WaitTime.Finite(WaitTime.Left(timeout, time.GetElapsedTime(startedAt)));

    /// <summary>True if the remaining time is less than the last replica may take for a put.</summary>
    public bool IsShortOfTime => Remaining < usualTimeout;

    /// <summary>Inherits the place and the start of a first attempt. The next <see cref="SendAsync"/> only waits for its reply.</summary>
    /// <param name="first">The attempt.</param>
    /// <param name="reply">Null if nothing was sent.</param>
    public void TakeOver(in FirstAttempt first, Task? reply)
    {
        hasPlace = true;
        startedAt = first.SentAt;
        firstCall = first.Call;
        firstReply = reply;
        search.BeginAt(first.Replica);
    }

    /// <summary>Waits until it is this request's turn, see <see cref="ShardAdmission.EnterOrRefuseAsync"/>.</summary>
    public ValueTask<TimeSpan?> EnterOrRefuseAsync()
    {
        if (hasPlace)
        {
            return default;
        }

        ThrowIfEnded();
        return Admission?.EnterOrRefuseAsync(IsWrite, Remaining, cancellationToken, Ended) ?? ValueTask.FromResult<TimeSpan?>(null);
    }

    /// <summary>Frees the place for the next request.</summary>
    public void Leave()
    {
        if (isAside)
        {
            Admission!.LeaveAside();
        }
        else
        {
            Admission?.Leave(IsWrite);
        }
    }

    /// <summary>Sends the request to the current replica, once.</summary>
    /// <param name="send">Makes the call.</param>
    /// <param name="isCoordinated">
    /// True for a batch over several shards. It takes three round trips, and a repetition begins from nothing. So it gets more time.
    /// </param>
    /// <exception cref="OperationCanceledException">The caller has cancelled the request.</exception>
    /// <exception cref="ObjectDisposedException">The router has ended.</exception>
    public async Task<Attempt<TReply>> SendAsync<TReply>(Func<ReplicaCall, Task<TReply>> send, bool isCoordinated = false)
        where TReply : class
    {
        // The first attempt may have arrived, whatever has become of its connection since.
        var call = (Task<TReply>?)firstReply;
        firstReply = null;
        var replica = search.Current;
        var batcher = batchers.Of(ReplicaAddress.Of(shard, replica));
        var link = firstCall.Link!;
        var grain = firstCall.Grain;
        if (call is null)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ThrowIfEnded();
            if (!links.TryGetLink(replica.Datacenter, out link) || !link.TryGetGrain(batcher.Key, out grain))
            {
                return new(null, LinkTrouble.DescribeNotConnected(replica.Datacenter, link), MayHaveArrived: false);
            }
        }

        grain = Through?.Invoke(grain) ?? grain;
        var roundTrip = link.RoundTripTime.GetValueOrDefault();
        if (Followers is not null && firstReplicas.Get(shard) is { } leader && links.TryGetLink(leader.Datacenter, out var toLeader))
        {
            roundTrip += toLeader.RoundTripTime.GetValueOrDefault();
        }

        usualTimeout = options.AttemptTimeout + (2 * roundTrip);
        var attemptTimeout = isCoordinated && usualTimeout < CoordinationTimeout ? CoordinationTimeout : usualTimeout;
        var patience = Remaining < attemptTimeout ? Remaining : attemptTimeout;
        var lost = link.Lost;
        var sentAt = time.GetTimestamp();
        if (call is not null)
        {
            patience = attemptTimeout = usualTimeout = firstCall.Timeout;
            lost = firstCall.Lost;
            sentAt = startedAt;
        }

        try
        {
            call ??= send(new(grain, batcher, patience, Through is null ? link : null, lost)
            {
                IsAlone = IsAlone,
                AllowsFollower = Followers is not null,
            });
            var late = usualTimeout - (0.75 * options.AttemptTimeout);
            if (Inquiries is not null && late < patience)
            {
                await ((Task)call).WaitAsync(WaitTime.Left(late, time.GetElapsedTime(sentAt)), time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!call.IsCompleted
                    && await WatchLeaderAsync(Inquiries, call, sentAt, patience, link, lost).ConfigureAwait(false) is { } next)
                {
                    successor = next;
                    return new(null, $"the replica in {replica} did not answer before {next} led", MayHaveArrived: true);
                }
            }

            var left = WaitTime.Left(patience + ReplyAllowance, time.GetElapsedTime(sentAt));
            var reply = await call.WaitAsync(left, time, cancellationToken).ConfigureAwait(false);
            if (MustWait(reply))
            {
                StepAside();
            }
            else if (!isAside)
            {
                // Distance is no overload. Most answers are early, and need no look at the followers.
                var (took, prompt) = (time.GetElapsedTime(sentAt), (options.AttemptTimeout / 4) + roundTrip);
                Admission?.Answered(took, took <= prompt ? prompt : prompt + ((isCoordinated ? 3 : 1) * CommitRoundTrip(roundTrip)));
            }

            return new(reply, "", MayHaveArrived: true);
        }
        catch (Exception exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ThrowIfEnded();

            // Whatever the reason is (time-out, closed connection, rejected message, dead activation), the replica may have received the
            // request.
            var reason = lost.IsCancellationRequested ? "the connection was closed" : exception.Message;
            LogAttemptFailed(logger, shard, replica, reason);
            if (exception is TimeoutException && patience == attemptTimeout)
            {
                link.NoteUnanswered();
                Admission?.Overloaded();
            }

            return new(null, $"the replica in {replica} did not answer: {reason}", MayHaveArrived: true);
        }
    }

    // A held key says nothing about the shard's load, and must not keep the requests for other keys from their places.
    private static bool MustWait(object reply) => reply switch
    {
        Rejected rejected => rejected.MustWait,
        ReadRejected rejected => rejected.MustWait,
        ScanReply page => page.Rejection is { MustWait: true },
        ReadManyReply many => Array.Exists(many.Results, MustWait),
        _ => false,
    };

    private void StepAside() => isAside = isAside || Admission?.TryStepAside(IsWrite) == true;

    // An estimate. A leader next to this process has far followers.
    private TimeSpan CommitRoundTrip(TimeSpan toLeader) =>
        search.Other is { } other && links.TryGetLink(other.Datacenter, out var link) && link.RoundTripTime is { } far && far > toLeader
            ? far
            : toLeader;

    // After each usual time limit, a longer call does what a repeated one would: it frees its place, and looks for the leader anew.
    private async Task<ReplicaPlace?> WatchLeaderAsync(
        LeaderInquiries inquiries, Task call, long sentAt, TimeSpan patience, IDatacenterLink link, CancellationToken lost)
    {
        for (var end = usualTimeout; end < patience; end += usualTimeout)
        {
            if (await FindSuccessorAsync(inquiries, call, sentAt, end).ConfigureAwait(false) is { } next)
            {
                return next;
            }

            await call.WaitAsync(WaitTime.Left(end, time.GetElapsedTime(sentAt)), time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompleted || cancellationToken.IsCancellationRequested)
            {
                return null;
            }

            // Each connection has its own token. The leader may be well, and only its gateway silent.
            if (link.Lost != lost)
            {
                throw new IOException("calls have moved to another connection");
            }

            StepAside();
            hasFollowedSuccessor = false;
        }

        return await FindSuccessorAsync(inquiries, call, sentAt, patience).ConfigureAwait(false);
    }

    // The call goes on meanwhile, because a leader that is only slow still answers it. Null if it has ended, or its time has passed.
    private async Task<ReplicaPlace?> FindSuccessorAsync(LeaderInquiries inquiries, Task call, long sentAt, TimeSpan patience)
    {
        while (!call.IsCompleted && patience - time.GetElapsedTime(sentAt) is { Ticks: > 0 } left && search.Other is { } other)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var asked = ReplicaAddress.Of(shard, other);
            if (!links.TryGetLink(other.Datacenter, out var link) || !link.TryGetGrain<IReplicaGrain>(asked.ToString(), out var grain))
            {
                break;
            }

            var inquiry = inquiries.FindSuccessorAsync(search.Current, asked, Through?.Invoke(grain) ?? grain, options.AttemptTimeout);
            await ((Task)Task.WhenAny(call, inquiry)).WaitAsync(left, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompleted || !inquiry.IsCompleted)
            {
                break;
            }

            if (await inquiry.ConfigureAwait(false) is { } named)
            {
                // The replica that was asked may be the one that is behind. So a request believes it only if that can help.
                return !hasFollowedSuccessor && links.TryGetLink(named.Datacenter, out var way) && way.IsUp ? named : null;
            }
        }

        return null;
    }

    /// <summary>The replica has said that the request must wait. True if it shall be sent again at once, alone.</summary>
    public bool TryGoAlone() => !IsAlone && Remaining > TimeSpan.Zero && (IsAlone = true);

    /// <summary>Replaces a rejection by the reason in <see cref="Missing"/>, if there is one.</summary>
    public WriteResult Explain(WriteResult outcome) => outcome switch
    {
        Rejected when Missing is { } missing => new Rejected(UnservedReason, missing),
        Rejected { Reason: RejectionReason.NotLeader or RejectionReason.NotReady or RejectionReason.Unavailable } rejected =>
            rejected with { Detail = Explain(rejected.Detail) },
        Unknown unknown => unknown with { Detail = Explain(unknown.Detail) },
        _ => outcome,
    };

    /// <summary>The last attempt names one datacenter. If several are down, that is the more likely cause.</summary>
    public string Explain(string lastProblem) => search.Down.Distinct().Order().ToArray() is [_, _, ..] down
        ? $"datacenters {string.Join(", ", down[..^1])} and {down[^1]} cannot be reached, and shard {shard} needs a majority of its "
            + $"replicas. The last attempt: {lastProblem}"
        : lastProblem;

    /// <summary>Remembers that the current replica has served the request, so that the next request of this kind begins there.</summary>
    public void Served()
    {
        if (Followers is null)
        {
            firstReplicas.Set(shard, search.Current);
        }
    }

    /// <summary>
    /// Forgets the current replica, so that the next request begins elsewhere. Only needed if this request tries no other replica.
    /// </summary>
    public void Failed() => firstReplicas.Forget(shard, search.Current);

    /// <summary>Chooses the next replica, and pauses if necessary. False if the time limit has passed.</summary>
    /// <param name="action">What to do next.</param>
    /// <param name="hint">The leader that the last reply has named.</param>
    /// <param name="retryAfter">How long the replica wants no further attempts.</param>
    public async Task<bool> PrepareNextAsync(AttemptAction action, ReplicaPlace? hint, TimeSpan? retryAfter = null)
    {
        if (Followers is { } followers)
        {
            // A wait for a transaction is not the follower's fault.
            if (!isAside)
            {
                followers.Avoid(shard);
            }

            Followers = null;
            action = AttemptAction.TryNext;
            hint ??= successor ?? firstReplicas.Get(shard);
            successor = null;
        }

        if (successor is not null)
        {
            (hint, successor, hasFollowedSuccessor) = (successor, null, true);
            search.ForgetRefusals();
        }

        if (action == AttemptAction.TryNext && hint is { } leader && !links.TryGetLink(leader.Datacenter, out _))
        {
            Missing = $"shard {shard} is led in datacenter {leader.Datacenter}. This client has no gateway there, "
                + $"and the silos that it can reach do not forward requests. Add a gateway of {leader.Datacenter}";
            return false;
        }

        if (action == AttemptAction.BackOff && !isAside)
        {
            Admission?.Overloaded();
        }

        // Try a new session immediately. But if that expires too, clients are replacing each other's sessions, so pause.
        var atOnce = action == AttemptAction.ReopenSession && !hasReopened;
        hasReopened |= action == AttemptAction.ReopenSession;
        if (action == AttemptAction.TryNext)
        {
            firstReplicas.Forget(shard, search.Current);
            atOnce = search.MoveNext(hint);
            if (!atOnce && DoubtPlaces?.Invoke(shard) is { } places)
            {
                if (places.Count == 0)
                {
                    (Missing, UnservedReason) = ($"shard {shard} does not exist any more", RejectionReason.UnknownKeyspace);
                    return false;
                }

                atOnce = search.TryAdd(places);
            }
        }

        if (!atOnce)
        {
            // Never try earlier than the replica has asked for, and spread the attempts of many clients.
            var pause = (backoff.Next() * (0.5 + jitter())) + retryAfter.GetValueOrDefault();
            if (pause >= Remaining)
            {
                return false;
            }

            await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
        }

        return Remaining > TimeSpan.Zero;
    }

    // The outcome of a write in progress is then unknown, as with any exception.
    private void ThrowIfEnded() => ObjectDisposedException.ThrowIf(Ended.IsCancellationRequested, typeof(ShardRouter));

    [LoggerMessage(3010, LogLevel.Debug, "Shard {Shard}: the replica in {Replica} did not answer: {Reason}")]
    private static partial void LogAttemptFailed(ILogger logger, ShardId shard, ReplicaPlace replica, string reason);
}
