using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>The callers that wait until the log is applied up to an index. Only the pump's own turns use it.</summary>
internal sealed class AppliedWaits(IReplicaState state, int max, TimeProvider time)
{
    private readonly List<AppliedWait> waits = [];

    public int Count => waits.Count;

    public void Add(AppliedWait wait)
    {
        if (waits.Count >= max)
        {
            // Some may have been given up. Their index may never be reached, for example if it comes from a token of another system.
            End();
        }

        if (waits.Count < max)
        {
            waits.Add(wait);
        }
        else
        {
            wait.Complete(false);
        }
    }

    /// <summary>Answers those whose index is applied, and those that have waited too long.</summary>
    public void End()
    {
        if (waits.Count == 0)
        {
            return;
        }

        var now = time.GetTimestamp();
        foreach (var wait in waits)
        {
            if (wait.Index <= state.Applied)
            {
                wait.Complete(true);
            }
            else if (wait.Deadline < now)
            {
                wait.Complete(false);
            }
        }

        waits.RemoveAll(static wait => wait.Result.IsCompleted);
    }

    public void AbandonAll(PumpStop stop) => waits.ForEach(wait => wait.Abandon(stop));
}
