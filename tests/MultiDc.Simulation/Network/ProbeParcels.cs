using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>Puts the probes of a process on the network. Like the grains' calls, they go to whoever has the replica's address.</summary>
internal sealed class ProcessProbeCalls(SimulatedWorld world, ReplicaProcess process) : IProbeCalls
{
    public Task<ImmutableArray<bool>> ProbeAsync(ReplicaAddress via, IReadOnlyList<ProbeQuestion> questions)
    {
        // Runs no continuation by itself: the sender's goes back to its scheduler.
        var answer = new TaskCompletionSource<ImmutableArray<bool>>();
        var other = world.ReplicaAt(via.Place);
        process.Tell(other, new ProbeParcel(world, process, other, [.. questions.Select(static question => question.Stamp)], answer));
        world.Events.After(world.Plan.ProbeTimeout, () =>
            world.RareEvents.HitIf(answer.TrySetException(new TimeoutException("no answer to a probe")), RareEvent.ProbeTimedOut));
        return answer.Task;
    }
}

/// <summary>A leader asks a silo whether its followers have these stamps.</summary>
internal sealed class ProbeParcel(
    SimulatedWorld world, ReplicaProcess sender, SimulatedReplica to, ImmutableArray<ReplicaStamp> stamps,
    TaskCompletionSource<ImmutableArray<bool>> answer) : Parcel
{
    // Without the ids of openings, which differ from run to run.
    public override ulong Fingerprint => (sender.Number << 16) | (uint)stamps.Length;

    public override void Arrive()
    {
        if (to.Receiver is { } process)
        {
            process.Run(async () =>
            {
                var told = await process.Stamps.AnswerAsync(stamps);
                world.Checks.Stamps.Answering(process, stamps, told);
                process.Tell(sender.Replica, new ProbeAnswer(this, told));
            });
        }
    }

    public void Answer(ImmutableArray<bool> told)
    {
        if (!sender.IsEnded && answer.TrySetResult(told))
        {
            world.RareEvents.HitIf(told.Contains(true), RareEvent.ProbeConfirmed);
            world.RareEvents.HitIf(told.Contains(false), RareEvent.ProbeRefused);
            world.RareEvents.HitIf(told.IsEmpty, RareEvent.ProbesResumed);
        }
    }

    public override string Describe() => $"probe for terms [{string.Join(", ", stamps.Select(static stamp => stamp.Term))}]";
}

/// <summary>What the silo says.</summary>
internal sealed class ProbeAnswer(ProbeParcel of, ImmutableArray<bool> told) : Parcel
{
    public override ulong Fingerprint => (of.Fingerprint << 8) | (uint)told.Count(static holds => holds);

    public override void Arrive() => of.Answer(told);

    public override string Describe() => $"{of.Describe()}: [{string.Join(", ", told)}]";
}
