namespace MultiDc;

/// <summary>How fresh a read must be. The default is <see cref="Linearizable"/>.</summary>
public readonly record struct ReadLevel
{
    // The default of the struct is linearizable.
    private readonly ReadLevelKind? weaker;

    private ReadLevel(ReadLevelKind? weaker, TimeSpan? maxStaleness = null, ReadSession? session = null, bool prefersOwnReplica = false) =>
        (this.weaker, MaxStaleness, OfSession, PrefersOwnReplica) = (weaker, maxStaleness, session, prefersOwnReplica);

    /// <summary>The read sees every write that was acknowledged before it began. It needs a leader that can reach a majority.</summary>
    public static ReadLevel Linearizable => default;

    /// <summary>
    /// As fresh as <see cref="Linearizable"/>, but served by the local datacenter's replica (a follower read). That replica asks the leader
    /// for the commit index and waits until it has applied it. The value does not travel between datacenters, and the leader reads nothing.
    /// This helps with large values, and with shards whose leader is busy with reads. A plain linearizable read does the same only if
    /// the leader is far away. If the local replica cannot serve the read, the leader does.
    /// </summary>
    public static ReadLevel LinearizableFollower => new(null, prefersOwnReplica: true);

    /// <summary>
    /// Returns the state of any replica, of the local datacenter's if it answers. Works even if the datacenter is cut off from all others.
    /// The result contains the age of the state if it is known. If different replicas serve a client's reads, it may see older values after
    /// newer ones.
    /// </summary>
    public static ReadLevel Local => new(ReadLevelKind.Local);

    /// <summary>What the read promises.</summary>
    public ReadLevelKind Kind => weaker ?? ReadLevelKind.Linearizable;

    /// <summary>True if any replica may serve the read from its own state, without asking the leader.</summary>
    public bool IsLocal => weaker is not null;

    /// <summary>How old the state may be. Null: any age if <see cref="IsLocal"/>, otherwise no limit is needed.</summary>
    public TimeSpan? MaxStaleness { get; }

    /// <summary>The session of a read with the level <see cref="Session"/>. Otherwise null.</summary>
    public ReadSession? OfSession { get; }

    /// <summary>True if a linearizable read goes to the local datacenter's replica first, see <see cref="LinearizableFollower"/>.</summary>
    public bool PrefersOwnReplica { get; }

    /// <summary>The key and the revision of a read with the level <see cref="AtLeast"/>. Otherwise null.</summary>
    public (string Key, Revision Revision)? Minimum { get; private init; }

    /// <summary>
    /// Returns a state that includes a certain write, such as one that this process has just made. A nearby replica serves the read without
    /// asking any other if it has applied that write. Otherwise, and if the two keys are in different shards, the read is linearizable.
    /// Later writes may be missing, for an unlimited time. Its <see cref="Kind"/> is <see cref="ReadLevelKind.Session"/>.
    /// </summary>
    /// <param name="key">A key of that write, in the keyspace that is read.</param>
    /// <param name="revision">
    /// The result's revision of a write within one shard, or the key's <see cref="KeyValueEntry.ModifyRevision"/>. The result of a write to
    /// several shards has the revision of only one of them, so it must not be used. Zero accepts a state of any age.
    /// </param>
    public static ReadLevel AtLeast(string key, Revision revision) =>
        new(ReadLevelKind.Session) { Minimum = (key ?? throw new ArgumentNullException(nameof(key)), revision) };

    /// <summary>
    /// Returns a state that is at most this old, from a replica that can prove it, if possible the local datacenter's. Otherwise the read
    /// is rejected as <see cref="RejectionReason.TooStale"/>. This does not compare clocks of different machines: a replica regularly asks
    /// its leader for the commit index (dissertation §6.4), and measures the time since it asked.
    /// </summary>
    /// <param name="maxStaleness">Greater than zero.</param>
    /// <exception cref="ArgumentOutOfRangeException">The bound is zero or negative.</exception>
    public static ReadLevel BoundedStaleness(TimeSpan maxStaleness) => maxStaleness > TimeSpan.Zero
        ? new(ReadLevelKind.BoundedStaleness, maxStaleness)
        : throw new ArgumentOutOfRangeException(nameof(maxStaleness), maxStaleness, "the bound must be greater than zero");

    /// <summary>
    /// Returns a state that is not older than anything that the session has read or written. So a session reads its own writes and never
    /// goes back in time (Terry et al. 1994). The local datacenter's replica serves the read when it has reached that state, after a short
    /// wait if necessary. Otherwise another replica does, or the leader. Recent writes of others may be missing, for an unlimited time.
    /// </summary>
    /// <param name="session">The session. What the read returns is added to it.</param>
    public static ReadLevel Session(ReadSession session) => new(ReadLevelKind.Session, session: session ?? throw new ArgumentNullException(nameof(session)));

    /// <inheritdoc/>
    public override string ToString() => Kind switch
    {
        ReadLevelKind.Linearizable => PrefersOwnReplica ? "linearizable, by a follower" : "linearizable",
        ReadLevelKind.BoundedStaleness => $"at most {MaxStaleness!.Value.TotalMilliseconds:0.###} ms old",
        ReadLevelKind.Session => Minimum is { } minimum ? $"at least revision {minimum.Revision}" : "session",
        _ => "local",
    };
}
