using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Lets only the activation that has loaded a transactional state last decide about its transactions.</summary>
/// <remarks>
/// A load rewrites the state's key, so earlier activations can write nothing. But Orleans gives two answers from memory. A manager answers
/// a Ping for a transaction that it does not know with an abort. A participant acknowledges a Confirm that it does not know, and the
/// manager then forgets the commit. So both are checked against the store. No clock has a part in this.
/// </remarks>
internal sealed class TransactionFence(IGrainContext grain)
{
    private readonly Dictionary<string, TransactionalLoad> loads = [];
    private readonly RefusedPrepares refusals = new();

    /// <summary>Null if the state belongs to another storage, which copies from this one.</summary>
    public static TransactionalLoad? BeginLoad(IGrainContext grain, string stateName, StateHolds holds, string key)
    {
        var fence = grain.GetComponent<TransactionFence>() ?? new(grain);
        grain.SetComponent(fence);
        return fence.LoadOf(stateName) is { } former && former.Holds != holds ? null : fence.loads[stateName] = new(holds, key);
    }

    public TransactionalLoad? LoadOf(string stateName) => loads.GetValueOrDefault(stateName);

    public Task ReleaseAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(loads.Values.Select(load => load.ReleaseAsync(cancellationToken)));

    public async Task InvokeAsync(IIncomingGrainCallContext call)
    {
        if (!OrleansTypes.IsOfTransactions(call.Request.GetInterfaceType()))
        {
            // A transaction that throws writes nothing. So an outdated activation could go on refusing what the state allows.
            foreach (var idle in OrleansTypes.IsTransactional(call.Request) ? loads.Values.Where(static one => !one.IsHeld).ToArray() : [])
            {
                if (!await idle.WasLatestAsync(idle.Writes))
                {
                    throw End(idle);
                }
            }

            await call.Invoke();
        }
        else if (call.MethodName is OrleansTransactions.Prepared or OrleansTransactions.PrepareAndCommit)
        {
            await refusals.InvokeAsync(call);
        }
        else if (call.MethodName is not (OrleansTransactions.Ping or OrleansTransactions.Confirm)
            || LoadOf(OrleansTransactions.StateOf(call)) is not { } load)
        {
            await call.Invoke();
        }
        else if (call.MethodName is OrleansTransactions.Ping)
        {
            await CheckAsync(call, load, load.Writes);
            await OrleansTransactions.BreakLockAsync(call);
            await call.Invoke();
        }
        else
        {
            // A Confirm usually writes, which saves the read.
            var writes = load.Writes;
            await call.Invoke();
            await CheckAsync(call, load, writes);
        }
    }

    private async Task CheckAsync(IIncomingGrainCallContext call, TransactionalLoad load, long writes)
    {
        if (await load.WasLatestAsync(writes))
        {
            return;
        }

        // The next activation gets the message. Its sender would take up to a minute to repeat it.
        var exception = End(load);
        object?[] arguments = [.. Enumerable.Range(0, call.Request.GetArgumentCount()).Select(call.Request.GetArgument)];
        (call.InterfaceMethod.Invoke(grain.GrainReference.AsReference(call.Request.GetInterfaceType()), arguments) as Task)?.Ignore();
        throw exception;
    }

    private InconsistentStateException End(TransactionalLoad load)
    {
        var message = $"Another activation has loaded the transactional state '{load.Key}', perhaps in another cluster. Retry the call: "
            + "the next activation reads what is stored.";
        grain.Deactivate(new(DeactivationReasonCode.ApplicationError, message));
        return new(message);
    }
}
