using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// Brings a failure of the storage to the callers of one activation of a <c>JournaledGrain</c>. Orleans swallows each exception there, and
/// repeats the write for ever, also on top of another activation's events.
/// </summary>
internal sealed partial class JournalFailure(IGrainContext grain, ILogger logger)
{
    private readonly TaskCompletionSource failure = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // For each running call, the newest event that was unconfirmed when it began. Timestamps would be wrong after a clock step.
    private readonly LinkedList<object?> callStarts = [];
    private (StateETag ETag, bool Bit)? failedWrite;
    private bool wasCalled;

    public bool HasEnded => grain.Deactivated.IsCompleted;

    private string ClusterId => grain.ActivationServices.GetRequiredService<ILocalSiloDetails>().ClusterId;

    public async Task WatchAsync(Func<Task> call)
    {
        wasCalled = true;
        var start = callStarts.AddLast(OrleansJournals.UnconditionalEventsOf(grain.GrainInstance)?.FirstOrDefault());
        try
        {
            var running = call();
            running.Ignore();
            await await Task.WhenAny(running, failure.Task);
        }
        finally
        {
            callStarts.Remove(start);
        }
    }

    /// <summary>Notes a write that has certainly not landed. Orleans reads next, and then repeats it.</summary>
    public void NoteFailed(StateETag etag, object written) => failedWrite = (etag, OrleansJournals.WriteBitOf(written, ClusterId));

    /// <summary>False if Orleans would go wrong with the state that it has just read.</summary>
    public bool MayGoOn(StateETag etag, object read, bool mayMerge)
    {
        (var failed, failedWrite) = (failedWrite, null);
        return failed is not { } write || write.ETag == etag
            || (write.Bit != OrleansJournals.WriteBitOf(read, ClusterId) && (mayMerge || MustMerge()));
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
        OrleansRuntime.CancelDeactivationWaits(grain);
        failure.TrySetException(exception);
        failure.Task.Ignore();
        await new TaskCompletionSource().Task;
    }

    // Orleans refuses conditional events itself. An event whose call has returned must not be dropped, because nobody would learn of it.
    private bool MustMerge() => OrleansJournals.UnconditionalEventsOf(grain.GrainInstance)?.ToArray() switch
    {
        null => false,
        [] => true,
        var events => wasCalled && callStarts.All(earlier => earlier is not null && events.Contains(earlier)),
    };

    [LoggerMessage(6330, LogLevel.Error, "The journaled grain {Grain} is deactivated, and drops its unconfirmed events: {Reason}")]
    private static partial void LogEnded(ILogger logger, GrainId grain, string reason);
}
