using System.ComponentModel;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Hosting;

/// <summary>
/// The options of a silo. Read from the configuration section <c>MultiDc</c>, or set in code; checked when the silo starts.
/// </summary>
public sealed class MultiDcOptions : MultiDcTopologyOptions
{
    /// <summary>
    /// The folder of the silo's store. It is created if it does not exist. No default. Not used if a store is registered in code.
    /// </summary>
    public string DataFolder { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The free disk space below which the embedded store refuses writes, in bytes; at least 16 MiB. Default 0: a quarter of the store's
    /// tables, at most 2 GiB and a 20th of the disk, and at least 64 MiB.
    /// </summary>
    public long StoreReserveBytes { get; set; }

    /// <summary>
    /// A secret that only the silos of the system know. It must be the same on all silos in all datacenters, and have at least 32
    /// characters; <c>openssl rand -hex 32</c> creates one. Replicas reject messages without it, because any Orleans client can call any
    /// grain. Set it in the environment or in a secret store, rather than in a file. No default. Only a development system with one
    /// datacenter can do without it.
    /// </summary>
    public string SiloKey { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// True to run without TLS, enforced permissions or a <see cref="SiloKey"/> although other machines can reach the silo, or to use TLS
    /// without enforcing it and permissions. Anyone who can connect may then have full access. Default: false.
    /// </summary>
    public bool Insecure { get; set; }

    /// <summary>Whether the silo checks what its callers may do. Default: it does if TLS is on.</summary>
    public AccessOptions Access { get; init; } = new();

    /// <summary>The backups that silos make by themselves.</summary>
    public BackupSettings Backup { get; init; } = new();

    /// <summary>
    /// Whether the application's grain call filters in this silo see MultiDc's calls, including those between silos. A filter that throws
    /// for these stops MultiDc. Default: false.
    /// </summary>
    public bool ShowCallsToFilters { get; set; }

    /// <summary>
    /// Keyspaces that are created if they do not exist. Existing ones are never changed. Default: <c>default</c> with 8 shards.
    /// </summary>
    public IList<KeyspaceOptions> Keyspaces { get; init; } = [];

    /// <summary>The silo's share of replicas within its datacenter, relative to the others; 1 to 16. Default: 1.</summary>
    public int Weight { get; set; } = 1;

    /// <summary>How long a Raft tick lasts. Default: 50 ms.</summary>
    public TimeSpan TickInterval { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The number of ticks between two heartbeats of a leader. Default: 2 (100 ms).</summary>
    public int HeartbeatTicks { get; set; } = 2;

    /// <summary>
    /// The election timeout in ticks. A follower starts an election after one to two timeouts without a leader. Without leader leases, it
    /// starts one sooner if the leader's datacenter has closed its connections, or responds later than usual by at least a third
    /// of this time. The timeout must be longer than a scheduling pause, and than several round trips between datacenters. Default: 12
    /// (600 ms).
    /// </summary>
    public int ElectionTimeoutTicks { get; set; } = 12;

    /// <summary>
    /// After this many ticks without a request, a shard becomes idle: it sends no heartbeats until the next request. If its leader is
    /// lost meanwhile, the next request notices that, and waits for an election. Without leader leases, a read keeps a shard awake only for
    /// one election timeout. Zero: never. Default: 1200 (1 minute).
    /// </summary>
    public int QuiesceAfterTicks { get; set; } = 1200;

    /// <summary>
    /// The datacenters where leaders should be, in order of preference. Datacenters that are not listed come last. A leader elsewhere hands
    /// over its leadership when a replica in a better datacenter is up to date, but not earlier than five election timeouts after its
    /// election. A keyspace can have an order of its own. Default: none, so each keyspace's policy decides.
    /// </summary>
    public IList<string> PreferredLeaderDatacenters { get; init; } = [];

    /// <summary>
    /// Whether this silo hands over its leaders while its disk, process or network is much slower than those of the other silos. If false,
    /// the silo is still reported as degraded, but it keeps its leaders until a write has hung for eight election timeouts. Default: true.
    /// </summary>
    public bool AvoidDegradedSilos { get; set; } = true;

    /// <summary>
    /// Whether a restore must name the system of its backup with <c>--from-system</c> before the backup of another system may change
    /// live keys or permissions. It is off only if it is false on all silos. Default: true.
    /// </summary>
    public bool RefuseForeignRestores { get; set; } = true;

    /// <summary>
    /// True if leaders may serve linearizable reads under a lease, without asking a quorum each time. That saves a round trip between
    /// datacenters for each read, but depends on clocks. The rates of the silos' monotonic clocks must not differ by more than
    /// <see cref="LeaseMaxDriftPpm"/>. Leaders check what they can, and ask a quorum again if they find a violation. Set it on all silos
    /// or on none. Turn it off before you shorten <see cref="ElectionTimeoutTicks"/> or <see cref="TickInterval"/>. Default: false.
    /// </summary>
    public bool LeaderLeases { get; set; }

    /// <summary>
    /// The maximum difference between the rates of two silos' monotonic clocks, in parts per million; 1 to 100,000. Default: 10,000 (1 %).
    /// </summary>
    public int LeaseMaxDriftPpm { get; set; } = 10_000;

    /// <summary>Leases end earlier than necessary by this time, for safety. Default: 20 ms.</summary>
    public TimeSpan LeaseMargin { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// The number of threads that run the silo's replicas. One does all the work as long as it keeps up. Otherwise each runs its part of
    /// the replicas. If there is more than one, they also commit what the replicas write. A single thread leaves commits to the store's own
    /// thread. Default: one per processor, at most 64.
    /// </summary>
    public int PumpThreads { get; set; } = Math.Min(Environment.ProcessorCount, 64);

    /// <summary>How often a datacenter reloads the ring. Default: 1 s.</summary>
    public TimeSpan RingRefreshPeriod { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a silo without data waits before it bootstraps a new system, if it has a <see cref="SiloKey"/> and knows no other
    /// datacenter. The delay lets datacenters that were added later tell the silo that its system already exists. Zero to 20 s. Default: 3
    /// s.
    /// </summary>
    public TimeSpan FoundingDelay { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// True if a new store may replace a lost one. If a silo starts with a new store, and no silo of its datacenter has the store that it
    /// had before, the new store takes over the replicas of the lost one. They are rebuilt from the other datacenters. If false, they are
    /// refused until the old store is back. Silo names must be unique in their datacenter, and must not change. Default: true.
    /// </summary>
    public bool ReplaceLostStores { get; set; } = true;

    /// <summary>
    /// The memory limit of the whole process, including native memory, in bytes; at least 640 MiB. The other memory budgets are derived
    /// from it. <c>multidc run</c> also limits its heap by it. An application must do that itself, and the log says how. Default: zero,
    /// which follows the container's limit, or else the machine's memory.
    /// </summary>
    public long MemoryLimitBytes { get => Sizes.LimitBytes; set => Sizes = Sizes with { LimitBytes = value }; }

    /// <summary>
    /// The memory for recent changes of each replica, which watches read, in bytes. The replica's log shares most of it. A watcher that
    /// falls further behind is told so. Zero: only the newest change. Default: 8 MiB.
    /// </summary>
    public long WatchHistoryBytesPerReplica { get; set; } = 8 * 1024 * 1024;

    /// <summary>
    /// The memory for recent changes of all replicas of the silo together, in bytes. Beyond that, the replica with the most changes
    /// discards its oldest ones. Default: a twelfth of the heap, at most 64 MiB.
    /// </summary>
    public long WatchHistoryBytes { get => Memory.WatchBytes; set => Sizes = Sizes with { WatchBytes = value }; }

    /// <summary>
    /// The memory for the log entries of all replicas of the silo together, in bytes; at least 16 MiB. The largest logs are compacted to
    /// stay well below it. If writes come faster than that, they are refused as overloaded. Default: a quarter of the heap.
    /// </summary>
    public long LogMemoryBytes { get => Memory.LogBytes; set => Sizes = Sizes with { LogBytes = value }; }

    /// <summary>
    /// The memory for the embedded store's cache, in bytes; at least 8 MiB. It is outside the heap. Write buffers take up to half of it,
    /// at most 128 MiB. Not used if a store is registered in code. Default: about a fifth of <see cref="MemoryLimitBytes"/>. Without a
    /// limit, an eighth of the heap, at most 1 GiB.
    /// </summary>
    public long StoreCacheBytes { get => Memory.CacheBytes; set => Sizes = Sizes with { CacheBytes = value }; }

    /// <summary>
    /// The memory for log entries that the replicas of this silo keep for followers that lag or are being rebuilt from a snapshot
    /// (refilled), in bytes. It is used only without a backlog on disk (<see cref="BacklogBytes"/>), and is in addition to
    /// <see cref="LogMemoryBytes"/>. If clients write more during a rebuild, the rebuild is abandoned and starts again after a pause.
    /// Default: an eighth of the memory that the process may use.
    /// </summary>
    public long RefillLogBytes { get => Memory.RefillBytes; set => Sizes = Sizes with { RefillBytes = value }; }

    /// <summary>
    /// The disk space for log entries that the replicas of this silo keep for replicas that are unavailable or catching up, in bytes. With
    /// RocksDB they take at most half of the free space. A replica that has missed more gets a snapshot. 0 keeps none. Default: 16 GiB with
    /// RocksDB, otherwise 1 GiB.
    /// </summary>
    public long? BacklogBytes { get; set; }

    /// <summary>
    /// How many bytes per second the replicas of this silo may send in snapshots, in total, to rebuild replicas elsewhere; at
    /// least 64 KiB. The limit does not apply to system keyspaces, or to the log that follows a snapshot. Default: 64 MiB, about half
    /// of a 1 Gbit/s link: a lost disk of 100 GB is rebuilt in less than half an hour, and the other half is left to
    /// clients.
    /// </summary>
    public long RefillBytesPerSecond { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// The maximum number of watchers that wait for a change at one replica. Further ones are sent to another replica. Default: 10,000.
    /// </summary>
    public int MaxWaitingWatchers { get; set; } = 10_000;

    /// <summary>
    /// Breaks watches on purpose, to check that tests notice: a watch that continues misses the changes since it stopped.
    /// </summary>
    internal bool UnsafeWatchesResumeFromNow { get; set; }

    /// <summary>
    /// Breaks linearizability on purpose, to check that tests notice: any replica answers reads immediately.
    /// </summary>
    internal bool UnsafeReadsWithoutReadIndex { get; set; }

    /// <summary>
    /// Breaks bounded and local reads on purpose, to check that tests notice: their age is always reported as zero.
    /// </summary>
    internal bool UnsafeReadsOfAnyAge { get; set; }

    /// <summary>
    /// Breaks linearizable reads by followers on purpose, to check that tests notice: followers do not ask the leader.
    /// </summary>
    internal bool UnsafeFollowerReadsWithoutReadIndex { get; set; }

    /// <summary>
    /// How often a replica of this silo is activated a second time while it runs, for drills. Orleans may do that at any time. The
    /// replica's shard pauses. Never set this otherwise. Default: zero, never.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public TimeSpan UnsafeSecondActivationPeriod { get; set; }

    internal ProcessMemory Process { get; set; } = ProcessMemory.Read();

    internal MemorySettings Sizes { get; set; } = new();

    internal MemoryPlan Memory => MemoryPlan.Of(Process, Sizes);
}

/// <summary>A keyspace to create.</summary>
public sealed class KeyspaceOptions
{
    /// <summary>Its name: 1 to 63 characters of a-z, 0-9, <c>-</c> and <c>.</c>. It begins with a letter. No default.</summary>
    public string Name { get; set => field = value ?? ""; } = "";

    /// <summary>The number of shards, 1 to <see cref="KeyspaceDescriptor.MaxShardCount"/>. Only a split adds more. Default: 8.</summary>
    public int ShardCount { get; set; } = 8;

    /// <summary>Whether a follower in the client's datacenter may confirm writes, which saves a round trip. Default: false.</summary>
    public bool HasFollowerCommits { get; set; }

    /// <summary>Whether a batch or transaction may write to several shards, if the silos create the keyspace. Default: true.</summary>
    public bool HasTransactions { get; set; } = true;
}
