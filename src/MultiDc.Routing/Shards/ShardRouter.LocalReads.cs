namespace MultiDc.Routing.Shards;

/// <summary>Reads that a replica of the local datacenter serves if it can.</summary>
public sealed partial class ShardRouter
{
    // These reads do not show who leads. So remember separately which replica served the last one.
    private readonly FirstReplicas readers = new();

    /// <summary>
    /// Reads one key from any replica that can prove that its state is fresh enough: the local datacenter's, or the nearest other one.
    /// </summary>
    /// <param name="shard">The shard that holds the key.</param>
    /// <param name="replicas">The places of its replicas.</param>
    /// <param name="key">The key.</param>
    /// <param name="maxStaleness">How old the state may be. Null: any age.</param>
    /// <param name="timeout">The caller's time limit.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<ReadResult> ReadStaleAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, TimeSpan? maxStaleness, TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        using var span = RequestSpans.Begin("read", shard);
        var oldest = maxStaleness is { } most ? WaitTime.RequireFinite(most, nameof(maxStaleness)) : (TimeSpan?)null;
        var request = NewNearRequest(shard, replicas, timeout, cancellationToken);
        while (true)
        {
            var attempt = await request.SendAsync(call => call.Grain.ReadStaleAsync(new(key, oldest, call.Timeout)).WaitAsync(call.Lost))
                .ConfigureAwait(false);
            var result = attempt.Reply ?? attempt.ReadResultWithoutReply;
            if (result is not ReadRejected rejected || IsFinal(rejected))
            {
                request.Served();
                return span.Tell(result);
            }

            if (!await request.PrepareNextAsync(ActionAfter(rejected), null).ConfigureAwait(false))
            {
                return span.Tell(rejected);
            }
        }
    }

    /// <summary>
    /// Reads one key from a replica that has reached a revision: first the local datacenter's, then the leader, then the others. If none
    /// reaches it in time, the read is linearizable.
    /// </summary>
    /// <param name="shard">The shard that holds the key.</param>
    /// <param name="replicas">The places of its replicas.</param>
    /// <param name="key">The key.</param>
    /// <param name="minimum">The revision. Null if it is not known, so that only a linearizable read is fresh enough.</param>
    /// <param name="timeout">The caller's time limit.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<ReadResult> ReadAtLeastAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, Revision? minimum, TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        using var span = RequestSpans.Begin("read", shard, mayContainOthers: true);
        var request = NewNearRequest(shard, replicas, timeout, cancellationToken);
        var atLeast = options.UnsafeReadsWithoutSession ? default(Revision) : minimum;
        ReadRejected? last = null;
        for (var asked = 0; atLeast is { } wanted && asked < replicas.Count && request.Remaining > TimeSpan.Zero; asked++)
        {
            var attempt = await request.SendAsync(call =>
            {
                var wait = call.Timeout < options.SessionReadWait ? call.Timeout : options.SessionReadWait;
                return call.Grain.ReadAtLeastAsync(new(key, wanted, wait)).WaitAsync(call.Lost);
            }).ConfigureAwait(false);
            var result = attempt.Reply ?? attempt.ReadResultWithoutReply;
            if (result is ReadServed served && served.Revision.Value >= wanted.Value)
            {
                request.Served();
                return span.Tell(served with { Level = ReadLevelKind.Session });
            }

            last = result as ReadRejected ?? new ReadRejected(
                RejectionReason.TooStale, $"a replica of shard {shard} answered with a state older than revision {wanted}");
            if (IsFinal(last) || !await request.PrepareNextAsync(ActionAfter(last), last.LeaderPlace).ConfigureAwait(false))
            {
                return span.Tell(last);
            }
        }

        var fresh = await ReadAsync(shard, replicas, key, request.Remaining, cancellationToken).ConfigureAwait(false);
        return span.Tell(fresh switch
        {
            ReadServed { Revision: var newest } when newest.Value < atLeast.GetValueOrDefault().Value => new ReadRejected(
                RejectionReason.InvalidArgument,
                $"shard {shard} is at revision {newest}, but the session has seen {atLeast}: the token belongs to another system"),
            ReadRejected { Reason: RejectionReason.Unavailable } when last is { Reason: RejectionReason.TooStale } => last,
            _ => fresh,
        });
    }

    /// <summary>
    /// Reads one key linearizably from a replica of the local datacenter, if that gets the commit index in time. Otherwise the leader
    /// serves the read.
    /// </summary>
    /// <param name="shard">The shard that holds the key.</param>
    /// <param name="replicas">The places of the replicas that can lead, so without witnesses.</param>
    /// <param name="key">The key.</param>
    /// <param name="timeout">The caller's time limit.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<ReadResult> ReadByFollowerAsync(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, ReadOnlyMemory<byte> key, TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        using var span = RequestSpans.Begin("read", shard, mayContainOthers: true);
        var left = timeout;
        ReplicaPlace[] own = [.. replicas.Where(replica => replica.Datacenter == links.Local)];
        if (own.Length > 0 && IsUp(links.Local))
        {
            var request = NewNearRequest(shard, own, timeout, cancellationToken);
            var attempt = await request
                .SendAsync(call => call.Grain.ReadByFollowerAsync(new(key, call.Timeout) { Origin = origin }).WaitAsync(call.Lost))
                .ConfigureAwait(false);
            if (attempt.Reply is { } result && (result is not ReadRejected rejected || IsFinal(rejected)))
            {
                request.Served();
                return span.Tell(result);
            }

            // The next read tries another replica of this datacenter, if there is one.
            request.Failed();
            followers.Avoid(shard);
            left = request.Remaining;
        }

        return span.Tell(await ReadAsync(shard, replicas, key, left, cancellationToken).ConfigureAwait(false));
    }

    // No other replica would serve the read either.
    private static bool IsFinal(ReadRejected rejected) =>
        rejected.Reason is RejectionReason.InvalidArgument or RejectionReason.UnknownKeyspace
            or RejectionReason.AccessDenied or RejectionReason.LoginRequired;

    private static AttemptAction ActionAfter(ReadRejected rejected) =>
        rejected.Reason == RejectionReason.Overloaded ? AttemptAction.BackOff : AttemptAction.TryNext;

    // Replicas of the local datacenter come first, beginning with the one that served last. If none has, the shard's number decides, so
    // that the silos there share the work.
    private ShardRequest NewNearRequest(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ReplicaPlace[] own = [.. replicas.Where(replica => replica.Datacenter == links.Local)];
        var first = readers.Get(shard) is { } last && own.Contains(last) ? last
            : own.Length > 0 ? own[shard.Number % own.Length]
            : (ReplicaPlace?)null;
        ReplicaPlace[] nearestFirst = [.. replicas.OrderBy(replica => replica == first ? -1 : 0).ThenBy(DistanceOf)];
        return new(
            shard, new LeaderSearch(nearestFirst, links.Local, first, isUp ??= IsUp), links, readers, batchers, options, time, jitter,
            logger, WaitTime.Require(timeout), cancellationToken)
        {
            Ended = Ended,
            Through = Through,
            DoubtPlaces = DoubtPlaces,
        };
    }

    private TimeSpan DistanceOf(ReplicaPlace replica) => replica.Datacenter == links.Local ? TimeSpan.Zero
        : links.TryGetLink(replica.Datacenter, out var link) ? link.RoundTripTime ?? TimeSpan.MaxValue : TimeSpan.MaxValue;
}
