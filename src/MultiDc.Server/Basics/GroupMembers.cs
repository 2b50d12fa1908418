using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;

namespace MultiDc.Server.Basics;

/// <summary>
/// The replicas of a group, by place and by Raft id. The id of a founding member is a hash of its place, so it does not depend on the order
/// of anybody's options. The id of a replacement is also a hash of its store. An id shows which of a datacenter's replicas the member is:
/// ids of first replicas are odd, and those of the others have twice the ordinal as their last byte. Members that took over a seat
/// (<see cref="Seats"/>) have 15 in the upper half of that byte, twice the seat's ordinal in the lower half, and their turn in the next 12
/// bits. Replacements are learned from any thread, and are not forgotten, because a former member may still get an answer.
/// </summary>
internal sealed class GroupMembers
{
    private readonly FrozenDictionary<ReplicaId, DatacenterId> datacenters;
    private readonly ImmutableArray<ReplicaId> witnesses = [];
    private readonly ConcurrentDictionary<ReplicaId, DatacenterId> replacements = new();
    private GroupConfiguration? followed;
    private TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The datacenters of the system. The group may get members in any of them.</summary>
    public Func<IReadOnlyList<DatacenterId>> Configured { private get; set; } = static () => [];

    /// <summary>The founding replicas of a group at these places. Those in the <paramref name="witnesses"/> hold no state.</summary>
    public GroupMembers(IEnumerable<ReplicaPlace> members, IEnumerable<DatacenterId> witnesses)
        : this(members.Select(static place => (IdOf(place), place.Datacenter)))
    {
        this.witnesses = [.. witnesses.Select(IdOf)];
    }

    /// <summary>One replica in each datacenter; those in the <paramref name="witnesses"/> hold no state.</summary>
    public GroupMembers(IEnumerable<DatacenterId> members, IEnumerable<DatacenterId> witnesses)
        : this(members.Select(static datacenter => new ReplicaPlace(datacenter)), witnesses)
    {
    }

    /// <summary>One full replica in each datacenter.</summary>
    public GroupMembers(IEnumerable<DatacenterId> members)
        : this(members, [])
    {
    }

    /// <summary>Replicas wherever they are.</summary>
    public GroupMembers(IEnumerable<(ReplicaId Id, DatacenterId Datacenter)> replicas)
    {
        var byId = new Dictionary<ReplicaId, DatacenterId>();
        foreach (var (id, datacenter) in replicas)
        {
            Invariant.Require(byId.TryAdd(id, datacenter), "replica ids of a group are distinct");
        }

        datacenters = byId.ToFrozenDictionary();
    }

    /// <summary>The founder of the datacenter's first replica.</summary>
    public static ReplicaId IdOf(DatacenterId datacenter) => IdOf(new ReplicaPlace(datacenter));

    /// <summary>The founder at a place.</summary>
    public static ReplicaId IdOf(ReplicaPlace place) => IdOf(place, HashOf(place.ToString()));

    /// <summary>The id of a replacement of the datacenter's first replica.</summary>
    public static ReplicaId IdOf(DatacenterId datacenter, Guid storeId) => IdOf(new ReplicaPlace(datacenter), storeId);

    /// <summary>The id of a replacement. No replica on another store ever has it.</summary>
    public static ReplicaId IdOf(ReplicaPlace place, Guid storeId)
    {
        var hash = new XxHash64();
        hash.Append(Encoding.UTF8.GetBytes(place.ToString()));
        hash.Append(storeId.ToByteArray());
        return IdOf(place, hash.GetCurrentHashAsUInt64());
    }

    /// <summary>The ordinal of a member among its datacenter's replicas.</summary>
    public static int OrdinalOf(ReplicaId id) =>
        (id.Value & 1) == 1 ? 1
        : (id.Value & TookOver) != TookOver ? (int)(id.Value & OrdinalMask) >> 1
        : Seats.NumberOf((int)(id.Value & ~TookOver & OrdinalMask) >> 1, (int)(id.Value >> TurnShift) & Seats.MaxTurn);

    /// <summary>The datacenter as the core knows it.</summary>
    public static DatacenterTag TagOf(DatacenterId datacenter) => new(HashOf(datacenter.Value) | 1);

    /// <summary>The group's initial configuration: all of them as voters.</summary>
    public GroupConfiguration Configuration => new(datacenters.Keys)
    {
        Witnesses = witnesses,
        Datacenters = datacenters.ToImmutableSortedDictionary(static at => at.Key, static at => TagOf(at.Value)),
    };

    public IEnumerable<DatacenterId> Datacenters => datacenters.Values;

    /// <summary>All known members, current and former.</summary>
    public IEnumerable<(ReplicaId Id, ReplicaPlace Place)> All => datacenters.Concat(replacements).Select(static at => (at.Key, new ReplicaPlace(at.Value, OrdinalOf(at.Key))));

    private const ulong OrdinalMask = 0xff;
    private const ulong TookOver = 0xf0;
    private const int TurnShift = 8;

    private static ReplicaId IdOf(ReplicaPlace place, ulong hash)
    {
        var seat = place.Seat();
        return new(place.IsFirst ? hash | 1
            : seat == place ? (hash & ~OrdinalMask) | ((ulong)place.Ordinal << 1)
            : (hash & ~(((ulong)Seats.MaxTurn << TurnShift) | OrdinalMask)) | ((ulong)Seats.TurnOf(place) << TurnShift) | TookOver | ((ulong)seat.Ordinal << 1));
    }

    private static ulong HashOf(string text)
    {
        // This runs for the sender of each message. So allocate nothing for a name of the usual length.
        Span<byte> room = stackalloc byte[128];
        return XxHash64.HashToUInt64(Encoding.UTF8.TryGetBytes(text, room, out var written) ? room[..written] : Encoding.UTF8.GetBytes(text));
    }

    public DatacenterId? DatacenterOf(ReplicaId id) =>
        datacenters.TryGetValue(id, out var datacenter) || replacements.TryGetValue(id, out datacenter) ? datacenter : null;

    /// <summary>The datacenter of a current or former member. Null if it is not known.</summary>
    public ReplicaPlace? PlaceOf(ReplicaId id) => DatacenterOf(id) is { } datacenter ? new(datacenter, OrdinalOf(id)) : null;

    /// <summary>Learns that the member with this id is in the datacenter.</summary>
    public void Learn(ReplicaId id, DatacenterId datacenter)
    {
        if (!datacenters.ContainsKey(id))
        {
            replacements.TryAdd(id, datacenter);
        }
    }

    /// <summary>Completes when the group has other members than before the call.</summary>
    public Task WhenChangedAsync() => Volatile.Read(ref changed).Task;

    /// <summary>Learns the places of a configuration's members. Called on the pump's turns.</summary>
    public void Follow(GroupConfiguration configuration)
    {
        if (ReferenceEquals(configuration, followed))
        {
            return;
        }

        followed = configuration;
        foreach (var (id, tag) in configuration.Datacenters)
        {
            if (DatacenterOf(id) is null && FindDatacenter(tag) is { Value: not null } datacenter)
            {
                Learn(id, datacenter);
            }
        }

        Interlocked.Exchange(ref changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).TrySetResult();
    }

    private DatacenterId FindDatacenter(DatacenterTag tag) =>
        datacenters.Values.Concat(Configured()).FirstOrDefault(datacenter => TagOf(datacenter) == tag);
}
