using System.Diagnostics;
using MultiDc.Grains;

namespace MultiDc.Routing;

/// <summary>The spans of requests, under the activity source <c>MultiDc</c>. They never name a key.</summary>
internal static class RequestSpans
{
    private const string Outcome = "multidc.outcome";

    /// <summary>What a span says unless <see cref="Tell"/> is called: the caller got an exception, mostly of a cancellation.</summary>
    private const string GivenUp = "GivenUp";

    private static readonly AsyncLocal<bool> IsUpkeep = new();

    public static ActivitySource Source { get; } = new("MultiDc");

    /// <summary>
    /// Begins the span of a request to a shard, as the caller sees it. Null if nobody wants it, or if the shard is the system's own: silos
    /// read those all the time.
    /// </summary>
    /// <param name="name">What is asked for.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="mayContainOthers">True if the request may begin further spans. The sampler then decides once for all of them.</param>
    /// <param name="needsParent">True for the kinds of request that idle programs repeat. They must not start traces.</param>
    public static Activity? Begin(string name, ShardId shard, bool mayContainOthers = false, bool needsParent = false)
    {
        if (!Source.HasListeners() || Names.IsSystemKeyspace(shard.Keyspace))
        {
            return null;
        }

        return Activity.Current is null && (needsParent || IsUpkeep.Value) ? null : Start(name, shard, mayContainOthers);
    }

    /// <summary>For the rest of the calling asynchronous method, no request starts a trace.</summary>
    public static void MarkAsUpkeep() => IsUpkeep.Value = true;

    /// <summary>What replicas need to continue the trace. Null if it is not recorded.</summary>
    public static string? ParentOf(Activity? span) => span is { Recorded: true, IdFormat: ActivityIdFormat.W3C } ? span.Id : null;

    /// <summary>Says how the request ended, if its span is recorded.</summary>
    public static TResult Tell<TResult>(this Activity? span, TResult result)
        where TResult : class
    {
        if (span is { IsAllDataRequested: true })
        {
            var problem = ProblemOf(result);
            span.SetTag(Outcome, problem ?? "Ok").SetStatus(problem is null ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
        }

        return result;
    }

    private static Activity? Start(string name, ShardId shard, bool mayContainOthers)
    {
        var span = Source.CreateActivity(name, ActivityKind.Client);
        if (span is { IsAllDataRequested: true })
        {
            return span.SetTag("multidc.keyspace", Names.KeyspaceOf(shard.Keyspace)).SetTag("multidc.shard", shard.ToString())
                .SetTag(Outcome, GivenUp).SetStatus(ActivityStatusCode.Error).Start();
        }

        // A sampler that drops a trace still wants a span, which only carries this decision on. To start it costs more than to create it:
        // every await of the request then has a context to restore.
        return mayContainOthers ? span?.Start() : null;
    }

    private static string? ProblemOf(object result) => result switch
    {
        Rejected rejected => rejected.Reason.ToString(),
        ReadRejected rejected => rejected.Reason.ToString(),
        ScanReply { Rejection: { } rejected } => rejected.Reason.ToString(),
        LeaseReply { Rejection: { } rejected } => rejected.Reason.ToString(),
        WatchReply { Rejection: { } rejected } => rejected.Reason.ToString(),
        ReadManyReply many => many.Results.OfType<ReadRejected>().FirstOrDefault()?.Reason.ToString(),
        Unknown => nameof(Unknown),
        _ => null,
    };
}
