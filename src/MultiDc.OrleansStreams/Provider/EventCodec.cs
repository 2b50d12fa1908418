using System.Diagnostics;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using Orleans.Runtime.Placement;
using Orleans.Serialization;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Converts items to events and back, together with the request context and the trace of their producer.</summary>
internal sealed class EventCodec(Serializer serializer)
{
    // These describe the producer's own call. Its call chain, for example, must not let the consumer's calls interleave.
    private static readonly string[] KeysOfCall = ["#CCR", "traceparent", "tracestate", IPlacementDirector.PlacementHintKey];

    public static Activity? StartPublishing(StreamName stream) =>
        Describe(GlobalGrainMetrics.Spans.StartActivity("stream publish", ActivityKind.Producer), stream);

    /// <summary>The span continues the trace of the first event, and links to those of the others.</summary>
    public static Activity? StartProcessing(StreamName stream, ArraySegment<DeliveredEvent> events)
    {
        if (!GlobalGrainMetrics.Spans.HasListeners())
        {
            return null;
        }

        var producers = events.Select(static one => ActivityContext.TryParse(one.Event.Trace, null, true, out var span) ? span : default)
            .Where(static span => span != default).Distinct().ToArray();
        var links = producers.Skip(1).Select(static span => new ActivityLink(span));
        var parent = producers.FirstOrDefault();
        return Describe(GlobalGrainMetrics.Spans.StartActivity("stream process", ActivityKind.Consumer, parent, links: links), stream);
    }

    public StreamEvent[] Encode<T>(IEnumerable<T> items)
    {
        var entries = RequestContext.Entries
            .Where(static one => !KeysOfCall.Contains(one.Key) && !one.Key.StartsWith("multidc.", StringComparison.OrdinalIgnoreCase))
            .ToDictionary();
        var context = entries.Count == 0 ? [] : serializer.SerializeToArray(entries);
        var trace = Activity.Current is { IdFormat: ActivityIdFormat.W3C } span ? span.Id : null;
        return [.. items.Select(item => new StreamEvent(serializer.SerializeToArray<object?>(item), context, trace))];
    }

    public T ItemOf<T>(StreamEvent stored) => (T)serializer.Deserialize<object>(stored.Payload)!;

    public void ImportContext(StreamEvent stored) =>
        RequestContextExtensions.Import(stored.Context is [] ? null : serializer.Deserialize<Dictionary<string, object>>(stored.Context));

    private static Activity? Describe(Activity? span, StreamName stream) =>
        span?.SetTag("messaging.system", "multidc").SetTag("messaging.destination.name", stream.Text);
}
