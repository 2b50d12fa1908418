using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// Brings a failure of the storage to the callers of one activation of a <c>JournaledGrain</c>. Orleans swallows each exception there, and
/// repeats the write for ever, also on top of another activation's events.
/// </summary>
internal sealed partial class JournalFailure(IGrainContext grain, ILogger logger)
{
    private readonly TaskCompletionSource failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool wasCalled;

    /// <summary>The ETag of a write that Orleans is about to repeat. Its events were raised for that state.</summary>
    public StateETag? Repeating { get; set; }

    public async Task WatchAsync(Task running)
    {
        wasCalled = true;
        running.Ignore();
        await await Task.WhenAny(running, failure.Task);
    }

    /// <summary>Ends the activation. The task never completes: a result would confirm the events, and an exception repeat them.</summary>
    public async Task EndAsync(Exception exception)
    {
        LogEnded(logger, grain.GrainId, exception.Message);

        // Waiting calls go to the next activation, unless that would fail in the same way.
        var forWaiting = wasCalled || exception is InconsistentStateException ? null : exception;
        var reason = new DeactivationReason(DeactivationReasonCode.ApplicationError, forWaiting, exception.Message);

        // The token ends Orleans' wait for this task. On its own scheduler, a grain that is starting would deactivate without the token.
        await Task.Run(() => grain.Deactivate(reason, new(canceled: true)));
        failure.TrySetException(exception);
        failure.Task.Ignore();
        await new TaskCompletionSource().Task;
    }

    [LoggerMessage(6330, LogLevel.Error, "The journaled grain {Grain} is deactivated, and drops its unconfirmed events: {Reason}")]
    private static partial void LogEnded(ILogger logger, GrainId grain, string reason);
}
