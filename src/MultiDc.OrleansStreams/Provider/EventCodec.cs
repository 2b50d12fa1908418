using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using Orleans.Runtime.Placement;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Converts items to events and back, together with the request context and the trace of their producer.</summary>
internal sealed class EventCodec(Serializer serializer, ILogger logger)
{
    // These describe the producer's own call. Its call chain, for example, must not let the consumer's calls interleave.
    private static readonly string[] KeysOfCall = ["#CCR", "traceparent", "tracestate", IPlacementDirector.PlacementHintKey];

    // Whoever shows the text escapes it for its own medium.
    private static readonly JsonSerializerOptions ForOperators = new()
    {
        IncludeFields = true,
        ReferenceHandler = ReferenceHandler.IgnoreCycles,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly ConcurrentDictionary<(string Stored, Type Read), bool> renames = new();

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
        return [.. items.Select(item => new StreamEvent(PayloadOf(item), context, trace))];
    }

    /// <exception cref="UnreadableEventException">The event is not a <typeparamref name="T"/>, or this process lacks its type.</exception>
    public T ItemOf<T>(StreamEvent stored)
    {
        Exception? failure = null;
        var isKnown = true;
        try
        {
            isKnown = HasKnownType(stored.Payload);
            if (isKnown)
            {
                return (T)serializer.Deserialize<object>(stored.Payload)!;
            }

            if (TryReadRenamed<T>(stored.Payload, out var item))
            {
                ReportRename(EventPayload.TypeNameOf(stored.Payload), typeof(T));
                return item;
            }
        }
        catch (Exception exception)
        {
            failure = exception;
            isKnown &= exception is not TypeLoadException;
        }

        var type = EventPayload.TypeNameOf(stored.Payload);
        var problem = isKnown
            ? $"The event has the type '{type}', which cannot be read as {typeof(T)}. Subscribe with a type that covers all events of "
                + "the stream, and do not change the types of its members."
            : $"The event has the type '{type}', which this process lacks. If the type is new, deploy it to all consumers. If you have "
                + "renamed or moved it, give it its former name in an [Alias] attribute.";
        throw new UnreadableEventException($"{problem} Then run 'multidc streams retry'.", failure);
    }

    public string Describe(StreamEvent stored) => JsonSerializer.Serialize(ItemOf<object>(stored), ForOperators);

    public void ImportContext(StreamEvent stored) =>
        RequestContextExtensions.Import(stored.Context is [] ? null : serializer.Deserialize<Dictionary<string, object>>(stored.Context));

    private static Activity? Describe(Activity? span, StreamName stream) =>
        span?.SetTag("messaging.system", "multidc").SetTag("messaging.destination.name", stream.Text);

    private byte[] PayloadOf<T>(T item)
    {
        var payload = serializer.SerializeToArray<object?>(item);
        if (item?.GetType() == typeof(T))
        {
            EventPayload.MarkAsOwnType(payload);
        }

        return payload;
    }

    private void ReportRename(string stored, Type read)
    {
        if (renames.TryAdd((stored, read), true))
        {
            logger.ReadAsRenamed(stored, read);
        }
    }

    private bool HasKnownType(byte[] payload)
    {
        using var session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(payload, session);
        var header = reader.ReadFieldHeader();
        return header.FieldType is not null || header.SchemaType == SchemaType.Expected;
    }

    // Orleans reads an unknown type as the expected one. That is right after a rename, but would cut off the members of a new subtype.
    private bool TryReadRenamed<T>(byte[] payload, out T item)
    {
        item = default!;
        if (!EventPayload.IsOfOwnType(payload) || typeof(T).IsAbstract || typeof(T) == typeof(object))
        {
            return false;
        }

        item = serializer.Deserialize<T>(payload)!;
        return CountBaseSections(payload) == CountBaseSections(serializer.SerializeToArray(item));
    }

    private int CountBaseSections(byte[] payload)
    {
        using var session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(payload, session);
        var sections = 0;
        if (reader.ReadFieldHeader().WireType != WireType.TagDelimited)
        {
            return sections;
        }

        for (var field = reader.ReadFieldHeader(); !field.IsEndObject; field = reader.ReadFieldHeader())
        {
            sections += field.IsEndBaseFields ? 1 : 0;
            reader.SkipField(field);
        }

        return sections;
    }
}
