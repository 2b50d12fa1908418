using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>
/// The register of homes in the ring's shard. A store stays the home of a replica until it is <em>retired</em>. Then the next store that
/// asks replaces it; a compare-and-set ensures that only one does. A store is retired when a new store registers under the name of its
/// silo, and no silo of the datacenter has the old one, because its folder was wiped or its disk exchanged. This is a guess, and may be
/// wrong. But that is safe: a replacement has a Raft id of its own. So a store that is retired by mistake loses its place, but no
/// acknowledged write is lost. An operator can also forget a silo that never comes back. Its store is then retired without a successor.
/// A replica can also move to another store on purpose. Then its home names both stores until the new member has the vote. If the shards of
/// a keyspace get other replicas, a new seat has no first home. Its group exists, so the store that asks joins it. If a keyspace gives a
/// replica up, the record of its home stays, without a store. If the keyspace gets the replica back, that is another member.
/// <code>
/// home/SEAT               the replica's home                      created once, replaced when it is retired or the replica moves
/// silo/DATACENTER/NAME    the last store of the silo              written by a new store
/// owner/STORE             the last silo of the store
/// retired/STORE           the store that replaces it, or zeros    written once
/// </code>
/// Each step can be repeated after a crash, also by another silo. Two replicas of a shard in one datacenter never have the same home: the
/// write that names a home has the condition that the store is not the home of the others.
/// </summary>
internal sealed class ReplicaHomes(IRingRecords ring)
{
    /// <summary>Stands for the successor of a retired store whose silo was forgotten. No store has this id.</summary>
    public static readonly Guid NoSuccessor = Guid.Empty;

    private const string HomePrefix = "home/";
    private const string RingKey = "ring";

    /// <summary>
    /// The home of a member, or of the member that has its seat now. Compare the turns: if <see cref="ReplicaHome.Turn"/> is not that of
    /// <paramref name="replica"/>, then <paramref name="replica"/> has no home. Null if the seat has none.
    /// </summary>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<ReplicaHome?> GetHomeAsync(string replica)
    {
        var home = await ring.GetAsync(HomeKey(replica)) is { } bytes ? ReplicaHome.Deserialize(bytes) : null;
        return home?.Next is { } next && ReplicaAddress.TryParse(replica, out var member) && member.Turn() == next.Turn ? next : home;
    }

    /// <summary>
    /// Makes the store the replica's home, unless it has another home that was not retired. If the replica has moved before, it moves to
    /// the store: the old member keeps its seat until its group has replaced it.
    /// </summary>
    /// <param name="replica">The seat.</param>
    /// <param name="storeId">The store.</param>
    /// <param name="mayFound">True if the store may become the first home.</param>
    /// <param name="apartFrom">
    /// The other replicas of the shard in the datacenter. If the store is the home of one of them, it is not named, and the result is null.
    /// </param>
    /// <returns>The home. Null if there is none, or if it is not known now.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<ReplicaHome?> ClaimAsync(string replica, Guid storeId, bool mayFound, IReadOnlyCollection<string> apartFrom)
    {
        var before = await ring.GetAsync(HomeKey(replica));
        var home = before is { } bytes ? ReplicaHome.Deserialize(bytes) : null;
        if (home is not null && (home.StoreId == storeId || !await IsRetiredAsync(home.StoreId) || await IsRetiredAsync(storeId)))
        {
            return home;
        }

        if (await IsRetiredAsync(storeId))
        {
            // Its silo was removed, and is about to be stopped for good.
            return null;
        }

        KeyValuePair<string, ReadOnlyMemory<byte>?>? ringRead = null;
        if (home is null ? !mayFound : home.StoreId == ReplicaHome.NoStore)
        {
            // The silo that asks may know an earlier ring.
            if (await ReadKeyspaceAsync(replica) is not ({ IsChangingReplicas: true } keyspace, var read, var seat)
                || !keyspace.Changed.Places.Contains(seat.Place))
            {
                return null;
            }

            ringRead = read;
        }

        if (home?.MovesTo is { } coming && (coming == storeId || !await IsRetiredAsync(coming)))
        {
            // The new member takes the seat over, as if the old one still lived.
            return coming == storeId ? home.Next : home;
        }

        if (await ReadOthersAsync(apartFrom, storeId) is not { } others)
        {
            return null;
        }

        others.Add(new(RetiredKey(storeId), null));
        if (ringRead is { } unchangedRing)
        {
            others.Add(unchangedRing);
        }

        // If several stores have read the same state, only one of these writes succeeds. If this one fails, the next attempt reads what has
        // happened.
        var next = home is null ? new ReplicaHome(storeId, mayFound ? 0 : 1)
            : home is { Turn: 0, MovesTo: null } ? new(storeId, home.Generation + 1)
            : (home.MovesTo is null ? home : home.NotMoved()) with { MovesTo = storeId };
        return await ring.TryReplaceAsync(HomeKey(replica), before, next.Serialize(), others) ? next.Next ?? next : null;
    }

    /// <summary>Begins to move a replica to another store of its datacenter.</summary>
    /// <param name="seat">The replica.</param>
    /// <param name="from">The store that is its home now.</param>
    /// <param name="to">The other store.</param>
    /// <param name="apartFrom">The other replicas of the shard in the datacenter. None of them may be, or move, on the other store.</param>
    /// <returns>The home of the new member. Null if the register has changed, so read it again.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<ReplicaHome?> BeginMoveAsync(ReplicaAddress seat, Guid from, Guid to, IReadOnlyCollection<string> apartFrom)
    {
        var key = HomeKey(seat.ToString());
        var before = await ring.GetAsync(key);
        if (before is not { } bytes || ReplicaHome.Deserialize(bytes) is not { } home || home.StoreId != from || from == to
            || home.Generation >= Seats.MaxTurn)
        {
            return null;
        }

        if (home.MovesTo is not null)
        {
            return home.MovesTo == to ? home.Next : null;
        }

        if (await IsRetiredAsync(to) || await ReadOthersAsync(apartFrom, to) is not { } unchanged)
        {
            return null;
        }

        unchanged.Add(new(RetiredKey(to), null));
        var moving = home with { MovesTo = to };
        return await ring.TryReplaceAsync(key, before, moving.Serialize(), unchanged) ? moving.Next : null;
    }

    /// <summary>
    /// Gives the seat to a member. The caller knows that the group has it as a voter, and no earlier member of the seat any more. That
    /// counts more than the register, which may have given up the move meanwhile.
    /// </summary>
    /// <returns>True if this or a later member has the seat. False if that is not known, so repeat the call.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<bool> CompleteMoveAsync(ReplicaAddress member, Guid storeId)
    {
        var (key, turn) = (HomeKey(member.ToString()), member.Turn());
        if (await ring.GetAsync(key) is not { } before)
        {
            return false;
        }

        var home = ReplicaHome.Deserialize(before);
        var moved = new ReplicaHome(storeId, Math.Max(home.Generation, turn))
        {
            Turn = turn,
            MovesTo = home.Next?.Turn == turn ? null : home.MovesTo,
        };
        return home.Turn >= turn || await ring.TryReplaceAsync(key, before, moved.Serialize());
    }

    /// <summary>Gives a move up. The replica stays where it is, unless its group has already replaced it.</summary>
    /// <returns>True if the register no longer says that the replica moves to that member.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<bool> WithdrawMoveAsync(ReplicaAddress member)
    {
        var key = HomeKey(member.ToString());
        return await ring.GetAsync(key) is not { } before || ReplicaHome.Deserialize(before) is not { Next: { } next } home
            || next.Turn != member.Turn()
            || await ring.TryReplaceAsync(key, before, home.NotMoved().Serialize());
    }

    /// <summary>
    /// Takes a seat away that its keyspace shall not have any more. The caller knows that the group has no member there, so the copies can
    /// be erased.
    /// </summary>
    /// <param name="seat">The seat.</param>
    /// <param name="ringRead">The ring that says so. If it has changed since it was read, nothing is written.</param>
    /// <returns>True if the seat is taken away. False if that is not known, so look again.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<bool> VacateAsync(ReplicaAddress seat, ReadOnlyMemory<byte> ringRead)
    {
        var key = HomeKey(seat.ToString());
        var before = await ring.GetAsync(key);
        var home = before is { } bytes ? ReplicaHome.Deserialize(bytes) : null;
        return (home is { MovesTo: null } && home.StoreId == ReplicaHome.NoStore)
            || await ring.TryReplaceAsync(key, before, ReplicaHome.Vacant(home).Serialize(), [new(RingKey, ringRead)]);
    }

    /// <summary>
    /// Lets stores join groups again that have removed them, or were founded without them. The register still names them, but a founder
    /// cannot come back as what it was.
    /// </summary>
    /// <param name="seats">Seats where the groups have no member. Their leaders have confirmed that.</param>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task LetJoinAgainAsync(IEnumerable<string> seats)
    {
        foreach (var seat in seats)
        {
            if (await ring.GetAsync(HomeKey(seat)) is { } before && ReplicaHome.Deserialize(before) is { IsReplacement: false, MovesTo: null } founder)
            {
                await ring.TryReplaceAsync(HomeKey(seat), before, ReplicaHome.Vacant(founder).Serialize());
            }
        }
    }

    private async Task<(KeyspaceDescriptor? Keyspace, KeyValuePair<string, ReadOnlyMemory<byte>?> Read, ReplicaAddress Seat)> ReadKeyspaceAsync(
        string replica)
    {
        var bytes = await ring.GetAsync(RingKey);
        var keyspace = ReplicaAddress.TryParse(replica, out var address) && bytes is { } stored
            && RingSnapshotJson.Deserialize(stored.Span).TryGetGroup(address.Shard.Keyspace, out var found) ? found : null;
        return (keyspace, new(RingKey, bytes), address);
    }

    // The homes of the others, which must not change while another home is written. Null if the store is the home of one of them.
    private async Task<List<KeyValuePair<string, ReadOnlyMemory<byte>?>>?> ReadOthersAsync(
        IReadOnlyCollection<string> apartFrom, Guid storeId)
    {
        var others = new List<KeyValuePair<string, ReadOnlyMemory<byte>?>>();
        foreach (var other in apartFrom)
        {
            var record = await ring.GetAsync(HomeKey(other));
            if (record is { } named && ReplicaHome.Deserialize(named) is var home && (home.StoreId == storeId || home.MovesTo == storeId))
            {
                return null;
            }

            others.Add(new(HomeKey(other), record));
        }

        return others;
    }

    /// <summary>Registers the store of a silo.</summary>
    /// <param name="silo">Its name, with its datacenter.</param>
    /// <param name="storeId">The store.</param>
    /// <param name="isNew">True if the store was never registered. Only such a store can replace a lost one.</param>
    /// <param name="mayBeThere">Returns whether any silo of the datacenter may have a store.</param>
    /// <returns>True if nothing is left to do.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<bool> RegisterAsync(string silo, Guid storeId, bool isNew, Func<Guid, Task<bool>> mayBeThere)
    {
        if (await IsRetiredAsync(storeId))
        {
            return true;
        }

        var owner = System.Text.Encoding.UTF8.GetBytes(silo);
        if (!await PutAsync($"owner/{storeId}", owner))
        {
            return false;
        }

        var key = $"silo/{silo}";
        var last = await ring.GetAsync(key) is { } bytes ? new Guid(bytes.Span) : storeId;

        // The last store may itself have been replaced before the silo's record named its successor. A store that has moved to another silo
        // is not lost.
        while (isNew && last != storeId && await ring.GetAsync($"owner/{last}") is { } lastOwner && lastOwner.Span.SequenceEqual(owner))
        {
            if (await ring.GetAsync(RetiredKey(last)) is { } successor)
            {
                last = new(successor.Span);
            }
            else if (await mayBeThere(last) || !await ring.TryReplaceAsync(RetiredKey(last), null, storeId.ToByteArray()))
            {
                return false;
            }
            else
            {
                break;
            }
        }

        return await PutAsync(key, storeId.ToByteArray());
    }

    /// <summary>Retires the store of a silo that never comes back.</summary>
    /// <returns>True if the store is retired. False if that is not known, so repeat the call.</returns>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<bool> ForgetAsync(Guid storeId) =>
        await ring.TryReplaceAsync(RetiredKey(storeId), null, NoSuccessor.ToByteArray()) || await IsRetiredAsync(storeId);

    /// <summary>True if the store was retired.</summary>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<bool> IsRetiredAsync(Guid storeId) => storeId == ReplicaHome.NoStore || await ring.GetAsync(RetiredKey(storeId)) is not null;

    /// <summary>Everything that is known about the stores of a datacenter.</summary>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="snapshot">
    /// The ring. Homes of dropped keyspaces stay in the register, but count only as long as the keyspace can be restored.
    /// </param>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    /// <exception cref="FormatException">A home has a later format.</exception>
    public async Task<RegisteredStores> ListAsync(DatacenterId datacenter, RingSnapshot snapshot)
    {
        var seats = new Dictionary<ReplicaAddress, ReplicaHome>();
        foreach (var (name, home) in await ListAsync(HomePrefix))
        {
            if (ReplicaAddress.TryParse(name, out var seat) && seat.Datacenter == datacenter && !snapshot.HasErased(seat.Shard.Keyspace)
                && ReplicaHome.Deserialize(home) is var known && (known.StoreId != ReplicaHome.NoStore || known.MovesTo is not null))
            {
                seats.Add(seat, known);
            }
        }

        return new(
            (await ListAsync($"silo/{datacenter}/")).ToDictionary(static silo => silo.Key, static silo => new Guid(silo.Value.Span)),
            (await ListAsync("owner/")).ToDictionary(
                static store => Guid.Parse(store.Key), static store => System.Text.Encoding.UTF8.GetString(store.Value.Span)),
            (await ListAsync("retired/")).ToDictionary(static store => Guid.Parse(store.Key), static store => new Guid(store.Value.Span)),
            seats.SelectMany(static seat => NamesOf(seat.Key, seat.Value)).ToDictionary())
        {
            Seats = seats,
        };
    }

    // Of a replica that moves, both members.
    private static IEnumerable<KeyValuePair<string, Guid>> NamesOf(ReplicaAddress seat, ReplicaHome home)
    {
        yield return new(seat.ToString(), home.StoreId);
        if (home.Next is { } next)
        {
            yield return new(seat.Member(next.Turn).ToString(), next.StoreId);
        }
    }

    // Without the prefix.
    private async Task<IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>>> ListAsync(string prefix) =>
        (await ring.ListAsync(prefix)).Select(record => KeyValuePair.Create(record.Key[prefix.Length..], record.Value));

    private async Task<bool> PutAsync(string key, ReadOnlyMemory<byte> value)
    {
        var before = await ring.GetAsync(key);
        return (before is { } bytes && bytes.Span.SequenceEqual(value.Span)) || await ring.TryReplaceAsync(key, before, value);
    }

    private static string HomeKey(string replica) =>
        $"{HomePrefix}{(ReplicaAddress.TryParse(replica, out var member) && !member.IsSeat() ? member.Seat().ToString() : replica)}";

    private static string RetiredKey(Guid storeId) => $"retired/{storeId}";
}
