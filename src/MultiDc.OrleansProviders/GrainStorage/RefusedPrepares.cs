using MultiDc.Client;
using static MultiDc.OrleansProviders.OrleansInternals.OrleansTransactions;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// Brings the reason why a participant cannot store its prepare to the transaction's caller, through its manager. Orleans would send
/// nothing, and the manager would report only its timeout.
/// </summary>
internal sealed class RefusedPrepares
{
    private const int MaxReasons = 100;

    private readonly Queue<(string Key, string Text)> reasons = [];

    /// <summary>Votes against the transactions that only the refused state has. Those in the stored state may have committed.</summary>
    public static void Send(GrainReference participant, string stateName, object? refused, object? stored, string reason)
    {
        foreach (var prepare in PreparesOf(refused).ExceptBy(PreparesOf(stored).Select(IdOf), IdOf))
        {
            RequestContext.Set(KeyOf(IdOf(prepare)), reason);
            VoteAgainst(prepare, participant, stateName);
            RequestContext.Remove(KeyOf(IdOf(prepare)));
        }
    }

    /// <summary>Runs a manager's Prepared or PrepareAndCommit. They arrive in any order.</summary>
    public async Task InvokeAsync(IIncomingGrainCallContext call)
    {
        var key = KeyOf(TransactionOf(call));
        if (RequestContext.Get(key) is string received)
        {
            RequestContext.Remove(key);
            reasons.Enqueue((key, received));
            if (reasons.Count > MaxReasons)
            {
                reasons.Dequeue();
            }
        }

        await call.Invoke();
        if (call.MethodName is PrepareAndCommit && reasons.FirstOrDefault(one => one.Key == key).Text is { } reason)
        {
            throw new MultiDcRejectedException(RejectionReason.InvalidArgument, reason);
        }
    }

    private static string KeyOf(Guid transaction) => $"MultiDc.Refused.1.{transaction:N}";
}
