using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Begins to move replicas to other silos of this datacenter. The new member does the rest itself: it joins the group, takes the vote and
/// then the seat, and the old member ends.
/// </summary>
internal sealed class ReplicaMover(
    SystemShards shards, IDatacenterLinks links, ISiloTopology topology, ReplicaHomeClient silos, IGrainFactory grains,
    SiloAuthenticator gate, SiloJournal journal, TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Why no replica of this datacenter may begin a move now. Null if they may.</summary>
    public string? FindObstacle(RingSnapshot ring) =>
        links.Witnesses.Contains(links.Local) ? WitnessMoves.FindObstacle(ring.Members) : null;

    /// <summary>Begins a move. It is safe to repeat the call.</summary>
    /// <param name="seat">The replica.</param>
    /// <param name="silo">The name of the silo that shall have it.</param>
    public async Task<OperatorReply> MoveAsync(ReplicaAddress seat, string silo)
    {
        var records = shards.GetRecords(Patience);
        var register = new ReplicaHomes(records);
        try
        {
            var ring = await records.GetRingAsync();
            if (FindPlaces(seat, ring) is not { } places)
            {
                return Refuse(RejectionReason.InvalidArgument, $"there is no replica {seat}");
            }

            var running = topology.SilosOf(links.Local);
            if (running.FirstOrDefault(one => one.Name == silo || one.Name == $"{links.Local}/{silo}") is not { } target)
            {
                return Refuse(
                    RejectionReason.InvalidArgument,
                    $"there is no silo {silo} in {links.Local}. There are {string.Join(", ", running.Select(static one => one.Name))}");
            }

            if ((await silos.GetStoresAsync([target]))[0] is not { } store)
            {
                return Refuse(RejectionReason.Unavailable, $"silo {silo} does not say which store it has. Try again");
            }

            if (await register.GetHomeAsync(seat.ToString()) is not { } home)
            {
                return Refuse(RejectionReason.Unavailable, $"replica {seat} is still being created. Try again");
            }

            if (home.StoreId == store)
            {
                return new(null, false);
            }

            if (FindObstacle(ring) is { } obstacle)
            {
                return Refuse(RejectionReason.PreconditionFailed, obstacle);
            }

            var others = places.Where(place => place.Datacenter == seat.Datacenter && place != seat.Place)
                .Select(place => ReplicaAddress.Of(seat.Shard, place).ToString());
            var next = await grains.GetGrain<IHomeRegisterGrain>(links.Local.Value)
                .BeginMoveAsync(seat.ToString(), home.StoreId, store, [.. others], gate.Own).WaitAsync(3 * Patience, time);
            if (next is null)
            {
                return Refuse(
                    RejectionReason.PreconditionFailed,
                    $"replica {seat} moves to another silo, or silo {silo} has another replica of the shard");
            }

            journal.NoteChange(seat.Datacenter, $"replica {seat} moves to silo {target.Name}");
            return new(await BeginAsync(seat.Member(next.Turn), target), true);
        }
        catch (RingUnavailableException exception)
        {
            return Refuse(RejectionReason.Unavailable, $"no majority of the ring answers: {exception.Message}");
        }
        catch (Exception exception)
        {
            return new(new Unknown($"the ring does not answer: {exception.Message}"), false);
        }
    }

    /// <summary>Lets the silo of a new member start it. Needed again if that silo was restarted before the member had its seat.</summary>
    /// <returns>Null if the member has started. Otherwise the reason.</returns>
    public async Task<WriteResult?> BeginAsync(ReplicaAddress member, SiloPlace silo)
    {
        try
        {
            if (await silos.TakeMemberAsync(silo, member.ToString()) is { } problem)
            {
                return new Unknown($"the move of replica {member.Seat()} has begun, but not on silo {silo.Name}: {problem}");
            }

            await gate.Sign(grains.GetGrain<IReplicaGrain>(member.ToString())).GetStatusAsync().WaitAsync(Patience, time);
            return null;
        }
        catch (Exception exception)
        {
            return new Unknown($"the move of replica {member.Seat()} has begun, but silo {silo.Name} does not answer: {exception.Message}");
        }
    }

    private IEnumerable<ReplicaPlace>? FindPlaces(ReplicaAddress seat, RingSnapshot ring) =>
        seat.Shard == ShardId.Ring ? (shards.RingPlaces.Contains(seat.Place) ? shards.RingPlaces : null)
        : ring.TryGetGroup(seat.Shard.Keyspace, out var keyspace) && seat.Shard.Number < keyspace.ShardCount
            && keyspace.Places.Contains(seat.Place)
            ? keyspace.Places
            : null;

    private static OperatorReply Refuse(RejectionReason reason, string detail) => new(new Rejected(reason, detail), false);
}
