using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>Carries a process's requests for watch history over the simulated network.</summary>
internal sealed class ProcessHistoryCalls(SimulatedWorld world, ReplicaProcess process) : IHistoryCalls
{
    public TimeSpan DistanceTo(DatacenterId datacenter) => TimeSpan.Zero;

    public Task<OlderChanges?> AskAsync(ReplicaAddress peer, OlderChangesRequest request, CancellationToken stop)
    {
        var answer = new TaskCompletionSource<OlderChanges?>();
        var other = world.ReplicaAt(peer.Place);
        process.Tell(other, new HistoryQuestion(process, other, request, answer));
        world.Events.After(OlderChangesRequest.Timeout, () => answer.TrySetException(new TimeoutException("no page of history came")));
        return answer.Task.WaitAsync(stop);
    }
}

/// <summary>A replica asks another for a page of its watch history.</summary>
internal sealed class HistoryQuestion(
    ReplicaProcess sender, SimulatedReplica to, OlderChangesRequest request, TaskCompletionSource<OlderChanges?> answer) : Parcel
{
    public override ulong Fingerprint => (sender.Number << 32) ^ request.UpTo.Value;

    public override bool MayBeDoubled => false;

    public override void Arrive()
    {
        if (to.Receiver is { IsPaused: false } process)
        {
            process.Tell(sender.Replica, new HistoryAnswer(this, process.GetOlderChanges(sender.Replica, request)));
        }
    }

    public void Answer(OlderChanges? changes)
    {
        if (!sender.IsEnded)
        {
            sender.NoteHistoryAnswer(request, changes);
            answer.TrySetResult(changes);
        }
    }

    public override string Describe() => $"which changes came up to {request.UpTo}? At most {request.MaxBytes} B";
}

/// <summary>The other replica's answer.</summary>
internal sealed class HistoryAnswer(HistoryQuestion of, OlderChanges? changes) : Parcel
{
    public override ulong Fingerprint => of.Fingerprint ^ ((changes?.Page?.After.Value ?? 0) << 16);

    public override bool MayBeDoubled => false;

    public override void Arrive() => of.Answer(changes);

    public override string Describe() => changes switch
    {
        null => "history: not now",
        { Page: { } page } => $"history: {page.Revisions.Count} revisions after {page.After}, next {changes.NextBytes} B",
        _ => "history: nothing older",
    };
}
