using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Ring;

/// <summary>
/// What the ring's register says about the homes of replicas (<see cref="ReplicaHomes"/>), and what this store remembers of it.
/// </summary>
internal sealed partial class HomeClaims(
    ReplicaRecords records, IDatacenterLinks links, IGrainFactory grains, SiloAuthenticator gate, TimeProvider time,
    ILogger<HomeClaims> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(6);

    /// <summary>Makes this store the home of a member that takes a seat over, if the ring says so.</summary>
    /// <returns>Null if it is the home. Otherwise the reason.</returns>
    /// <exception cref="Exception">The ring does not answer.</exception>
    public async Task<string?> TakeMemberAsync(ReplicaAddress member) => await TakeMemberAsync(member, await GetHomeAsync(member));

    /// <summary>The same, if the home is known.</summary>
    public async Task<string?> TakeMemberAsync(ReplicaAddress member, ReplicaHome? home)
    {
        if (home?.Turn != member.Turn() || home.StoreId != records.StoreId)
        {
            return $"the ring does not name store {records.StoreId} as the home of replica {member}";
        }

        await records.SetMemberAsync(member, home);
        return null;
    }

    /// <summary>
    /// Gives the replica its seat after the group has accepted it as a voter in place of the seat's earlier member. Tells the ring, so that
    /// the earlier member can erase its copy.
    /// </summary>
    /// <param name="replica">The replica.</param>
    /// <param name="seated">Called when callers of the seat shall reach the replica.</param>
    /// <returns>True if the ring knows it. Otherwise, repeat the call.</returns>
    public async Task<bool> TakeSeatAsync(ReplicaAddress replica, Action seated)
    {
        // First, because the replica may lead the ring's own shard. The ring answers only if callers find that.
        if (!await records.IsSeatedAsync(replica))
        {
            await records.SetSeatedAsync(replica);
            seated();
        }

        try
        {
            return await Register.CompleteMoveAsync(replica.ToString(), records.StoreId, gate.Own).WaitAsync(Patience, time);
        }
        catch (Exception exception)
        {
            LogNoWord(logger, replica, exception.Message);
            return false;
        }
    }

    /// <summary>The home of any replica, from the ring. Null if it has none.</summary>
    /// <exception cref="Exception">The ring does not answer.</exception>
    public Task<ReplicaHome?> GetHomeAsync(ReplicaAddress replica) =>
        Register.GetHomeAsync(replica.ToString(), gate.Own).WaitAsync(Patience, time);

    /// <summary>True if the ring still has the keyspace like this.</summary>
    /// <exception cref="Exception">The ring does not answer.</exception>
    public Task<bool> IsCurrentAsync(KeyspaceDescriptor keyspace) => Register.IsCurrentAsync(keyspace, gate.Own).WaitAsync(Patience, time);

    /// <summary>Asks the ring whether another store has replaced this one, and permanently remembers it if so.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="isRemoved">True if its group does not know it any more, so that also a move that was given up has ended.</param>
    /// <returns>
    /// <see cref="MovedAway"/> or <see cref="Refused"/>. Null if no store has replaced this one, or if the ring does not answer.
    /// </returns>
    public Task<NotHere?> FindSuccessorAsync(ReplicaAddress replica, bool isRemoved = false) =>
        FindSuccessorAsync(replica, isRemoved, onlyMoved: false);

    /// <summary>
    /// Asks the ring whether the replica has moved to another store, and permanently remembers it if so. Its group need not be asked
    /// before. A store that was retired by mistake may still have a vote, so only a completed move counts.
    /// </summary>
    public async Task<bool> HasMovedAwayAsync(ReplicaAddress replica) =>
        await FindSuccessorAsync(replica, isRemoved: false, onlyMoved: true) is MovedAway;

    private async Task<NotHere?> FindSuccessorAsync(ReplicaAddress replica, bool isRemoved, bool onlyMoved)
    {
        ReplicaHome? home;
        try
        {
            home = await GetHomeAsync(replica);
        }
        catch (Exception exception)
        {
            LogNoWord(logger, replica, exception.Message);
            return null;
        }

        var hasMoved = home?.Turn > replica.Turn() || (isRemoved && home?.Turn < replica.Turn());
        var isReplaced = !onlyMoved && home is { IsReplacement: true } && home.Turn == replica.Turn() && home.StoreId != records.StoreId;
        if (home is null || (!hasMoved && !isReplaced))
        {
            return null;
        }

        await records.SetReplacedAsync(replica, home);
        return hasMoved ? MovedAway.Of(replica, home) : Refused.ReplacedBy(replica, home, records.StoreId);
    }

    /// <summary>Makes this store the home of the member that takes the seat over.</summary>
    /// <returns>The member.</returns>
    public async Task<ReplicaAddress> TakeOverAsync(ReplicaAddress seat, ReplicaHome home)
    {
        var member = seat.Member(home.Turn);
        await records.SetMemberAsync(member, home);
        return member;
    }

    /// <summary>Asks the ring to make this store the seat's home.</summary>
    /// <param name="seat">The seat.</param>
    /// <param name="found">Its shard.</param>
    /// <param name="mayFound">True if the store may become the first home.</param>
    /// <returns>The home. Null if there is none, or if it is not known now.</returns>
    /// <exception cref="Exception">The ring does not answer.</exception>
    public Task<ReplicaHome?> ClaimAsync(ReplicaAddress seat, ShardDescriptor found, bool mayFound)
    {
        ImmutableArray<string> apartFrom =
            [.. found.Places.Where(place => place.Datacenter == seat.Datacenter && place != seat.Place)
                .Select(place => ReplicaAddress.Of(seat.Shard, place).ToString())];
        return Register.ClaimAsync(seat.ToString(), records.StoreId, mayFound, gate.Own, apartFrom).WaitAsync(Patience, time);
    }

    /// <summary>
    /// Asks the ring whether this store was retired, and permanently remembers it if so. Placement then prefers all other silos.
    /// </summary>
    /// <exception cref="Exception">The ring does not answer.</exception>
    public async Task<bool> FindOutWhetherRetiredAsync()
    {
        var isRetired = await Register.IsRetiredAsync(records.StoreId, gate.Own).WaitAsync(Patience, time);
        if (isRetired)
        {
            await records.SetRetiredAsync();
        }

        return isRetired;
    }

    /// <summary>The ring did not answer, so nothing is known.</summary>
    public void ReportSilence(ReplicaAddress replica, Exception exception) => LogNoWord(logger, replica, exception.Message);

    private IHomeRegisterGrain Register => grains.GetGrain<IHomeRegisterGrain>(links.Local.Value);

    [LoggerMessage(1042, LogLevel.Debug, "Replica {Replica}: cannot read from the ring which store is its home: {Reason}")]
    private static partial void LogNoWord(ILogger logger, ReplicaAddress replica, string reason);
}
