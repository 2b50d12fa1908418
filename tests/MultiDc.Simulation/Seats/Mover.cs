using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Simulation;

/// <summary>
/// Moves replicas to other silos of their datacenter while the run goes on, and gives some of these moves up. Does what the silos of a
/// datacenter do besides: registers new stores, starts members that are to move here, and finds a silo for a replica whose store is lost.
/// </summary>
internal sealed class Mover(SeatedGroup group, MovesPlan plan, RunRandom random)
{
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly SimulatedWorld world = group.World;
    private readonly HashSet<Guid> registered = [.. group.World.Replicas.Select(static silo => silo.Disk.Identity.StoreId)];

    public void Begin()
    {
        group.LateFounders?.Begin();
        _ = RepeatAsync(() => random.Around(plan.Pause), MoveAsync);
        foreach (var datacenter in group.Descriptor.Datacenters)
        {
            _ = RepeatAsync(() => Look, () => LookAfterAsync(datacenter));
        }
    }

    private async Task RepeatAsync(Func<TimeSpan> pause, Func<Task> act)
    {
        while (true)
        {
            await DelayAsync(pause());
            try
            {
                await act();
            }
            catch (RingUnavailableException)
            {
                // The next attempt reads what has happened.
            }
            catch (Exception exception) when (exception is not SafetyViolationException)
            {
                world.Violations.Report("Moves", $"the simulator's mover broke: {exception}");
            }
        }
    }

    // Whatever is asked here is asked again, and two datacenters know nothing of each other's moves.
    private async Task MoveAsync()
    {
        if (world.Network.IsCalm)
        {
            return;
        }

        var seat = ReplicaAddress.Of(SeatedGroup.Shard, random.Pick(group.Descriptor.Places));
        if (FindSilo(seat.Datacenter) is not { } silo || RegisterFrom(silo) is not { } register
            || await register.GetHomeAsync(seat.ToString()) is not { } home)
        {
            return;
        }

        var store = silo.Disk.Identity.StoreId;
        if (await register.BeginMoveAsync(seat, home.StoreId, store, OthersThan(seat)) is { } next)
        {
            world.RareEvents.Hit(RareEvent.MoveBegun);
            world.Conversation.Tell($"MOVE of {seat} to {silo} begins as turn {next.Turn}");
        }
    }

    private async Task LookAfterAsync(DatacenterId datacenter)
    {
        if (FindSilo(datacenter, mayBeOccupied: true) is not { } asking || RegisterFrom(asking) is not { } register)
        {
            return;
        }

        foreach (var silo in SilosOf(datacenter).Where(IsUp).Where(silo => !registered.Contains(silo.Disk.Identity.StoreId)))
        {
            var store = silo.Disk.Identity.StoreId;
            if (await register.RegisterAsync(group.NameOf(silo), store, true, lost => Task.FromResult(FindSiloOf(lost) is not null)))
            {
                registered.Add(store);
                world.Conversation.Tell($"STORE {store} of {group.NameOf(silo)} is registered");
            }
        }

        foreach (var seat in group.Descriptor.Places.Where(place => place.Datacenter == datacenter)
            .Select(static place => ReplicaAddress.Of(SeatedGroup.Shard, place)))
        {
            var home = await register.GetHomeAsync(seat.ToString());
            if (group.LateFounders is not null)
            {
                Wake(seat, home);
            }

            if (home is not null)
            {
                await LookAfterAsync(register, seat, home);
            }
        }
    }

    // Silos start the replicas that the ring lists. If they disagree about the place, two of them try at once.
    private void Wake(ReplicaAddress seat, ReplicaHome? home)
    {
        if (home is { Turn: 0 } && FindSiloOf(home.StoreId) is { } claimed && IsFree(claimed))
        {
            group.Occupy(claimed, seat);
        }

        if (home is not null || FindSilo(seat.Datacenter) is not { } first)
        {
            return;
        }

        group.Occupy(first, seat);
        if (random.OneIn(3) && FindSilo(seat.Datacenter) is { } second)
        {
            world.RareEvents.Hit(RareEvent.FoundersCompeted);
            group.Occupy(second, seat);
        }
    }

    private async Task LookAfterAsync(ReplicaHomes register, ReplicaAddress seat, ReplicaHome home)
    {
        if (home.Next is { } next)
        {
            var member = seat.Member(next.Turn);
            var silo = FindSiloOf(next.StoreId);
            if (silo is not null && IsFree(silo))
            {
                group.Occupy(silo, member);
            }

            if (silo is null || (plan.GivenUpOneIn > 0 && !world.Network.IsCalm && random.OneIn(20 * plan.GivenUpOneIn)))
            {
                await GiveUpAsync(register, member, next.StoreId);
            }
        }

        var isTried = SilosOf(seat.Datacenter).Any(silo =>
            silo.IsWanted && silo.Address.Seat() == seat && silo.Disk.Identity.StoreId != home.StoreId);
        if (FindSiloOf(home.StoreId) is null && (!isTried || random.OneIn(10)) && FindSilo(seat.Datacenter) is { } other)
        {
            // Whoever calls the seat starts it somewhere. That store asks the ring whether it may replace the lost one.
            group.Occupy(other, seat);
        }
    }

    // The group decides, as in the product's balancer.
    private async Task GiveUpAsync(ReplicaHomes register, ReplicaAddress member, Guid store)
    {
        if (world.Leader is not { Seated: { } leader } process)
        {
            return;
        }

        var answer = new TaskCompletionSource<JoinReply?>();
        process.Run(async () =>
        {
            var reply = await leader.GiveUpAsync(member.Place, store);
            world.Events.After(random.BetweenMilliseconds(1, 50), () => answer.TrySetResult(reply));
        });
        world.Events.After(Patience, () => answer.TrySetResult(null));
        var outcome = (await answer.Task)?.Outcome;
        world.Conversation.Tell($"MOVE to {member} is given up: {outcome}");
        if (outcome == JoinOutcome.Settled)
        {
            await register.CompleteMoveAsync(member, store);
        }
        else if (outcome == JoinOutcome.NotTheHome && await register.WithdrawMoveAsync(member))
        {
            world.RareEvents.Hit(RareEvent.MoveGivenUp);
        }
    }

    private IEnumerable<SimulatedReplica> SilosOf(DatacenterId datacenter) =>
        world.Replicas.Where(silo => SeatedGroup.DatacenterAt(silo.Datacenter) == datacenter);

    private SimulatedReplica? FindSiloOf(Guid store) => world.Replicas.FirstOrDefault(silo => silo.Disk.Identity.StoreId == store);

    private static bool IsUp(SimulatedReplica silo) => silo.DownHolds == 0;

    private static bool IsFree(SimulatedReplica silo) => silo.Id.IsNone && IsUp(silo);

    private SimulatedReplica? FindSilo(DatacenterId datacenter, bool mayBeOccupied = false) =>
        SilosOf(datacenter).Where(silo => mayBeOccupied ? IsUp(silo) : IsFree(silo)).ToArray() is { Length: > 0 } silos
            ? random.Pick(silos)
            : null;

    private ReplicaHomes RegisterFrom(SimulatedReplica silo) => new(group.Ring.From(silo.Number));

    private string[] OthersThan(ReplicaAddress seat) =>
        [.. group.Descriptor.Places.Where(place => place.Datacenter == seat.Datacenter && place != seat.Place)
            .Select(static place => ReplicaAddress.Of(SeatedGroup.Shard, place).ToString())];

    private Task DelayAsync(TimeSpan delay)
    {
        var over = new TaskCompletionSource();
        world.Events.After(delay, over.SetResult);
        return over.Task;
    }
}
