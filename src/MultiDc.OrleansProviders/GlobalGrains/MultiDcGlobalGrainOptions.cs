using System.Net;

namespace MultiDc.OrleansProviders;

/// <summary>
/// The options of global grains. Application, keyspace and connection are those of the default grain storage, unless they are set here.
/// </summary>
public sealed class MultiDcGlobalGrainOptions : MultiDcProviderOptions
{
    /// <summary>
    /// Makes all classes global, except stateless workers, those of Orleans and MultiDc, and those with
    /// <see cref="ClusterGrainAttribute"/>. If false, only classes with <see cref="GlobalGrainAttribute"/> are global, and all others
    /// count as if they had <see cref="ClusterGrainAttribute"/>. Default: true.
    /// </summary>
    public bool AllApplicationGrains { get; set; } = true;

    /// <summary>Classes that count as if they had <see cref="ClusterGrainAttribute"/>, such as those of a library.</summary>
    public ISet<Type> ClusterGrains { get; } = new HashSet<Type>();

    /// <summary>
    /// Returns the ClusterId of the cluster where a grain belongs. Null: that of its first caller. It must be quick, and should give the
    /// same answers in all silos.
    /// </summary>
    public Func<GrainId, string?>? Home { get; set; }

    /// <summary>How long a lost silo keeps its grains: 1 s to 1 day. Default: 5 s.</summary>
    public TimeSpan LeaseTime { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Where the silo listens for calls from other clusters. Default: a free port at the silo's own address.</summary>
    public IPEndPoint? RelayEndpoint { get; set; }

    /// <summary>Where other silos connect, if an address translation is in between. Default: <see cref="RelayEndpoint"/>.</summary>
    public IPEndPoint? AdvertisedRelayEndpoint { get; set; }

    /// <summary>
    /// Accepts global grains with state or reminders elsewhere. All clusters must share that place. Only its ETags stop a former owner.
    /// </summary>
    public bool AllowUnfencedState { get; set; }

    /// <summary>
    /// Monitors the links between clusters, forwards calls around a broken link, and moves global grains out of a silo that no other
    /// cluster can reach. Grains move only while all silos of the application have this option. Default: true.
    /// </summary>
    public bool AvoidUnreachableSilos { get; set; } = true;

    /// <summary>
    /// Whether a grain or stream moves to another cluster that has made at least 20 calls, and 90% of all calls, for ten seconds. If true,
    /// grains move even if they lose timers or unsaved memory. Grains with a <see cref="Home"/>, and classes with Orleans'
    /// <c>[Immovable]</c>, stay. Default: false, but with <c>UseMultiDcApplication</c>, streams and grains that lose nothing move.
    /// </summary>
    public bool? FollowCallers { get; set; }

    /// <summary>
    /// The memory for the results of <see cref="CachedReadAttribute"/> methods in this silo, of which one grain may use a sixteenth.
    /// 0 turns caching off. Default: 64 MiB.
    /// </summary>
    public long CachedReadBytes { get; set; } = 64 << 20;

    /// <summary>
    /// The incoming call filters that a cached read may skip. While any other filter applies to a <see cref="CachedReadAttribute"/> method
    /// in this silo, its results are not cached. Default: none.
    /// </summary>
    /// <remarks>
    /// Add a filter's class only if its decision depends on nothing but the caller, the request, the <see cref="RequestContext"/> and the
    /// grain's memory. A filter that checks an expiry time or a revocation list does not qualify. A grain class that implements
    /// <see cref="IIncomingGrainCallFilter"/>, and a request class that <c>[InvokableBaseType]</c> names, count as filters too.
    /// </remarks>
    public ISet<Type> SkippableFilters { get; } = new HashSet<Type>();

    /// <summary>
    /// For tests: also sends each cached read to its grain, and throws <see cref="InvalidOperationException"/> if the cached result is
    /// wrong. That finds methods which break the rules of <see cref="CachedReadAttribute"/>. Default: false, but true in the testing host.
    /// </summary>
    public bool CheckCachedReads { get; set; }

    /// <summary>The default of <see cref="FollowCallers"/> for streams, and for stored grains that lose nothing by a move.</summary>
    internal bool FollowCallersOfStoredGrains { get; set; }

    /// <summary>How long an unreachable silo must be reachable again before it owns grains.</summary>
    internal TimeSpan Probation { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The names of this silo's MultiDc stream providers.</summary>
    internal SortedSet<string> StreamProviders { get; } = new(StringComparer.Ordinal);

    /// <summary>True if the lease and the relay run only for streams, so that no class of the application is global.</summary>
    internal bool IsOnlyForStreams { get; set; }

    /// <summary>It is not the application's own TimeProvider, which may be a fake one that stands still.</summary>
    internal TimeProvider Time { get; set; } = TimeProvider.System;

    internal Random Random { get; set; } = Random.Shared;

    internal Func<Guid> NewId { get; set; } = Guid.NewGuid;

    /// <summary>How often unused hints and the records of dead silos are deleted.</summary>
    internal TimeSpan TidyPeriod { get; set; } = GlobalGrains.Guard.OwnerHints.GenerationLength;

    /// <summary>Lets tests cut the links to a cluster.</summary>
    internal Func<string, bool> Reaches { get; set; } = static _ => true;

    /// <summary>The calls that this silo routes at once. One-way calls count only until they have been sent.</summary>
    internal int MaxOpenCalls { get; set; } = 200_000;

    /// <summary>The unanswered calls from other silos. As objects they take about three times their bytes.</summary>
    internal long MaxReceivedBytes { get; set; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16;
}
