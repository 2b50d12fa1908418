using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>
/// Sends requests to a shard's leader, wherever it is. It remembers leaders, follows hints, retries with the same session and sequence if
/// that is safe, and keeps the caller's time limit. Clients use it, and silos for the ring's own shard.
/// </summary>
/// <param name="links">The connections to the datacenters.</param>
/// <param name="options">The time limits and other limits.</param>
/// <param name="time">The clock.</param>
/// <param name="jitter">Returns random numbers in [0, 1), which spread the pauses between attempts.</param>
/// <param name="logger">Logs failed attempts.</param>
/// <param name="metrics">Counts calls, and requests that are rejected here.</param>
internal sealed partial class ShardRouter(
    IDatacenterLinks links, ShardRouterOptions options, TimeProvider time, Func<double> jitter, ILogger<ShardRouter> logger,
    ShardRouterMetrics? metrics = null)
    : IDisposable
{
    private readonly FirstReplicas leaders = new();
    private readonly LocalFollowers followers = new(links, time, metrics);
    private readonly ConcurrentDictionary<(ShardId Shard, bool HasPriority), ShardAdmission> admissions = new();
    private readonly Batchers batchers = new(options.AttemptTimeout, time, logger, metrics);
    private readonly Batchers priorityBatchers = new(options.AttemptTimeout, time, logger, metrics);

    // Reads that need no confirmation must not wait in one call with reads that do.
    private readonly Batchers unconfirmedBatchers = new(options.AttemptTimeout, time, logger, metrics);
    private readonly LastWrites lastWrites = new();
    private readonly LeaderInquiries inquiries = new(time, logger);
    private readonly CancellationTokenSource ended = new();
    private readonly uint origin = RequestOrigin.Of(links.Local);
    private Func<DatacenterId, bool>? isUp;

    /// <summary>Cancelled when the router is disposed of.</summary>
    public CancellationToken Ended => ended.Token;

    /// <summary>
    /// Wraps the reference to a replica's grain before it is called. Null: no wrapper. Silos use it to add their credential.
    /// </summary>
    public Func<IReplicaGrain, IReplicaGrain>? Through { get; init; }

    /// <summary>
    /// Makes one attempt of a write within this process, given the key of the replica. If it returns null, the replica is called. So
    /// attempts of both kinds have the same session and sequence.
    /// </summary>
    internal Func<string, WriteRequest, Task<WriteResult>?>? WriteHere { get; init; }

    /// <summary>
    /// Called when no known replica of a shard has served a request. Returns the replicas that the shard has now: none if it does not exist
    /// any more, null if that is not known. It must not wait.
    /// </summary>
    internal Func<ShardId, IReadOnlyList<ReplicaPlace>?>? DoubtPlaces { get; set; }

    /// <summary>
    /// Ends all requests with <see cref="ObjectDisposedException"/>, including those in progress. Unused sessions expire by themselves.
    /// </summary>
    public void Dispose() => ended.Cancel();

    // A request to the leader. Those with priority share neither places nor calls with the others.
    private ShardRequest NewRequest(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, TimeSpan timeout, CancellationToken cancellationToken, long writeBytes = 0,
        bool hasPriority = false, ReplicaPlace? follower = null, bool isLimited = true, Batchers? way = null) =>
        new(shard, new LeaderSearch(replicas, links.Local, follower ?? leaders.Get(shard), isUp ??= IsUp), links, leaders,
            hasPriority ? priorityBatchers : way ?? batchers, options, time, jitter, logger, WaitTime.Require(timeout), cancellationToken)
        {
            Admission = isLimited ? AdmissionOf(shard, hasPriority) : null,
            OnSlowLeader = writeBytes > 0 ? openSpares ??= OpenSpares : null,
            Inquiries = inquiries,
            Followers = follower is null ? null : followers,
            WriteBytes = writeBytes,
            Ended = Ended,
            Through = Through,
            DoubtPlaces = DoubtPlaces,
        };

    private ShardAdmission AdmissionOf(ShardId shard, bool hasPriority) =>
        admissions.GetOrAdd((shard, hasPriority), static (_, with) => new ShardAdmission(with.options, with.time), (options, time));

    private bool IsUp(DatacenterId datacenter) => links.TryGetLink(datacenter, out var link) && link.IsUp;

    private string DescribeRefusal(ShardId shard)
    {
        metrics?.Refused.Add(1);
        return $"too many requests to shard {shard} are in progress, and others already wait (Router:MaxWaitingRequestsPerShard)";
    }
}
