using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>The log messages of streams.</summary>
internal static partial class StreamLog
{
    [LoggerMessage(EventId = 6700, Message = "Stream {Stream} is deactivated after a failure, and will be loaded again: {Reason}")]
    public static partial void StreamFailed(this ILogger logger, LogLevel level, StreamName stream, string reason);

    [LoggerMessage(EventId = 6701, Message = "Stream {Stream} could not {Task}, and will retry: {Reason}")]
    public static partial void TaskFailed(this ILogger logger, LogLevel level, StreamName stream, string task, string reason);

    [LoggerMessage(6702, LogLevel.Warning, "Event {Token} of stream {Stream} was parked, because {Consumer} keeps failing: {Error}")]
    public static partial void Parked(this ILogger logger, Position token, StreamName stream, string consumer, string error);

    [LoggerMessage(6703, LogLevel.Warning, "Subscriber {Consumer} of stream {Stream} has missed deleted events up to {Token}")]
    public static partial void Missed(this ILogger logger, string consumer, StreamName stream, Position token);

    [LoggerMessage(EventId = 6704, Message = "Subscriber {Consumer} of stream {Stream} is absent: {Reason}")]
    public static partial void Absent(this ILogger logger, LogLevel level, string consumer, StreamName stream, string reason);

    [LoggerMessage(6705, LogLevel.Warning, "The scan for streams of provider {Provider} that have work will be retried: {Reason}")]
    public static partial void ScanFailed(this ILogger logger, string provider, string reason);

    [LoggerMessage(EventId = 6706, Message = "The handler of {Consumer} for stream {Stream} has failed")]
    public static partial void HandlerFailed(this ILogger logger, LogLevel level, Exception exception, string consumer, StreamName stream);

    [LoggerMessage(EventId = 6707, Message = "The filter of stream {Stream} has failed for {Consumer}, so its event will be retried")]
    public static partial void FilterFailed(this ILogger logger, LogLevel level, Exception exception, StreamName stream, string consumer);

    [LoggerMessage(6708, LogLevel.Warning, "The implicit subscription of grain type {Type} does not apply to stream {Stream}: {Reason}")]
    public static partial void NotMapped(this ILogger logger, GrainType type, StreamName stream, string reason);

    [LoggerMessage(6709, LogLevel.Warning, "Grain {Grain} discards {Count} events of PublishWithNextWrite that it has not written")]
    public static partial void Discarded(this ILogger logger, GrainId grain, int count);

    [LoggerMessage(6710, LogLevel.Warning, "{Consumer} has resumed subscription {Subscription}, which stream {Stream} does not have")]
    public static partial void NotSubscribed(this ILogger logger, string consumer, Guid subscription, StreamName stream);

    [LoggerMessage(
        6711, LogLevel.Warning,
        "Grain {Grain} is deactivated, because a call failed or had an event refused before writing its other events. "
        + "{Count} events and all unsaved changes of its state are discarded")]
    public static partial void CallFailed(this ILogger logger, GrainId grain, int count);

    [LoggerMessage(
        6712, LogLevel.Warning,
        "Stream {Stream} has deleted events up to {Token} that {Count} absent subscribers, such as {Consumer}, had not received. "
        + "They are told when they return. To keep such events, set neither AbsentSubscriberRetention nor WaitForAbsentSubscribers")]
    public static partial void DeletedForAbsent(this ILogger logger, StreamName stream, Position token, int count, string consumer);

    [LoggerMessage(
        6713, LogLevel.Warning,
        "Subscriber {Consumer} of stream {Stream} has not finished a delivery in {Seconds} s, so its later events wait. "
        + "If its handler hangs, run 'multidc streams park' with '--subscription {Subscription}', and restart its process")]
    public static partial void Stuck(this ILogger logger, string consumer, StreamName stream, int seconds, Guid subscription);

    [LoggerMessage(
        EventId = 6714,
        Message = "The implicit consumer {Type} is not recorded yet, so streams keep no events for it while its silos are stopped. "
        + "This silo will retry: {Reason}")]
    public static partial void NotRecorded(this ILogger logger, LogLevel level, string type, string reason);

    [LoggerMessage(
        6730, LogLevel.Warning,
        "Subscriber {Consumer} of stream {Stream} keeps failing on an event, so its later events wait. Fix the cause, or run "
        + "'multidc streams park' with '--subscription {Subscription}' to set the event aside: {Error}")]
    public static partial void Blocked(this ILogger logger, string consumer, StreamName stream, Guid subscription, string error);

    [LoggerMessage(
        6731, LogLevel.Warning,
        "This silo cannot tell whether grain type {Type} subscribes to stream {Stream}, so the stream keeps its events. Deploy the type's "
        + "predicate or id mapper to all silos, or run 'multidc streams unsubscribe' with --class: {Reason}")]
    public static partial void Undecided(this ILogger logger, GrainType type, StreamName stream, string reason);

    /// <summary>An outage affects all streams at once, and the silo reports it elsewhere.</summary>
    public static LogLevel LevelOf(Exception exception) => Outages.IsOutage(exception) ? LogLevel.Debug : LogLevel.Warning;
}
