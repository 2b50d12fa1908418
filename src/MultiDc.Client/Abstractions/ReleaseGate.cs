using MultiDc.Ring;

// These two packages see no internals of others, so they compile this file themselves.

namespace MultiDc;

/// <summary>The table of features that silos of earlier releases lack.</summary>
/// <param name="FirstProtocol">The first <see cref="RingMember.Protocol"/> that has the feature.</param>
internal readonly record struct ReleaseGate(int FirstProtocol)
{
    /// <summary>
    /// Moved replicas, changed replicas and added datacenters. Unknown is as good as yes: the ring lists an earlier silo at once.
    /// </summary>
    public static ReleaseGate Growth => new(1);

    /// <summary>Earlier silos would erase dropped keyspaces that can be restored.</summary>
    public static ReleaseGate KeptDrops => new(2);

    /// <summary>Earlier silos begin every log at zero, and cannot reset a keyspace.</summary>
    public static ReleaseGate FirstIndex => new(3);

    /// <summary>Earlier silos would create Raft shards instead.</summary>
    public static ReleaseGate Registers => new(3);

    /// <summary>Earlier silos cannot apply the steps of a transaction.</summary>
    public static ReleaseGate Transactions => new(3);

    /// <summary>The shards of earlier silos have no clock, so they cannot keep a time to live.</summary>
    public static ReleaseGate ShardClocks => new(3);

    /// <summary>Earlier silos cannot read owners of leases, or tickets that name their origin.</summary>
    public static ReleaseGate Owners => new(3);

    /// <summary>The gateway of an earlier silo cannot even pass a bundle on.</summary>
    public static ReleaseGate Bundles => new(3);

    /// <summary>Earlier silos do not know the calls that ask for history.</summary>
    public static ReleaseGate History => new(3);

    /// <summary>Earlier silos may log an error for a connection that is closed before its first message.</summary>
    public static ReleaseGate QuietPorts => new(3);

    /// <summary>Earlier silos neither count where requests come from, nor keep a keyspace's policy for leaders.</summary>
    public static ReleaseGate LeaderPolicies => new(4);

    /// <summary>Earlier silos take no bundle from another silo.</summary>
    public static ReleaseGate ForwardedBundles => new(4);

    /// <summary>Earlier silos cannot apply a condition on a count of keys, nor the deletion of a prefix.</summary>
    public static ReleaseGate PrefixesInBatches => new(4);

    /// <summary>The watches of earlier silos do not tell which revisions belong to one transaction.</summary>
    public static ReleaseGate TransactionsInWatches => new(4);

    /// <summary>Earlier silos can neither apply the steps of a split, nor read a ring that has one.</summary>
    public static ReleaseGate Splits => new(4);

    /// <summary>Earlier silos cannot tell a command the system's backup identity.</summary>
    public static ReleaseGate BackupIdentity => new(5);

    /// <summary>Earlier silos can decode neither a follower's request for a read index, nor a commit offer.</summary>
    public static ReleaseGate FollowerAnswers => new(5);

    /// <summary>Earlier silos do not report their delays.</summary>
    public static ReleaseGate Health => new(6);

    /// <summary>Earlier silos accept neither a paced connection, nor a frame in pieces.</summary>
    public static ReleaseGate BulkLanes => new(6);

    /// <summary>Earlier silos do not know the call that fetches a replica's watch history.</summary>
    public static ReleaseGate HistoryFetches => new(6);

    /// <summary>Earlier silos take forwarded Raft frames only one by one.</summary>
    public static ReleaseGate ForwardedParcels => new(6);

    /// <summary>Earlier silos bootstrap a replica only after a majority of the other replicas has confirmed its store.</summary>
    public static ReleaseGate LateFounders => new(6);

    /// <summary>Earlier silos choose default datacenters only for registers.</summary>
    public static ReleaseGate DefaultDatacenters => new(6);

    /// <summary>Earlier silos take a link probe for a damaged Orleans connection, and log it.</summary>
    public static ReleaseGate LinkProbes => new(6);

    /// <summary>Earlier silos drop the purpose of a keyspace when they change the ring.</summary>
    public static ReleaseGate Purposes => new(6);

    /// <summary>Earlier silos cannot apply a batch that grants a lease.</summary>
    public static ReleaseGate LeasesInBatches => new(6);

    /// <summary>Earlier silos can apply neither the steps of an index tracker, nor a batch that maintains an index.</summary>
    public static ReleaseGate Trackers => new(6);

    /// <summary>Whether one silo has the feature. Null if its protocol is not known.</summary>
    public bool? Admits(int? protocol) => protocol is { } known ? known >= FirstProtocol : null;

    /// <summary>Whether all silos that a ring lists have the feature. Unknown if there is no ring, or if it lists none.</summary>
    public GateAnswer Ask(RingSnapshot? ring)
    {
        if (ring is null || ring.Members.IsEmpty)
        {
            return GateAnswer.Unknown;
        }

        foreach (var silo in ring.Members)
        {
            if (silo.Protocol < FirstProtocol)
            {
                return GateAnswer.No(silo);
            }
        }

        return GateAnswer.Yes;
    }
}

/// <summary>Yes, no with the silo, or unknown. Whoever goes on without a yes needs another check behind it.</summary>
internal readonly record struct GateAnswer
{
    public static GateAnswer Yes => new() { IsYes = true };

    public static GateAnswer Unknown => default;

    public bool IsYes { get; private init; }

    /// <summary>The first silo that lacks the feature. Null unless the answer is no.</summary>
    public RingMember? Earlier { get; private init; }

    public bool IsUnknown => !IsYes && Earlier is null;

    public static GateAnswer No(RingMember earlier) => new() { Earlier = earlier };
}
