using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Simulation;

/// <summary>
/// One process of a replica whose seat can move. The product's own classes open it, let it join its group, present it, and find out that
/// another has replaced it. This one calls them in the order of <see cref="ReplicaLifecycle"/>, whose waits end on threads of the pool.
/// </summary>
internal sealed partial class SeatedReplica
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);
    private const int LooksPerCheck = 3;
    private const int LooksPerSweep = 50;
    private const int MostAttempts = 50;

    private readonly SeatedGroup group;
    private readonly ReplicaProcess process;
    private readonly SimulatedReplica replica;
    private readonly SimulatedStore store;
    private readonly ReplicaRecords records;
    private readonly SiloLinks links;
    private readonly HomeClaims claims;
    private readonly Introductions introductions;
    private readonly ReplicaFounder founder;
    private readonly RollbackDetector judge;
    private readonly GroupAdmission admission;
    private Opened opened = null!;
    private GroupJoiner joiner = null!;
    private GroupPlaces? places;
    private RejoinHandshake? presenter;
    private RunningReplica? running;

    public SeatedReplica(SeatedGroup group, ReplicaProcess process, SimulatedStore store)
    {
        (this.group, this.process, this.store, replica) = (group, process, store, process.Replica);
        records = new(store);
        links = new(group, process);
        claims = new(records, links, links.Grains, group.Gate, replica.Clock, group.World.Logger);
        introductions = new(
            records, links, group.Gate, new(replica.Clock, NullLogger<FirstStartNotice>.Instance), replica.Clock, group.World.Logger);
        founder = new(
            store, records, claims, introductions, links, links.Grains, new(group.World.Metrics), replica.Clock, group.World.Logger);
        judge = new(store, records, group.World.Metrics, replica.Clock, group.World.Logger);
        admission = new(Address, claims, static _ => false, static () => SeatedGroup.Silos, replica.Clock, group.World.Logger);
    }

    /// <summary>The group's members, as this replica knows their places.</summary>
    public GroupMembers Members { get; private set; } = new(Array.Empty<DatacenterId>());

    private ReplicaAddress Address => replica.Address;

    private KnownConfiguration Known => running?.Pump.Status is { } status ? new(status.Configuration, status.LastEntry)
        : opened?.Known ?? KnownConfiguration.None;

    private GroupConfiguration Configuration => Known.Configuration;

    /// <summary>Opens the store. Null: the process ends.</summary>
    public async Task<SimulatedStorage?> OpenAsync()
    {
        if (replica.Founding is not null && await records.GetDescriptorAsync(Address) is null)
        {
            await records.SetClaimedAsync(Address);
            await records.SetFoundedAsync(Address, group.Descriptor);
        }

        for (var attempts = 1; ; attempts++)
        {
            switch (await founder.TryOpenAsync(Address))
            {
                case Opened { Replacement: null } when replica.Id != GroupMembers.IdOf(Address.Place):
                    group.LateFounders!.Founded(replica);
                    return null;
                case Opened found:
                    group.World.Checks.Seats.Opened(replica, replica.Id);
                    opened = found;
                    return (SimulatedStorage)found.Storage;
                case TakenOver taken:
                    group.World.Events.After(TimeSpan.Zero, () => group.Leave(replica, taken.Member));
                    return null;
                case NotHere reason:
                    await LeaveAsync(reason);
                    return null;
                case var _ when attempts == MostAttempts:
                    // Anybody can invent an address. If the ring knows the replica, somebody starts it again.
                    group.World.Events.After(TimeSpan.Zero, () => group.Leave(replica, null));
                    return null;
                case var notYet:
                    group.World.Conversation.Tell($"{process} waits: {notYet}");
                    await Task.Delay(Look, replica.Clock);
                    break;
            }
        }
    }

    /// <summary>Joins the group, and presents the opening to the others. False: the process ends.</summary>
    public async Task<bool> JoinAsync()
    {
        await RecallAsync();
        places = new(Address, opened, links, group.Policies, () => Known);
        joiner = new(Address, opened, places, claims, records.StoreId, links, group.Gate.Own, replica.Clock, group.World.Logger)
        {
            AskSelf = isWitness => AdmitAsync(Address.Place, records.StoreId, isWitness),
            Seated = TakeSeat,
        };
        joiner.Start();
        if (await WaitAsync(joiner.Member, joiner.Refused) is { } notJoined)
        {
            await LeaveAsync(notJoined);
            return false;
        }

        presenter = new(Address, opened, places, records, links, group.Gate.Own, group.World.Metrics, replica.Clock, group.World.Logger)
        {
            FindSuccessor = () => claims.FindSuccessorAsync(Address),
        };
        presenter.Start();
        if (await WaitAsync(presenter.Accepted, presenter.Refused, joiner.Refused) is { } notAccepted)
        {
            await LeaveAsync(notAccepted);
            return false;
        }

        return true;
    }

    /// <summary>How the replica calls itself.</summary>
    public ReplicaSender Sender => new(Address, records.StoreId, opened.Storage.Epoch, opened.OpeningId)
    {
        Member = Self.ToWire(),
        Members = Members,
    };

    /// <summary>The pump has heard something of another replica.</summary>
    public void Hear(RaftMessage message, Term? termAtMatch)
    {
        if (Members.PlaceOf(message.From) is { } from)
        {
            judge.Hear(new(ReplicaAddress.Of(Address.Shard, from), message.From), Promises.Of(message, termAtMatch));
        }
    }

    /// <summary>Takes part until another replica has the seat.</summary>
    public async Task RunAsync(ReplicaPump pump)
    {
        running = new(
            Self, pump, Members, judge, new(Address, links, group.Gate, replica.Clock), replica.Clock, group.World.Metrics,
            group.World.Logger)
        {
            // The process serves the clients itself, and they make no transactions.
            Transactions = null!,
        };
        var successor = await RunUntilReplacedAsync(running);
        await process.StopPumpAsync();
        running = null;
        await LeaveAsync(successor);
    }

    /// <summary>Takes a frame of Raft messages, unless a stranger sent it.</summary>
    public void Take(ReplicaFrame frame)
    {
        if (running is { } there && !there.TryTake(frame))
        {
            process.Run(() => there.TakeAsync(frame).AsTask());
        }
    }

    /// <summary>Whether the sender is a stranger, or an opening that nobody has presented here.</summary>
    public bool IsStranger(ReplicaFrame frame) => !judge.ListensTo(frame.Sender, frame.StoreId, frame.Epoch, frame.OpeningId);

    private GroupMember Self => new(Address, replica.Id);

    private IEnumerable<GroupMember> Others() => Members.All
        .Where(member => member.Place != Address.Place)
        .Select(member => new GroupMember(ReplicaAddress.Of(Address.Shard, member.Place), member.Id));

    private async Task RecallAsync()
    {
        Members = opened.MembersIn(() => links.Datacenters);
        var voted = opened.Storage.Recovered.HardState;
        foreach (var other in Others())
        {
            await judge.LoadAsync(other);
            if (voted.VotedFor == other.Id)
            {
                judge.Hear(other, new(voted.Term.Value, voted.VotedFor.Value, 0));
            }
        }

        if (opened.HasSeat)
        {
            group.Seat(replica);
        }
    }

    private void TakeSeat()
    {
        presenter?.TakeSeat();
        group.Seat(replica);
    }

    private async Task<NotHere?> WaitAsync(Task accepted, params Task<NotHere>[] refusals)
    {
        for (var looks = 1; !accepted.IsCompleted && !refusals.Any(static refused => refused.IsCompleted); looks++)
        {
            await Task.Delay(Look, replica.Clock);
            if (store.Health == StoreHealth.Failed)
            {
                // Somebody notices, and starts the silo again.
                throw new StoreFailedException($"the store of {replica} failed before it took part");
            }

            // What does not run is swept if it has moved away, as by the product's sweeper.
            if (looks % LooksPerSweep == 0 && await claims.HasMovedAwayAsync(Address))
            {
                return new MovedAway("it was swept");
            }
        }

        return refusals.FirstOrDefault(static refused => refused.IsCompleted) is { } refusal ? await refusal : null;
    }

    private async Task<NotHere> RunUntilReplacedAsync(RunningReplica there)
    {
        var removal = new RemovalCheck(Address, claims, static () => ValueTask.FromResult(false), presenter!.PresentToAll);
        var changed = Members.WhenChangedAsync();
        var alone = there.WhenAloneAsync();
        PresentToLaterMembers();
        for (var looks = 1; ; looks++)
        {
            await Task.Delay(Look, replica.Clock);
            if (presenter.Refused.IsCompleted || joiner.Refused.IsCompleted)
            {
                return await (presenter.Refused.IsCompleted ? presenter.Refused : joiner.Refused);
            }

            if (changed.IsCompleted)
            {
                changed = Members.WhenChangedAsync();
                PresentToLaterMembers();
            }

            if (looks % LooksPerCheck != 0)
            {
                continue;
            }

            there.CheckMembership();
            if (!alone.IsCompleted)
            {
                continue;
            }

            alone = there.WhenAloneAsync();
            if (await removal.RunAsync(there.HasLeft, HasOnlySeat()) is { } successor)
            {
                return successor;
            }
        }
    }

    private bool HasOnlySeat() =>
        Others().Where(other => Configuration.IsVoter(other.Id)).All(other => other.Replica.Place.Seat() == Address.Place.Seat());

    private void PresentToLaterMembers()
    {
        foreach (var other in Others().Where(other => Configuration.Contains(other.Id) && !other.Replica.IsSeat()))
        {
            presenter!.PresentTo(other.Replica.Place);
        }
    }

    private async Task LeaveAsync(NotHere reason)
    {
        group.World.Conversation.Tell($"{process} must not take part: {reason}");
        if (reason is MovedAway && await records.GetReplacedByAsync(Address) is not null)
        {
            group.World.Checks.Erased.Erasing(replica, group.Descriptor.Members.Configuration);
            await new ErasedReplicas(store, records).EraseAsync(Address);
            group.World.RareEvents.Hit(RareEvent.MovedAway);
        }
        else if (await records.GetDescriptorAsync(Address) is not null)
        {
            // Its store may have failed, or a later opening of it exists. Otherwise the next attempt ends here too.
            return;
        }

        group.World.Events.After(TimeSpan.Zero, () => group.Leave(replica, null));
    }
}
