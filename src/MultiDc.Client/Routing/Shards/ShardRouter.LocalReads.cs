namespace MultiDc.Routing.Shards;

/// <summary>Reads that a replica of the local datacenter serves if it can.</summary>
internal sealed partial class ShardRouter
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
        var end = await request.RunAsync(
            call => call.Grain.ReadStaleAsync(new(key, oldest, call.Timeout)).WaitAsync(call.Lost),
            static result => Verdict.OfLocalRead(result as ReadRejected) with { Leader = null }).ConfigureAwait(false);
        return span.Tell(end.Reply ?? end.ReadResultWithoutReply);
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
        if (atLeast is { } wanted && request.Remaining > TimeSpan.Zero)
        {
            request.TriesLeft = replicas.Count;
            var end = await request.RunAsync(
                call =>
                {
                    var wait = call.Timeout < options.SessionReadWait ? call.Timeout : options.SessionReadWait;
                    return call.Grain.ReadAtLeastAsync(new(key, wanted, wait)).WaitAsync(call.Lost);
                },
                reply => reply is ReadServed old && old.Revision.Value < wanted.Value
                    ? new(AttemptAction.TryNext)
                    : Verdict.OfLocalRead(reply as ReadRejected)).ConfigureAwait(false);
            var result = end.Reply ?? end.ReadResultWithoutReply;
            if (result is ReadServed served && served.Revision.Value >= wanted.Value)
            {
                return span.Tell(served with { Level = ReadLevelKind.Session });
            }

            last = result as ReadRejected ?? new ReadRejected(
                RejectionReason.TooStale, $"a replica of shard {shard} answered with a state older than revision {wanted}");
            if (request.TriesLeft > 0 || request.Missing is not null || request.Remaining <= TimeSpan.Zero)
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
        if (FindOwn(shard, replicas) is not { } own || !IsUp(links.Local))
        {
            return span.Tell(await ReadAsync(shard, replicas, key, timeout, cancellationToken).ConfigureAwait(false));
        }

        var request = NewRequest(shard, replicas, timeout, cancellationToken, follower: own, isLimited: false);
        request.MayWaitAtFollower = true;
        return span.Tell(await ReadFromLeaderAsync<ReadResult>(
            request,
            call => call.AllowsFollower
                ? call.Grain.ReadByFollowerAsync(new(key, call.Timeout) { Origin = origin }).WaitAsync(call.Lost)
                : call.ReadAsync(GetOf(call, shard, new(key))),
            static rejection => rejection,
            hasSpan: true).ConfigureAwait(false));
    }

    // The local replica that served last. If none has, the shard's number decides, so that the silos share the work.
    private ReplicaPlace? FindOwn(ShardId shard, IReadOnlyList<ReplicaPlace> replicas)
    {
        ReplicaPlace[] own = [.. replicas.Where(replica => replica.Datacenter == links.Local)];
        if (own.Length == 0)
        {
            return null;
        }

        return readers.Get(shard) is { } last && own.Contains(last) ? last : own[shard.Number % own.Length];
    }

    private ShardRequest NewNearRequest(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var first = FindOwn(shard, replicas);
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
