using MultiDc.Raft.Paxos;

namespace MultiDc.Simulation.Registers;

/// <summary>Crashes, cuts, pauses, jumps of clocks and rebuilds, at random times. Each ends by itself.</summary>
internal sealed class RegisterFaults(RegisterWorld world)
{
    private readonly RunRandom random = world.Random;
    private int lasting;
    private bool isRebuilding;

    public bool AreOver => lasting == 0;

    /// <summary>Injects one fault after the other, as long as <see cref="RegisterWorld.HasFaults"/>.</summary>
    public void Begin() => world.Events.After(random.Around(world.Plan.MeanTimeBetweenFaults), () =>
    {
        if (world.HasFaults)
        {
            Inject(random.Pick(world.Proposers), random.Next(world.Acceptors.Length));
            Begin();
        }
    });

    private void Inject(SimulatedProposer proposer, int place)
    {
        var (acceptor, scheduler, name) = (world.Acceptors[place], proposer.Scheduler, $"proposer {proposer.Datacenter}");
        switch (random.Next(6))
        {
            case 0:
                world.Say($"acceptor {place} crashes");
                acceptor.IsDown = true;
                Later(() => acceptor.IsDown = false);
                break;
            case 1:
                world.Say($"{name} crashes");
                world.Count(RegisterEvent.ProposerCrashed);
                proposer.Restart(keepsNumber: random.OneIn(2));
                break;
            case 2:
                world.Say($"{name} is cut off from acceptor {place}");
                proposer.IsCutFrom[place] = true;
                Later(() => proposer.IsCutFrom[place] = false);
                break;
            case 3:
                world.Say($"{name} stands still");
                scheduler.Pause();
                Later(scheduler.Resume);
                break;
            case 4:
                world.Say($"the clock of {name} jumps");
                proposer.Clock.JumpWallClock(random.Around(TimeSpan.FromSeconds(random.PickOf(0.01, 100))) * random.PickOf(-1, 1));
                break;
            case 5 when !isRebuilding:
                isRebuilding = true;
                Seal([.. world.Acceptors.OrderBy(_ => random.NextUInt64()).Take((world.Acceptors.Length / 2) + 1)], 0);
                break;
        }
    }

    // One after the other, so the rest of the old set goes on deciding meanwhile. The minority is never sealed.
    private void Seal(SimulatedAcceptor[] majority, int next)
    {
        world.Say($"acceptor {Array.IndexOf(world.Acceptors, majority[next])} is sealed");
        majority[next].IsSealed = true;
        Later(next + 1 < majority.Length ? () => Seal(majority, next + 1) : () => Switch(majority), meanMilliseconds: 10);
    }

    private void Switch(SimulatedAcceptor[] majority)
    {
        Acceptor[] rows = [.. world.Chains.Select((_, key) => Acceptor.Succeeding(Array.ConvertAll(majority, old => old.RowOf(key))))];
        for (var key = 0; key < rows.Length; key++)
        {
            world.Chains[key].Decide(rows[key].Accepted);
        }

        world.Ring = world.AddGeneration(RegisterPlan.ChooseAcceptors(random), rows);
        world.Say($"set {world.Ring.Version.Value} has {world.Acceptors.Length} acceptors");
        world.Count(RegisterEvent.Rebuilt);
        isRebuilding = false;
        foreach (var proposer in world.Proposers)
        {
            Later(() => proposer.Ring = world.Ring, meanMilliseconds: 30);
        }
    }

    private void Later(Action action, double meanMilliseconds = 150)
    {
        lasting++;
        world.Events.After(random.Around(TimeSpan.FromMilliseconds(meanMilliseconds)), () =>
        {
            action();
            lasting--;
        });
    }
}
