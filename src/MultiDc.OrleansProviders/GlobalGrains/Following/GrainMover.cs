using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>
/// Moves grains to the cluster of their callers. It holds new calls at their callers, and hands a grain over only when it is idle. So no
/// call fails, and Orleans forwards no queued call to an activation that would be refused.
/// </summary>
internal sealed partial class GrainMover(LocalSilo silo, IGrainMemory memory, GlobalGrainMetrics metrics, ILogger<GrainMover> logger)
{
    // Other grains that should move get their turn when their calls have been counted again.
    private const int MovesAtOnce = 512;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TransactionPause = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan DeactivationTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(10);

    // By default, Orleans itself breaks a transaction's lock after eight seconds.
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(10);

    private readonly long beganAt = silo.Time.GetTimestamp();
    private int moves;

    /// <summary>Counts a call from anywhere, when it begins to run.</summary>
    public static void CountCall(Ownership ownership, IGrainCallContext call, TimeProvider time)
    {
        if (call.Request.GetInterfaceType() == typeof(IAsyncEnumerableGrainExtension))
        {
            ownership.Enumerations ??= new(time);
            ownership.Enumerations.NoteCall(call.Request.GetMethodName());
        }

        if (ownership.Callers is { } callers && Counts(GrainMethods.KindOf(call.Request)))
        {
            callers.CountCall();
        }
    }

    /// <summary>Counts a relayed call, and begins a move if it tips the balance.</summary>
    public void CountRemoteCall(Ownership ownership, RelayedCall call)
    {
        if (ownership is not { Revision: > 0, Context.GrainInstance: { } instance }
            || call.Sender is null || !silo.View.Silos.TryGetValue(call.Sender, out var sender) || sender.Cluster == silo.State.Cluster
            || !Counts(GrainMethods.KindOf(call.Request)) || memory.PolicyOf(instance.GetType()) == FollowPolicy.Never)
        {
            return;
        }

        var callers = ownership.Callers ??= new();
        if (callers.CountRemoteCall(sender.Cluster, silo.Time.GetElapsedTime(beganAt), isCacheMiss: call.Step == CacheStep.Read)
            && MayMove(ownership, sender.Cluster))
        {
            MoveAsync(ownership, sender.Cluster, mayLose: memory.PolicyOf(instance.GetType()) == FollowPolicy.Always).Ignore();
        }
    }

    // A cached read that reaches the grain crosses datacenters like any other call.
    private static bool Counts(MethodKind kind) => kind != MethodKind.Tick;

    private bool MayMove(Ownership ownership, string cluster)
    {
        TimeSpan? rested = ownership.RestsSince is { } at ? silo.Time.GetElapsedTime(at) : null;
        return ownership is { TakesCalls: true, Enumerations: null or { IsAnyOpen: false } }
            && FollowRules.MayMove(silo.State, ownership.Grain, cluster, rested);
    }

    private async Task MoveAsync(Ownership ownership, string cluster, bool mayLose)
    {
        try
        {
            if (Interlocked.Increment(ref moves) > MovesAtOnce)
            {
                return;
            }

            // The call that has tipped the balance goes first.
            await Task.Delay(PollPause, silo.Time).ConfigureAwait(false);

            // A grain that will stay anyway need not hold its calls.
            if (!mayLose && !await memory.RunInTurnAsync(ownership.Context, () => HasOnlyStates(ownership)).ConfigureAwait(false))
            {
                return;
            }

            await ownership.Transactions.CloseAsync(TransactionPause, CancellationToken.None).ConfigureAwait(false);
            ownership.HoldsNewCalls = true;
            var isIdle = !ownership.Transactions.HasCallWithin(LockTimeout) && await WaitUntilIdleAsync(ownership).ConfigureAwait(false);
            if (isIdle && await TryLeaveAsync(ownership, cluster, mayLose).ConfigureAwait(false))
            {
                await ownership.Context.Deactivated.WaitAsync(DeactivationTimeout, silo.Time)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else
            {
                // Each attempt delays the calls of a grain that is never idle, or that always has unsaved changes.
                ownership.RestsSince = isIdle && mayLose ? ownership.RestsSince : silo.Time.GetTimestamp();
                ownership.Transactions.Reopen(TransactionPause);
            }
        }
        finally
        {
            ownership.HoldsNewCalls = false;
            Interlocked.Decrement(ref moves);
        }
    }

    private async Task<bool> TryLeaveAsync(Ownership ownership, string cluster, bool mayLose)
    {
        if (mayLose)
        {
            return TryLeave(ownership, cluster);
        }

        try
        {
            var areStatesSaved = await memory.ReadStatesAsync(ownership.Context).WaitAsync(IdleTimeout, silo.Time).ConfigureAwait(false);

            // Calls within the cluster are not always held. So the last check and the deactivation share one turn.
            return await memory.RunInTurnAsync(
                ownership.Context, () => LosesNothing(ownership, areStatesSaved) && TryLeave(ownership, cluster)).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            return Stay(ownership, $"its states could not be compared with the stored ones: {exception.Message}");
        }
    }

    private bool LosesNothing(Ownership ownership, Func<bool> areStatesSaved)
    {
        if (ownership.IsBusy)
        {
            return Stay(ownership, "a call is running");
        }

        if (!areStatesSaved())
        {
            return Stay(ownership, "a state differs from the stored one");
        }

        return HasOnlyStates(ownership);
    }

    private bool HasOnlyStates(Ownership ownership) => memory.FindLoss(ownership.Context) is not { } loss || Stay(ownership, loss);

    private bool Stay(Ownership ownership, string reason)
    {
        LogStaying(logger, ownership.Grain, reason);
        return false;
    }

    private bool TryLeave(Ownership ownership, string cluster)
    {
        if (!MayMove(ownership, cluster))
        {
            return false;
        }

        LogMoving(logger, ownership.Grain, cluster);
        metrics.Moves.Add(1);
        ownership.Successor = cluster;
        ownership.FollowsCallers = true;
        ownership.Deactivate("The grain moves to the cluster of its callers.");
        return true;
    }

    // A single look could fall between two queued calls. A grain that stays busy may be waiting for one of the held calls.
    private async Task<bool> WaitUntilIdleAsync(Ownership ownership)
    {
        var startedAt = silo.Time.GetTimestamp();
        while (silo.Time.GetElapsedTime(startedAt) < IdleTimeout)
        {
            var seemedIdle = !ownership.IsBusy;
            await Task.Delay(PollPause, silo.Time).ConfigureAwait(false);
            if (seemedIdle && !ownership.IsBusy)
            {
                return true;
            }
        }

        return false;
    }

    [LoggerMessage(6372, LogLevel.Debug, "The global grain {Grain} moves to cluster {Cluster}, which makes most of its calls")]
    private static partial void LogMoving(ILogger logger, GrainId grain, string cluster);

    [LoggerMessage(6386, LogLevel.Debug, "The global grain {Grain} does not follow its callers, because {Reason}")]
    private static partial void LogStaying(ILogger logger, GrainId grain, string reason);
}
