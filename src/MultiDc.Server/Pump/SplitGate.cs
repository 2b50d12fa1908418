using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Tells any thread whether a split keeps the shard from serving. It agrees with the rows on the pump's turn, and under a lease that holds.
/// </summary>
/// <param name="isChild">A child is closed from its founding, also before its log says so.</param>
internal sealed class SplitGate(bool isChild)
{
    private volatile SplitState state = Visible(SplitState.None, isChild);
    private TaskCompletionSource? changed;

    public SplitState State => state;

    /// <summary>Null if the shard serves reads. A sealed parent does, because its children open only after it has retired.</summary>
    public ReadRejected? Refusal =>
        state.Phase is (ShardPhase.Retired or ShardPhase.Closed) and var phase ? KeyValueStateMachine.RefusalIn(phase) : null;

    /// <summary>Completes when writes get an answer that lasts. Null if they do now.</summary>
    public Task? Pause => !IsPaused ? null
        : LazyInitializer.EnsureInitialized(ref changed, static () => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
            is var ended && IsPaused ? ended : null;

    private bool IsPaused => state.Phase is ShardPhase.Sealed or ShardPhase.Closed;

    /// <summary>Call it after the history has got the changes. So a watcher that sees a retired shard has all of them.</summary>
    public void Publish(SplitState applied, ChangeHistory history)
    {
        var before = state.Phase;
        state = Visible(applied, isChild);
        if (state.Phase != before && !IsPaused)
        {
            Interlocked.Exchange(ref changed, null)?.SetResult();
            history.WakeAll();
        }
    }

    private static SplitState Visible(SplitState applied, bool isChild) =>
        isChild && applied.Split == 0 ? applied with { Phase = ShardPhase.Closed } : applied;
}
