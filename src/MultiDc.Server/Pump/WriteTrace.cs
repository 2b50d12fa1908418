using System.Diagnostics;
using MultiDc.Routing;

namespace MultiDc.Server.Pump;

/// <summary>
/// What a write waited for on its leader. Only writes whose callers record a trace have one. It becomes spans when the write is answered.
/// <para>One thread at a time uses it: the caller's until the pump has the write, and then the pump's turns.</para>
/// </summary>
internal sealed class WriteTrace
{
    private readonly ActivityContext caller;
    private readonly ReplicaAddress replica;
    private readonly TimeProvider time;
    private readonly DateTimeOffset arrived;
    private readonly long arrivedAt;
    private readonly List<(ReplicaId Follower, DatacenterId? Datacenter, long At)> acknowledged = [];
    private long? proposedAt;
    private long? flushBegunAt;
    private long? flushedAt;
    private long? applyBegunAt;
    private ActivityContext? told;

    private WriteTrace(ActivityContext caller, ReplicaAddress replica, TimeProvider time)
    {
        (this.caller, this.replica, this.time) = (caller, replica, time);
        (arrived, arrivedAt) = (time.GetUtcNow(), time.GetTimestamp());
    }

    /// <summary>True once the write is answered.</summary>
    public bool IsAnswered { get; private set; }

    public int FollowersHeard => acknowledged.Count;

    /// <summary>Null if the caller records no trace, or nobody here wants it.</summary>
    /// <param name="parent">The caller's span, as a W3C traceparent.</param>
    /// <param name="replica">The replica that got the write.</param>
    /// <param name="time">The clock.</param>
    public static WriteTrace? Begin(string? parent, ReplicaAddress replica, TimeProvider time) =>
        parent is not null && RequestSpans.Source.HasListeners() && ActivityContext.TryParse(parent, null, isRemote: true, out var caller)
            && caller.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
            ? new(caller, replica, time)
            : null;

    public void Propose() => proposedAt = time.GetTimestamp();

    public void BeginFlush() => flushBegunAt = time.GetTimestamp();

    public void EndFlush()
    {
        if (flushBegunAt is not null)
        {
            flushedAt ??= time.GetTimestamp();
        }
    }

    public void BeginApply() => applyBegunAt ??= time.GetTimestamp();

    /// <summary>
    /// A follower has the write on disk. The slower ones say so after the write is answered. Returns false if this was known.
    /// </summary>
    public bool Acknowledge(ReplicaId follower, DatacenterId? datacenter)
    {
        foreach (var known in acknowledged)
        {
            if (known.Follower == follower)
            {
                return false;
            }
        }

        acknowledged.Add((follower, datacenter, time.GetTimestamp()));
        if (told is { } parent)
        {
            TellFollower(parent, acknowledged[^1]);
        }

        return true;
    }

    /// <summary>The write is answered. Only the first call counts.</summary>
    public void Answer(WriteResult result)
    {
        if (IsAnswered)
        {
            return;
        }

        IsAnswered = true;
        var now = time.GetTimestamp();
        using var span = Start("replica write", ActivityKind.Server, caller, arrivedAt);
        if (span is null)
        {
            return;
        }

        span.SetTag("multidc.replica", replica.ToString()).Tell(result);
        told = span.Context;
        Tell("wait", arrivedAt, proposedAt ?? now);
        Tell("flush", flushBegunAt, flushedAt);
        acknowledged.ForEach(one => TellFollower(span.Context, one));
        Tell("apply", applyBegunAt, now);
        span.SetEndTime(At(now));

        void Tell(string name, long? from, long? to)
        {
            if (from is { } begin && to is { } end)
            {
                using var part = Start(name, ActivityKind.Internal, span.Context, begin);
                part?.SetEndTime(At(end));
            }
        }
    }

    private void TellFollower(ActivityContext parent, (ReplicaId Follower, DatacenterId? Datacenter, long At) one)
    {
        using var part = Start("follower", ActivityKind.Internal, parent, proposedAt ?? arrivedAt);
        part?.SetTag("multidc.datacenter", one.Datacenter?.ToString()).SetEndTime(At(one.At));
    }

    private Activity? Start(string name, ActivityKind kind, ActivityContext parent, long at) =>
        RequestSpans.Source.StartActivity(name, kind, parent, startTime: At(at));

    private DateTime At(long timestamp) => (arrived + time.GetElapsedTime(arrivedAt, timestamp)).UtcDateTime;
}
