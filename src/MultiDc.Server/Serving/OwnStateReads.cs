using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Serving;

/// <summary>
/// Reads from this replica's own state, even if it is not the leader or is cut off from it. There are three kinds of such reads. The state
/// may have any age up to a limit. Or it must have reached a revision. Or it must contain everything up to the commit index that the leader
/// has just returned, which makes the read linearizable.
/// </summary>
internal sealed class OwnStateReads(ReplicaAddress address, ReplicaActivation activation, ClientRequests requests, IOptions<MultiDcOptions> options, TimeProvider time)
{
    public async Task<ReadResult> ReadStaleAsync(StaleReadRequest request)
    {
        var begunAt = time.GetTimestamp();
        if (RefusalOf(request.Key.Span) is { } refusal)
        {
            return refusal;
        }

        while (true)
        {
            if (activation.Running is not { } replica)
            {
                return activation.NotServed;
            }

            var left = request.Timeout - time.GetElapsedTime(begunAt);
            if (left <= TimeSpan.Zero)
            {
                return NotInTime(replica, request);
            }

            var freshAt = replica.Freshness.FreshAt;
            try
            {
                if (await ReadStaleAsync(replica, request, left) is { } result)
                {
                    return result;
                }

                if (replica.Pump.IsDegradedFollower)
                {
                    return NotInTime(replica, request);
                }

                await replica.Freshness.RefreshAsync().WaitAsync(left, time);
            }
            catch (TimeoutException)
            {
                return NotInTime(replica, request);
            }

            // If the leader has confirmed nothing new, asking again does not help.
            if (freshAt == replica.Freshness.FreshAt)
            {
                return NotInTime(replica, request);
            }
        }
    }

    public async Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request)
    {
        if (RefusalOf(request.Key.Span) is { } refusal)
        {
            return refusal;
        }

        if (activation.Running is not { } replica)
        {
            return activation.NotServed;
        }

        var begunAt = time.GetTimestamp();
        var index = new LogIndex(request.AtLeast.Value);
        try
        {
            if (replica.Pump.Status.Applied < index)
            {
                // A follower learns of a commit with the next heartbeat. Asking the leader makes it send one.
                var applied = replica.Pump.WaitUntilAppliedAsync(index, request.Timeout);
                _ = replica.Freshness.RefreshAsync();
                if (replica.Pump.IsDegradedFollower || !await applied.WaitAsync(request.Timeout, time))
                {
                    return Behind(replica, index);
                }
            }

            // The replica may have been opened again since, with an older state.
            var left = LeftOf(request.Timeout, begunAt);
            return await replica.Freshness.ReadAsync(
                null, () => ReadOwnAsync(replica, request.Key, index, ReadLevelKind.Session, null, left))
                .WaitAsync(left, time) ?? Behind(replica, index);
        }
        catch (TimeoutException)
        {
            return Behind(replica, index);
        }
    }

    public async Task<ReadResult> ReadByFollowerAsync(Grains.ReadRequest request)
    {
        if (RefusalOf(request.Key.Span) is { } refusal)
        {
            return refusal;
        }

        if (activation.Running is not { } replica)
        {
            return activation.NotServed;
        }

        if (replica.Pump.Status.Role == RaftRole.Leader || replica.Pump.IsDegradedFollower)
        {
            return await requests.ReadAsync(request);
        }

        var isQuorumWithLeader =
            replica.Pump.Status is { IsConfigurationCommitted: true, Configuration: { IsJoint: false, Voters.Length: <= 3 } };
        if (isQuorumWithLeader && !options.Value.UnsafeFollowerReadsWithoutReadIndex)
        {
            return await requests.ReadAsync(request with { AllowsFollower = true });
        }

        // Every write that was acknowledged before now is covered by the commit index that the leader returns. So wait until this replica
        // has applied that index.
        var begunAt = time.GetTimestamp();
        try
        {
            if (options.Value.UnsafeFollowerReadsWithoutReadIndex || await replica.Freshness.CatchUpAsync().WaitAsync(request.Timeout, time))
            {
                var left = LeftOf(request.Timeout, begunAt);
                return (await ReadOwnAsync(replica, request.Key, default, ReadLevelKind.Linearizable, TimeSpan.Zero, left)
                    .WaitAsync(left, time))!;
            }
        }
        catch (TimeoutException)
        {
            // The result below says so.
        }

        return ReadRejected.By(
            RejectionReason.NotLeader,
            $"replica {address} is not the leader, and could not get the commit index from the leader",
            replica.Pump.Status.Leader);
    }

    /// <summary>Reads a page of a scan from a state of any age.</summary>
    public Task<ScanReply> ScanAsync(ScanRequest request) => activation.Running is { } replica
        ? replica.Pump.ReadOwnStateAsync(
            state => replica.Pump.Split.Refusal is { } refusal ? new(new ScanReply([], false, refusal))
                : KeyValueReader.ScanAsync(state, request),
            static rejected => new([], false, rejected))
        : Task.FromResult(new ScanReply([], false, activation.NotServed));

    private ReadRejected? RefusalOf(ReadOnlySpan<byte> key) => KeyLimits.DescribeKeyProblem(key) is { } problem
        ? new(RejectionReason.InvalidArgument, problem)
        : requests.RefusalOfKey(key);

    private Task<ReadResult?> ReadStaleAsync(RunningReplica replica, StaleReadRequest request, TimeSpan left) => replica.Freshness.ReadAsync(
        request.MaxStaleness,
        () => ReadOwnAsync(
            replica, request.Key, default, request.MaxStaleness is null ? ReadLevelKind.Local : ReadLevelKind.BoundedStaleness, null, left)
            .WaitAsync(left, time));

    // Null if the state is older.
    private Task<ReadResult?> ReadOwnAsync(
        RunningReplica replica, ReadOnlyMemory<byte> key, LogIndex atLeast, ReadLevelKind level, TimeSpan? staleness, TimeSpan left) =>
        replica.Transactions.Reads.GetOwnAsync(key, atLeast, staleness, address.Datacenter, level, left);

    // A read that accepts any age waits only for the replica, not for the leader.
    private ReadRejected NotInTime(RunningReplica replica, StaleReadRequest request) => request.MaxStaleness is { } max
        ? new(
            RejectionReason.TooStale,
            $"replica {address} cannot prove that its state is at most {max.TotalMilliseconds:0.###} ms old: "
                + (replica.Freshness.Age is { } age
                    ? $"it was last up to date {age.TotalMilliseconds:0} ms ago"
                    : "it has not heard from its leader yet"))
        : new(RejectionReason.Unavailable, $"replica {address} did not read within {request.Timeout.TotalMilliseconds:0} ms");

    private ReadRejected Behind(RunningReplica replica, LogIndex index) => ReadRejected.By(
        RejectionReason.TooStale,
        $"replica {address} has applied its log up to {replica.Pump.Status.Applied.Value}, but the session has already seen {index.Value}",
        replica.Pump.Status.Leader);

    private TimeSpan LeftOf(TimeSpan timeout, long begunAt) => timeout - time.GetElapsedTime(begunAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;
}
