using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace MultiDc.Server.Basics;

/// <summary>What the replicas of a silo count, under the meter <c>MultiDc</c>.</summary>
internal sealed class ReplicaMetrics : IDisposable
{
    private readonly Meter meter;
    private readonly ConcurrentDictionary<Func<long?>, string> sizes = [];

    public ReplicaMetrics(IMeterFactory? meters)
    {
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        MessagesDropped = meter.CreateCounter<long>("multidc.replica.messages.dropped", "{message}", "Raft messages dropped, by reason.");
        Keepalives = meter.CreateCounter<long>(
            "multidc.replica.keepalives", "{keepalive}", "Times a stalled replica sent only a keepalive to its group.");
        RefusedBusy = meter.CreateCounter<long>(
            "multidc.store.refused_busy", "{write}", "Writes rejected because RocksDB is behind with flushing or compaction.");
        ParcelsSent = meter.CreateCounter<long>("multidc.transport.parcels", "{parcel}",
            "Parcels (batches of Raft messages) sent, by datacenter.");
        FramesSent = meter.CreateCounter<long>("multidc.transport.frames", "{frame}",
            "Frames sent in parcels, by datacenter. A frame goes from one replica to another.");
        BytesSent = meter.CreateCounter<long>("multidc.transport.sent", "By", "Raft messages sent, with their entries, by datacenter.");
        BulkBytesSent = meter.CreateCounter<long>("multidc.transport.bulk.sent", "By",
            "Bytes of appends that were sent as bulk data, by datacenter.");
        FramesDropped = meter.CreateCounter<long>("multidc.transport.frames.dropped", "{frame}",
            "Frames dropped because the send queue was full, or the datacenter was never reached or has no silo, by datacenter.");
        FramesReceived = meter.CreateCounter<long>("multidc.transport.frames.received", "{frame}", "Frames received in parcels, by lane.");
        FramesForwarded = meter.CreateCounter<long>(
            "multidc.transport.frames.forwarded", "{frame}",
            "Frames forwarded because this silo does not host their replica.");
        ForwardingCalls = meter.CreateCounter<long>(
            "multidc.transport.forwarding.calls", "{call}", "Calls that forwarded frames to another silo, singly or in a parcel.");
        DiscoveredSilos = meter.CreateUpDownCounter<long>("multidc.transport.discovery.silos", "{silo}",
            "Discovered silos to which this silo is connected directly, by datacenter.");
        DiscoveryFailures = meter.CreateCounter<long>("multidc.transport.discovery.failures", "{failure}",
            "Times a discovered silo was unreachable, failed verification or lost its connection, by datacenter.");
        ProbesSent = meter.CreateCounter<long>(
            "multidc.transport.probes", "{probe}", "Probes sent to other silos to confirm reads for many shards at once, by datacenter.");
        ProbeFallbacks = meter.CreateCounter<long>(
            "multidc.replica.probes.fallbacks", "{round}", "Times a leader fell back to heartbeats because a probe did not confirm it.");
        CallsRefused = meter.CreateCounter<long>("multidc.silo.calls.refused", "{call}",
            "Silo-only calls rejected because they lacked a valid credential. Alert on any increase.");
        ConnectionsRefused = meter.CreateCounter<long>(
            "multidc.silo.connections.refused", "{connection}",
            "Connections closed immediately to keep file descriptors available for the store.");
        RequestsRefused = meter.CreateCounter<long>("multidc.replica.requests.refused", "{request}",
            "Client requests rejected because too many were waiting.");
        CallsWaitingForLeader = meter.CreateUpDownCounter<long>(
            "multidc.replica.calls.waiting", "{call}",
            "Client calls waiting for a leadership transfer.");
        CallsWaitingForTransactions = meter.CreateUpDownCounter<long>(
            "multidc.transactions.waiting", "{request}",
            "Requests that wait for a transaction or a backup's pause, and batches over several shards that this silo coordinates.");
        TransactionsOpen = meter.CreateUpDownCounter<long>(
            "multidc.transactions.open", "{transaction}",
            "Transactions in shards that this silo leads, by state: prepared ones hold keys, committed ones wait for other shards.");
        TransactionAttempts = meter.CreateCounter<long>(
            "multidc.transactions.attempts", "{attempt}",
            "Attempts at batches over several shards, by outcome: committed, aborted, repeated or unknown.");
        FoundingsWaiting = meter.CreateUpDownCounter<long>("multidc.replica.foundings.waiting", "{replica}",
            "Replicas on this silo that are waiting to be bootstrapped.");
        LeadershipsWon = meter.CreateCounter<long>("multidc.raft.leaderships.won", "{leadership}", "Elections won by replicas of this silo.");
        Suspicions = meter.CreateCounter<long>(
            "multidc.link.suspicions", "{suspicion}", "Times another datacenter started responding late, by datacenter.");
        LeadersMisplaced = meter.CreateUpDownCounter<long>("multidc.raft.leaders.misplaced", "{shard}", "Shards led by replicas of this silo that should be led from another datacenter.");
        EntriesApplied = meter.CreateCounter<long>("multidc.raft.entries.applied", "{entry}", "Log entries applied to the state machine.");
        Rounds = meter.CreateCounter<long>(
            "multidc.replica.rounds", "{round}", "Times a replica woke up to process messages, requests and ticks.");
        HardStatesWritten = meter.CreateCounter<long>(
            "multidc.replica.hard_states", "{write}", "Writes of a replica's term, vote and commit index.");
        LeasesExpired = meter.CreateCounter<long>("multidc.leases.expired", "{lease}",
            "Key leases proposed for expiry because they were not renewed in time.");
        SnapshotChunksResent = meter.CreateCounter<long>("multidc.replica.snapshot.chunks.resent", "{chunk}",
            "Snapshot chunks resent because they were not acknowledged.");
        SnapshotBytesSent = meter.CreateCounter<long>(
            "multidc.replica.snapshot.sent", "By", "Keys and values that replicas of this silo sent in snapshots.");
        CountsWaiting = meter.CreateUpDownCounter<long>(
            "multidc.replica.counts.waiting", "{count}", "Queued requests to count keys or measure a shard's size.");
        ExpiryWaits = meter.CreateCounter<double>(
            "multidc.replica.expiry.waits", "s", "How long leaders waited before they deleted expired keys.");
        WritesSlowed = meter.CreateCounter<long>(
            "multidc.replica.catch_up.slowed", "{attempt}", "Write attempts throttled so that a follower can catch up.");
        meter.CreateObservableGauge(
            "multidc.replica.catch_up.left", () => CatchUps.All.Sum(static one => one.BytesLeft ?? 0), "By",
            "Snapshots and log that the followers of this silo's leaders still need.");
        meter.CreateObservableGauge(
            "multidc.replica.catch_up.time_left", () => CatchUps.All.Max(static one => one.SecondsLeft) ?? 0, "s",
            "The longest estimated catch-up time among followers of this silo's leaders that are gaining ground.");
        SnapshotWaits = meter.CreateCounter<double>(
            "multidc.replica.snapshot.waits", "s", "How long snapshots were delayed by the bandwidth limit.");
        BacklogBytesSent = meter.CreateCounter<long>(
            "multidc.replica.backlog.sent", "By", "Log entries that leaders read from disk, and sent to followers that catch up.");
        BacklogsDropped = meter.CreateCounter<long>(
            "multidc.replica.backlog.dropped", "{backlog}", "Backlogs dropped as too large or damaged while a replica still needed them.");
        RefillsOvertaken = meter.CreateCounter<long>(
            "multidc.replica.refills.overtaken", "{refill}",
            "Rebuilds from a snapshot abandoned because writes outgrew the log kept for them.");
        RefillLogBytes = meter.CreateUpDownCounter<long>(
            "multidc.replica.refills.log", "By", "Additional log kept for followers that are being rebuilt from a snapshot.");
        RollbacksSeen = meter.CreateCounter<long>("multidc.replica.rollbacks", "{store}",
            "Rolled-back replica stores detected, on this silo or another. Alert on any increase.");
        MembershipLosses = meter.CreateCounter<long>("multidc.silo.membership.losses", "{loss}",
            "Times the membership table of the silo's Orleans cluster lost its entries. Alert on any increase.");
        Stops = meter.CreateCounter<long>("multidc.replica.stops", "{replica}",
            "Replica processing loops that stopped, by reason. Alert on any 'Broken'.");
        WatchHistoryBytes = meter.CreateUpDownCounter<long>("multidc.watch.history.size", "By", "Recent changes that replicas of this silo keep in memory for watches.");
        WatchHistoryFetches = meter.CreateCounter<long>("multidc.watch.history.fetches", "{fetch}",
            "Fetches of watch history from other replicas, by outcome. 'abandoned' means that a replica did not answer.");
        WatchersWaiting = meter.CreateUpDownCounter<long>("multidc.watch.waiting", "{watcher}", "Watchers that wait at replicas of this silo for a change.");
        WatchesRefused = meter.CreateCounter<long>("multidc.watch.refused", "{request}",
            "Watch requests rejected, by reason. 'compacted' means that the requested changes are no longer retained.");
        meter.CreateObservableGauge(
            "multidc.keyspace.size", Sizes, "By",
            "Bytes of keys and values in the shards that this silo leads, by keyspace. Excludes shards of unknown size.");
        PersistDuration = meter.CreateHistogram(
            "multidc.replica.persist.duration", "s", "How long a replica waited until its writes were durable.",
            advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = DurationBuckets.Seconds });
    }

    public Counter<long> MessagesDropped { get; }

    public Counter<long> Keepalives { get; }

    public Counter<long> RefusedBusy { get; }

    public Counter<long> Suspicions { get; }

    public Counter<long> ParcelsSent { get; }

    public Counter<long> FramesSent { get; }

    public Counter<long> BytesSent { get; }

    public Counter<long> FramesDropped { get; }

    public Counter<long> BulkBytesSent { get; }

    public Counter<long> FramesReceived { get; }

    public Counter<long> FramesForwarded { get; }

    public Counter<long> ForwardingCalls { get; }

    public UpDownCounter<long> DiscoveredSilos { get; }

    public Counter<long> DiscoveryFailures { get; }

    public Counter<long> ProbesSent { get; }

    public Counter<long> ProbeFallbacks { get; }

    public Counter<long> CallsRefused { get; }

    public Counter<long> ConnectionsRefused { get; }

    public Counter<long> RequestsRefused { get; }

    public UpDownCounter<long> CallsWaitingForLeader { get; }

    public UpDownCounter<long> CallsWaitingForTransactions { get; }

    public UpDownCounter<long> TransactionsOpen { get; }

    public Counter<long> TransactionAttempts { get; }

    public UpDownCounter<long> FoundingsWaiting { get; }

    public Counter<long> LeadershipsWon { get; }

    public UpDownCounter<long> LeadersMisplaced { get; }

    public Counter<long> EntriesApplied { get; }

    public Counter<long> Rounds { get; }

    public Counter<long> HardStatesWritten { get; }

    public Counter<long> LeasesExpired { get; }

    public Counter<long> SnapshotChunksResent { get; }

    public Counter<long> SnapshotBytesSent { get; }

    public UpDownCounter<long> CountsWaiting { get; }

    public Counter<double> ExpiryWaits { get; }

    public Counter<long> WritesSlowed { get; }

    public SiloCatchUps CatchUps { get; } = new();

    public Counter<double> SnapshotWaits { get; }

    public Counter<long> RefillsOvertaken { get; }

    public UpDownCounter<long> RefillLogBytes { get; }

    public Counter<long> BacklogBytesSent { get; }

    public Counter<long> BacklogsDropped { get; }

    public Counter<long> RollbacksSeen { get; }

    public Counter<long> MembershipLosses { get; }

    public Counter<long> Stops { get; }

    public UpDownCounter<long> WatchHistoryBytes { get; }

    public Counter<long> WatchHistoryFetches { get; }

    public UpDownCounter<long> WatchersWaiting { get; }

    public Counter<long> WatchesRefused { get; }

    public Histogram<double> PersistDuration { get; }

    /// <summary>Adds a shard to the sizes, until the answer is disposed of.</summary>
    /// <param name="keyspace">Its keyspace.</param>
    /// <param name="size">How large it is; null: it is not led here, or not counted.</param>
    public IDisposable WatchSize(string keyspace, Func<long?> size)
    {
        sizes[size] = keyspace;
        return new Watching(() => sizes.TryRemove(size, out _));
    }

    /// <inheritdoc cref="Watch(LogBudget)"/>
    public BacklogBudget Watch(BacklogBudget budget)
    {
        meter.CreateObservableGauge(
            "multidc.replica.backlog.size", () => budget.UsedBytes, "By",
            "Log entries that this silo keeps on disk for replicas that lack them; BacklogBytes limits them.");
        return budget;
    }

    /// <summary>Reports how much of the budget is used.</summary>
    public LogBudget Watch(LogBudget budget)
    {
        meter.CreateObservableGauge(
            "multidc.replica.log.size", () => budget.UsedBytes, "By",
            "Log entries in the memory of this silo; LogMemoryBytes limits them.");
        return budget;
    }

    public void Dispose() => meter.Dispose();

    private IEnumerable<Measurement<long>> Sizes() => sizes.Select(static watched => (Keyspace: watched.Value, Size: watched.Key())).Where(static shard => shard.Size is not null)
        .GroupBy(static shard => shard.Keyspace).Select(static keyspace => new Measurement<long>(keyspace.Sum(static shard => shard.Size!.Value), new KeyValuePair<string, object?>("keyspace", keyspace.Key)));

    private sealed class Watching(Action stop) : IDisposable
    {
        public void Dispose() => stop();
    }
}
