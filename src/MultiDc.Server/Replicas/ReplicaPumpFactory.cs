using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas;

/// <summary>Runs replicas with the services that all replicas of the silo share.</summary>
internal sealed class ReplicaPumpFactory(
    IOptions<MultiDcOptions> options, RingView policies, ReplicaRecords records, RollbackDetector judge, PumpResources shared,
    IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ReplicaMetrics metrics, ILogger<ReplicaPump> logger)
{
    private Task<RingSnapshot?>? storedRing;

    /// <summary>Starts the pump of an opening that may take part in its group.</summary>
    /// <param name="self">The replica.</param>
    /// <param name="opened">Its opening.</param>
    /// <param name="members">Its group.</param>
    /// <param name="owner">Logs messages that cannot be read.</param>
    public RunningReplica Start(GroupMember self, Opened opened, GroupMembers members, ILogger owner)
    {
        var peers = new ReplicaPeers(self.Replica, links, gate, time);
        var (pump, shard) = (StartPump(self, opened, members, peers), self.Replica.Shard);
        var calls = new RoutedTransactionCalls(shard.Keyspace, policies, shared.Shards);
        return new(self, pump, members, judge, peers, time, metrics, owner)
        {
            Transactions = new(new(shard.Number, pump, calls, shared.Transactions, time, Random.Shared.NextDouble, metrics)),
            FirstRevision = new(opened.Descriptor.FirstIndex),
            UnsafeReadsOfAnyAge = options.Value.UnsafeReadsOfAnyAge,
        };
    }

    /// <summary>The options of a silo's Raft nodes. The simulator uses them too.</summary>
    public static RaftNodeOptions NodeOptionsOf(GroupMember self, MultiDcOptions options) => new()
    {
        Id = self.Id,
        ElectionTimeoutTicks = options.ElectionTimeoutTicks,
        HeartbeatTicks = options.HeartbeatTicks,
        QuiesceAfterTicks = options.QuiesceAfterTicks,

        // All silos poll the ring, so it would only wake again.
        ReadsWakeBriefly = !options.LeaderLeases && self.Replica.Shard != ShardId.Ring,
        BackOffElections = true,

        // After a restart, the ring's shard guards itself by its own state, even before it has a leader.
        CommitHintEntries = self.Replica.Shard == ShardId.Ring ? 1 : 1024,
        Lease = options.LeaderLeases ? LeaseOptions(options) : null,
    };

    /// <summary>The options of a silo's pumps. The simulator uses them too.</summary>
    public static ReplicaPumpOptions PumpOptionsOf(Storage.IReplicaStorage storage, MultiDcOptions options) => new()
    {
        CompactSilentAfterBytes = 256 * 1024,
        SkipsNeedlessFlushes = true,
        SnapshotHistoryBytes = RecentChanges.BytesWithSnapshot,
        MaxRowsPerApply = 1024,
        ReadsRowsTogether = storage is { CanGoOnWhileWriting: true, CanBeReadAnywhere: false },
        UnsafeReadsWithoutReadIndex = options.UnsafeReadsWithoutReadIndex,
        PacesWriters = true,
    };

    private ReplicaPump StartPump(GroupMember self, Opened opened, GroupMembers members, ReplicaPeers peers)
    {
        var address = self.Replica;
        var sender = new ReplicaSender(address, records.StoreId, opened.Storage.Epoch, opened.OpeningId)
        {
            Member = self.ToWire(),
            Members = members,
            AnswersProbes = opened.Storage.CanBeReadAnywhere,
        };
        var pump = new ReplicaPump(new()
        {
            Sender = sender,
            Members = members,
            Range = opened.Descriptor.Range,
            IsChild = opened.Descriptor.IsChild,
            Node = NodeOptionsOf(self, options.Value),
            Options = PumpOptionsOf(opened.Storage, options.Value),
            Storage = opened.Storage,
            Transport = shared.Transport,

            // Replicas must draw different election timeouts. Unlike a test, a production run need not be repeatable.
            Random = new SeededRandomSource(BitConverter.ToUInt64(Guid.NewGuid().ToByteArray())),
            Time = time,
            Metrics = metrics,
            Logger = logger,
            AskAboutLeases = peers.GetRemainingLeasesAsync,
            LogBudget = shared.Log,
            BacklogBudget = shared.Backlogs,
            BacklogWindow = shared.BacklogWindow,
            RefillBudget = shared.Refills,
            RefillRate = shared.RefillRate,
            Followers = new(
                shared.Quickest,
                id => members.PlaceOf(id) is { } place ? judge.StoreOf(new(ReplicaAddress.Of(address.Shard, place), id)) : Guid.Empty),
            Suspicions = shared.Suspicions,
            Load = shared.Load,
            Stamps = shared.Stamps,
            Sizes = SizesOf(address),
            Expiry = shared.Expiry,
            Probes = shared.Probes,
            Journal = Names.IsAcceptor(address.Shard.Keyspace) ? null : shared.Journal,
            ListensTo = frame => judge.ListensTo(frame.Sender, frame.StoreId, frame.Epoch, frame.OpeningId),
            PreferredLeaders = () => policies.LeadersOf(address.Shard.Keyspace),
            History = new(
                new()
                {
                    MaxBytes = options.Value.WatchHistoryBytesPerReplica,
                    MaxWaiting = options.Value.MaxWaitingWatchers,
                    UnsafeResumeFromNow = options.Value.UnsafeWatchesResumeFromNow,
                },
                shared.History,
                metrics),
            HistoryCalls = Names.IsAcceptor(address.Shard.Keyspace) ? null : shared.HistoryCalls,
            FirstRevision = new(opened.Descriptor.FirstIndex),
            Heard = (message, termAtMatch) =>
            {
                if (members.PlaceOf(message.From) is { } from)
                {
                    judge.Hear(new(ReplicaAddress.Of(address.Shard, from), message.From), Promises.Of(message, termAtMatch));
                }
            },
        });
        pump.Start(shared.Scheduler.NextQueue(), shared.Ticks);

        // An idle group has no ticks, so its leader would not move by itself.
        var watching = policies.WhenLeadersChange(address.Shard.Keyspace, pump.Wake);
        var sizing = metrics.WatchSize(
            Names.KeyspaceOf(address.Shard.Keyspace),
            () => pump.Status.Role == RaftRole.Leader && pump.Split.State.IsServing ? pump.Size.Bytes : null);
        pump.Completion.ContinueWith(
            _ =>
            {
                watching.Dispose();
                sizing.Dispose();
            },
            CancellationToken.None,
            TaskContinuationOptions.None,
            TaskScheduler.Default);
        return pump;
    }

    // A replica can lead before its silo has heard of the ring. Until then, the ring in the store has the quota.
    private SizeSetup SizesOf(ReplicaAddress address)
    {
        var (group, storedQuota) = (address.Shard.Keyspace, default(long?));
        return new(
            shared.Counts, LoadAsync, size => records.SetSizeAsync(address, size),
            () => policies.Ring.Version == default ? storedQuota : policies.MaxShardBytesOf(group));

        async ValueTask<ReadOnlyMemory<byte>?> LoadAsync()
        {
            if (policies.Ring.Version == default && !Names.IsSystemKeyspace(group)
                && await ReadRingAsync() is { } ring && ring.TryGetGroup(group, out var keyspace))
            {
                storedQuota = keyspace.MaxShardBytes;
            }

            return await records.GetSizeAsync(address);
        }

        Task<RingSnapshot?> ReadRingAsync() =>
            storedRing is { IsFaulted: false, IsCanceled: false } read ? read : storedRing = policies.GetStoredAsync().AsTask();
    }

    private static LeaseOptions LeaseOptions(MultiDcOptions options) => new()
    {
        TickNanoseconds = (long)options.TickInterval.TotalNanoseconds,
        MaxDriftPpm = options.LeaseMaxDriftPpm,
        MarginNanoseconds = (long)options.LeaseMargin.TotalNanoseconds,
    };
}
