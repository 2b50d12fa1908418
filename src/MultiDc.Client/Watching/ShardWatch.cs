using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Watching;

/// <summary>What the watch of a shard needs besides its shard.</summary>
/// <param name="Links">The connections to the datacenters.</param>
/// <param name="Ring">Knows which replicas the shard has now.</param>
/// <param name="Detours">What earlier watches of this client have found out.</param>
/// <param name="Settings">The settings of the watch.</param>
/// <param name="AnswerTime">How long a replica may take for an answer that does not wait for changes.</param>
/// <param name="Grace">How long to wait for replicas that do not answer, if all others no longer have the requested changes.</param>
/// <param name="Timeout">How long the shard may be unreachable. Null: no limit.</param>
/// <param name="Time">The clock.</param>
/// <param name="Jitter">Returns numbers in [0, 1), for random pauses.</param>
internal sealed record ShardWatchContext(
    IDatacenterLinks Links, RingCache Ring, WatchDetours Detours, WatchSettings Settings, TimeSpan AnswerTime, TimeSpan Grace,
    TimeSpan? Timeout, TimeProvider Time, Func<double> Jitter);

/// <summary>
/// Returns the changes of one shard, page by page, from any replica that has them. The first request to a replica does not wait for
/// changes. It shows whether the replica has reached the watch's revision and is not cut off. Later requests wait. All replicas return the
/// same changes, so a switch to another replica skips nothing and repeats nothing. If the shard gets other replicas, the watch follows.
/// </summary>
internal sealed class ShardWatch
{
    // A reply that the replica sends at the end of its waiting time may take this long to arrive.
    private static readonly TimeSpan ReplyAllowance = TimeSpan.FromMilliseconds(150);

    // A replica that has not answered within this time and a round trip is not the first that the next watch asks.
    private static readonly TimeSpan SlowAnswer = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(500);

    private readonly ShardId shard;
    private readonly WatchFilter filter;
    private readonly int pageBytes;
    private readonly ShardWatchContext context;
    private readonly Dictionary<ReplicaPlace, Revision> forgotten = [];
    private IReadOnlyList<ReplicaPlace> replicas;
    private ReplicaChoice choice;
    private long servedAt;
    private long forgottenAt;
    private Backoff backoff = new(MinPause, MaxPause);

    public ShardWatch(ShardId shard, IReadOnlyList<ReplicaPlace> replicas, WatchFilter filter, Revision? after, int pageBytes, ShardWatchContext context)
    {
        this.shard = shard;
        this.filter = filter;
        this.pageBytes = pageBytes;
        this.context = context;
        After = after;
        this.replicas = replicas;
        servedAt = context.Time.GetTimestamp();
        choice = NewChoice(context.Detours.Find(shard));
    }

    /// <summary>All changes up to this revision were returned. Null if the watch has not begun.</summary>
    public Revision? After { get; private set; }

    /// <summary>Returns the next changes, or only a later revision, or that the shard was split and has no more.</summary>
    /// <exception cref="WatchCompactedException">No replica has the next changes any more.</exception>
    /// <exception cref="MultiDcUnavailableException">
    /// The shard was unreachable for too long, or the request can never be served.
    /// </exception>
    public Task<WatchReply> NextAsync(CancellationToken cancellationToken) => NextAsync(mayWait: true, cancellationToken);

    /// <summary>
    /// Like <see cref="NextAsync(CancellationToken)"/>, but from the given revision, or from now if that is null. The replica does not wait
    /// for changes. If it has not reached the revision, it catches up with its leader first.
    /// </summary>
    public Task<WatchReply> PollAsync(Revision? after, CancellationToken cancellationToken)
    {
        After = after;
        servedAt = context.Time.GetTimestamp();
        return NextAsync(mayWait: false, cancellationToken);
    }

    private async Task<WatchReply> NextAsync(bool mayWait, CancellationToken cancellationToken)
    {
        var (returnedUpTo, isLastRound) = (After.GetValueOrDefault(), false);
        while (true)
        {
            Follow(context.Ring.FindPlaces(shard));
            var reply = await AskAsync(mayWait, cancellationToken).ConfigureAwait(false);
            if (reply.IsDrained)
            {
                return reply;
            }

            if (reply is { Rejection: null, CompactedTo: null })
            {
                NoteDetour();
                choice.Served();
                forgotten.Clear();
                (After, servedAt, backoff) = (reply.UpTo, context.Time.GetTimestamp(), new(MinPause, MaxPause));
                return reply;
            }

            // A replica that sends the watch away says how far nothing has changed. The others need not remember more than the rest.
            if (reply.UpTo.Value > After?.Value)
            {
                After = reply.UpTo;
                forgotten.Clear();
            }

            // The replica may get the changes from one that this client cannot reach.
            if (reply.IsFetchingHistory)
            {
                forgottenAt = context.Time.GetTimestamp();
                isLastRound = false;
            }

            isLastRound &= forgotten.Count > 0;
            ThrowIfHopeless(reply, returnedUpTo);
            if (!choice.MoveNext(forgotten.Keys))
            {
                if (isLastRound)
                {
                    throw Compacted(returnedUpTo);
                }

                // Do not wait forever for replicas that do not answer. But ask each once more: this process may have stood still.
                isLastRound = forgotten.Count > 0 && context.Time.GetElapsedTime(forgottenAt) >= context.Grace;
                if (context.Ring.DoubtPlaces(shard) is [])
                {
                    throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, $"shard {shard} does not exist any more");
                }

                await Task.Delay(backoff.Next() * (0.5 + context.Jitter()), context.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private void Follow(IReadOnlyList<ReplicaPlace>? places)
    {
        if (places is { Count: > 0 } && !places.SequenceEqual(replicas))
        {
            replicas = places;
            choice = NewChoice(choice.IsServing ? choice.Current : null);
            forgotten.Clear();
        }
    }

    private ReplicaChoice NewChoice(ReplicaPlace? first) =>
        new([.. replicas.OrderBy(DistanceOf)], IsUp, context.Settings.ReturnPeriod, context.Time, first);

    private async Task<WatchReply> AskAsync(bool mayWait, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var replica = choice.Current;
        if (!context.Links.TryGetLink(replica.Datacenter, out var link) || !link.TryGetGrain<IReplicaGrain>(ReplicaAddress.Of(shard, replica).ToString(), out var grain))
        {
            return Unavailable(LinkTrouble.DescribeNotConnected(replica.Datacenter, link));
        }

        var answerTime = context.AnswerTime + (2 * link.RoundTripTime.GetValueOrDefault());
        var patience = mayWait && choice.IsServing ? PatienceFor(answerTime) : TimeSpan.Zero;
        var (lost, askedAt) = (link.Lost, context.Time.GetTimestamp());
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(lost, cancellationToken);
        try
        {
            return await grain.WatchAsync(
                new(filter, After, pageBytes, context.Settings.MaxStaleness, patience, answerTime) { Ticket = [] })
                .WaitAsync(patience + answerTime + ReplyAllowance, context.Time, ended.Token).ConfigureAwait(false);
        }
        catch (Exception) when (cancellationToken.IsCancellationRequested)
        {
            if (!choice.IsServing && context.Time.GetElapsedTime(askedAt) >= SlowAnswer + link.RoundTripTime.GetValueOrDefault())
            {
                context.Detours.Note(shard, choice.Following);
            }

            throw;
        }
        catch (Exception exception)
        {
            if (exception is TimeoutException)
            {
                link.NoteUnanswered();
            }

            return Unavailable($"the replica in {replica} did not answer: {(lost.IsCancellationRequested ? "the connection was closed" : exception.Message)}");
        }
    }

    private void NoteDetour()
    {
        if (choice.IsHome)
        {
            context.Detours.End(shard);
        }
        else if (!choice.IsServing)
        {
            context.Detours.Note(shard, choice.Current);
        }
    }

    // Whatever the settings are, the call must end before Orleans gives it up.
    private TimeSpan PatienceFor(TimeSpan answerTime)
    {
        var most = WatchRequest.LongestCall - answerTime - (2 * ReplyAllowance);
        return most <= TimeSpan.Zero ? TimeSpan.Zero : most < context.Settings.PollTime ? most : context.Settings.PollTime;
    }

    private WatchCompactedException Compacted(Revision returnedUpTo) => new(shard, returnedUpTo, forgotten.Values.Min());

    private void ThrowIfHopeless(WatchReply reply, Revision returnedUpTo)
    {
        if (reply.Rejection is
            {
                Reason: RejectionReason.InvalidArgument or RejectionReason.WrongShard or RejectionReason.UnknownKeyspace
                    or RejectionReason.AccessDenied or RejectionReason.LoginRequired
            } refusal)
        {
            throw new MultiDcUnavailableException(refusal.Reason, $"shard {shard}: {refusal.Detail}");
        }

        if (reply.CompactedTo is { } compactedTo)
        {
            forgottenAt = forgotten.Count == 0 ? context.Time.GetTimestamp() : forgottenAt;
            forgotten[choice.Current] = compactedTo;
        }

        // Another replica may have older changes.
        if (forgotten.Count == replicas.Count)
        {
            throw Compacted(returnedUpTo);
        }

        if (context.Timeout is { } timeout && context.Time.GetElapsedTime(servedAt) >= timeout)
        {
            throw new MultiDcUnavailableException(
                RestoreGate.IsClosed(reply.Rejection) ? RejectionReason.NotReady : RejectionReason.Unavailable,
                $"shard {shard}: no replica has served the watch for {timeout.TotalSeconds:0.###} s: "
                    + (reply.Rejection?.Detail ?? "they have forgotten what is asked for"));
        }
    }

    private TimeSpan DistanceOf(ReplicaPlace replica) => replica.Datacenter == context.Links.Local ? TimeSpan.Zero
        : context.Links.TryGetLink(replica.Datacenter, out var link) ? link.RoundTripTime ?? TimeSpan.MaxValue : TimeSpan.MaxValue;

    private bool IsUp(ReplicaPlace replica) => context.Links.TryGetLink(replica.Datacenter, out var link) && link.IsUp;

    private WatchReply Unavailable(string detail) => new([], After.GetValueOrDefault(), null, new(RejectionReason.Unavailable, detail));
}
