namespace MultiDc.Routing.Shards;

/// <summary>
/// Chooses the next replica to try for one request. It begins with the last known leader, or with the local replica if no leader is known.
/// After a reply it chooses the replica that the reply names as the leader, unless that has just failed. Datacenters whose connections are
/// down come last. They may answer after all, but waiting for them uses up the time limit. Apart from its own state it is pure.
/// </summary>
internal sealed class LeaderSearch
{
    private readonly DatacenterId local;
    private readonly Func<DatacenterId, bool> isUp;
    private IReadOnlyList<ReplicaPlace> replicas;
    private ReplicaPlace? unlisted;

    // The first replica serves most requests, so order the others only when needed.
    private HashSet<ReplicaPlace>? asked;
    private int position;

    public LeaderSearch(IReadOnlyList<ReplicaPlace> replicas, DatacenterId local, ReplicaPlace? cachedLeader, Func<DatacenterId, bool> isUp)
    {
        this.replicas = replicas;
        this.local = local;
        this.isUp = isUp;
        position = Math.Max(0, IndexOf(cachedLeader ?? local));
        if (!isUp(Current.Datacenter))
        {
            var candidate = IndexOf(local);
            position = candidate >= 0 && isUp(local) ? candidate
                : Next(static (search, replica) => search.isUp(replica.Datacenter)) ?? position;
        }
    }

    /// <summary>The replica to try now.</summary>
    public ReplicaPlace Current => replicas[position];

    /// <summary>The datacenters of the replicas whose connections are down.</summary>
    public IEnumerable<DatacenterId> Down => replicas.Select(static replica => replica.Datacenter).Where(datacenter => !isUp(datacenter));

    /// <summary>Another replica that could say who leads, if possible in another datacenter. Null if none is up.</summary>
    public ReplicaPlace? Other =>
        (Next(static (search, replica) => replica.Datacenter == search.local && search.IsUpElsewhere(replica))
            ?? Next(static (search, replica) => search.IsUpElsewhere(replica))
            ?? Next(static (search, replica) => search.isUp(replica.Datacenter))) is { } other ? replicas[other] : null;

    /// <summary>Begins with one of the replicas, which has got the request already.</summary>
    public void BeginAt(ReplicaPlace replica) => position = IndexOf(replica);

    /// <summary>There is a new leader, so replicas that have refused the request may serve it now.</summary>
    public void ForgetRefusals() => asked?.Clear();

    /// <summary>
    /// Moves to the next replica after the current one did not serve. True if <see cref="Current"/> can be tried immediately. False if all
    /// known replicas were tried in this round, so pause first.
    /// </summary>
    public bool MoveNext(ReplicaPlace? hint)
    {
        var asked = this.asked ??= [];
        asked.Add(Current);
        unlisted = hint is { } named && IndexOf(named) < 0 ? named : unlisted;
        if (hint is { } leader && IndexOf(leader) is >= 0 and var hinted && !asked.Contains(leader) && isUp(leader.Datacenter))
        {
            position = hinted;
            return true;
        }

        if ((Next(static (search, replica) => !search.asked!.Contains(replica) && search.isUp(replica.Datacenter))
            ?? Next(static (search, replica) => !search.asked!.Contains(replica))) is { } next)
        {
            position = next;
            return true;
        }

        if (unlisted is { } elsewhere)
        {
            // The shard may have got other replicas since the caller read the ring.
            (replicas, position, unlisted) = ([.. replicas, elsewhere], replicas.Count, null);
            return true;
        }

        asked.Clear();
        position = Next(static (search, replica) => search.isUp(replica.Datacenter)) ?? (position + 1) % replicas.Count;
        return false;
    }

    /// <summary>Adds replicas that the shard has got since the request began, and moves to one of them. False if there are none.</summary>
    public bool TryAdd(IReadOnlyList<ReplicaPlace> places)
    {
        ReplicaPlace[] added = [.. places.Except(replicas).OrderBy(place => isUp(place.Datacenter) ? 0 : 1)];
        if (added.Length > 0)
        {
            (replicas, position) = ([.. replicas, .. added], replicas.Count);
        }

        return added.Length > 0;
    }

    private bool IsUpElsewhere(ReplicaPlace replica) => replica.Datacenter != Current.Datacenter && isUp(replica.Datacenter);

    // The first replica after the current one, without it, for which the condition is true.
    private int? Next(Func<LeaderSearch, ReplicaPlace, bool> holds)
    {
        for (var step = 1; step < replicas.Count; step++)
        {
            var candidate = (position + step) % replicas.Count;
            if (holds(this, replicas[candidate]))
            {
                return candidate;
            }
        }

        return null;
    }

    private int IndexOf(ReplicaPlace replica)
    {
        for (var i = 0; i < replicas.Count; i++)
        {
            if (replicas[i] == replica)
            {
                return i;
            }
        }

        return -1;
    }
}
