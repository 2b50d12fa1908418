using static MultiDc.Simulation.Transactions.TransactionRunPlan;

namespace MultiDc.Simulation.Transactions;

/// <summary>Crashes, partitions and pauses at any time, and traps that hit a leader just after a step of the protocol.</summary>
internal sealed class TransactionFaults(ShardWorld world, RunRandom random)
{
    private static readonly ProtocolStep[] Steps = Enum.GetValues<ProtocolStep>();

    private readonly HashSet<ProtocolStep> traps = [];
    private readonly HashSet<int> shardsWithLoss = [];
    private bool wantsDetour;
    private bool isStopped;

    /// <summary>When the last fault so far ends.</summary>
    public TimeSpan OverAt { get; private set; }

    public void Begin() => world.Events.After(random.Around(world.Plan.MeanFaultPause), () =>
    {
        if (!isStopped)
        {
            Strike();
            Begin();
        }
    });

    /// <summary>No more faults begin.</summary>
    public void Stop()
    {
        (isStopped, world.Network.IsCalm) = (true, true);
        traps.Clear();
    }

    /// <summary>A step has just happened. Without a participant, any other shard stands for one.</summary>
    public void Reached(ProtocolStep step, int decider, int? participant = null)
    {
        if (step == ProtocolStep.PrepareApplied && wantsDetour && !isStopped && world.LeaderOf(decider) is { } coordinator)
        {
            wantsDetour = false;
            LeadAgain(coordinator);
        }

        if (!traps.Contains(step))
        {
            return;
        }

        var isDecider = random.OneIn(2);
        var shard = isDecider ? decider : participant ?? ((decider + random.Next(1, world.ShardCount)) % world.ShardCount);
        if (world.LeaderOf(shard) is not { } leader)
        {
            return;
        }

        traps.Remove(step);
        world.Conversation.Tell($"FAULT a trap after {step} hits {leader.Replica}");
        if (random.OneIn(4))
        {
            Cut(one => one == leader.Replica.Endpoint, other => other / Datacenters == leader.Replica.Shard);
        }
        else
        {
            world.Counts.Killed(step, isDecider);
            Crash(leader.Replica);
        }
    }

    /// <summary>True if the connection of a call breaks. The call is sent even so, at once or late.</summary>
    public bool TryBreakCall(Func<Task> send)
    {
        if (isStopped || !random.Chance(world.Plan.BrokenCallShare))
        {
            return false;
        }

        var isLate = random.OneIn(2);
        world.Counts.HitIf(isLate, TransactionEvent.CallLate);
        After(isLate ? random.BetweenMilliseconds(0, random.PickOf(100, 3_000)) : TimeSpan.Zero, () => _ = send());
        return true;
    }

    private void Strike()
    {
        var replica = random.Pick(world.Replicas);
        var (endpoint, shard) = (replica.Endpoint, replica.Shard);
        switch (random.Next(22))
        {
            case 0 or 1:
                Crash(replica);
                break;
            case 2:
                Array.ForEach(Array.FindAll(world.Replicas, other => other.Shard == shard), Crash);
                break;
            case 3:
                Array.ForEach(Array.FindAll(world.Replicas, other => other.Datacenter == replica.Datacenter), Crash);
                break;
            case 4:
                Cut(one => one == endpoint, static _ => true);
                break;
            case 5:
                Cut(one => one % Datacenters == endpoint % Datacenters, static _ => true);
                break;
            case 6:
                Cut(one => one / Datacenters == shard, other => other < world.ShardCount * Datacenters);
                break;
            case 7 when world.LeaderOf(shard) is { } leader:
                world.Conversation.Tell($"FAULT {leader.Replica} is paused");
                leader.Pause();
                After(NextLength(), leader.Resume);
                break;
            case 8:
                HandOver(replica);
                break;
            case 9 or 10:
                wantsDetour = true;
                break;
            default:
                traps.Add(random.Pick(Steps));
                break;
        }
    }

    public void Crash(ShardReplica replica)
    {
        if (replica.Process is null)
        {
            return;
        }

        world.Conversation.Tell($"FAULT {replica} crashes");
        replica.Crash();
        After(NextLength(), () =>
        {
            if (!(isStopped && world.Plan.LeavesReplicasDown && shardsWithLoss.Add(replica.Shard)))
            {
                world.Conversation.Tell($"{replica} starts");
                replica.Start();
            }
        });
    }

    // Cuts some endpoints off from those of the others that are named, sometimes in only one direction.
    private void Cut(Func<int, bool> isInside, Func<int, bool> isNamed)
    {
        var (all, isOneWay) = (Enumerable.Range(0, world.Network.EndpointCount).ToArray(), random.OneIn(4));
        var (inside, outside) = (all.Where(isInside).ToArray(), all.Where(other => !isInside(other) && isNamed(other)).ToArray());
        var links = inside.SelectMany(one => outside.SelectMany(other => new[] { world.Network[other, one], world.Network[one, other] }
            .Take(isOneWay ? 1 : 2))).ToList();
        world.Conversation.Tell($"FAULT endpoints {string.Join(' ', inside)} do not hear {string.Join(' ', outside)}");
        links.ForEach(static link => link.Cut());
        After(NextLength(), () => links.ForEach(static link => link.Mend()));
    }

    // The coordinator gets its votes only when it leads again. The leader in between has told the participants to abort.
    private void LeadAgain(ShardProcess leader)
    {
        var (replica, away) = (leader.Replica, random.BetweenMilliseconds(650, 1_000));
        leader.Router.AnswersWaitUntil = world.Events.Now + away + TimeSpan.FromMilliseconds(250);
        HandOver(world.ReplicaAt(replica.Shard, (replica.Endpoint + 1) % Datacenters));
        After(away, () => HandOver(replica));
    }

    private void HandOver(ShardReplica to)
    {
        if (world.LeaderOf(to.Shard) is { } leader)
        {
            world.Conversation.Tell($"FAULT {leader.Replica} hands over to {to}");
            leader.Run(() => leader.Pump.TransferLeadershipAsync(to.Id));
        }
    }

    private TimeSpan NextLength() => random.BetweenMilliseconds(20, random.PickOf(500, 2_000, 4_000));

    public void After(TimeSpan delay, Action action)
    {
        OverAt = world.Events.Now + delay > OverAt ? world.Events.Now + delay : OverAt;
        world.Events.After(delay, action);
    }
}
