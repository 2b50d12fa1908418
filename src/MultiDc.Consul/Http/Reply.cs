using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace MultiDc.Consul.Http;

/// <summary>An answer: JSON, or plain bytes.</summary>
internal sealed record Reply(int Status, Action<Utf8JsonWriter>? WriteJson, ReadOnlyMemory<byte> Bytes = default)
{
    public const int ChunkBytes = 64 * 1024;

    // A replica that nobody asks proves its freshness only every few seconds.
    private static readonly TimeSpan LongestWithLeader = TimeSpan.FromSeconds(15);

    private static readonly JsonWriterOptions Writing =
        new() { IndentSize = 4, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>For <c>X-Consul-Index</c>. Null: the answer has none.</summary>
    public ulong? Index { get; init; }

    /// <summary>How old the state may be. Null if that is not known.</summary>
    public TimeSpan? Staleness { get; init; } = TimeSpan.Zero;

    public string? ContentHash { get; init; }

    // What follows WriteJson. The answer may be sent in chunks between these.
    private IEnumerable<Action<Utf8JsonWriter>> Rest { get; init; } = [];

    /// <summary>An array that is sent while it is written, so a long one needs little memory.</summary>
    public static Reply Stream<T>(IEnumerable<T> items, Action<Utf8JsonWriter, T> write) => new(200, static json => json.WriteStartArray())
    {
        Rest = items.Select<T, Action<Utf8JsonWriter>>(item => json => write(json, item)).Append(static json => json.WriteEndArray()),
    };

    public static Reply Json(JsonNode? node) => new(200, json =>
    {
        if (node is null)
        {
            json.WriteNullValue();
        }
        else
        {
            node.WriteTo(json);
        }
    });

    public static Reply Array(IEnumerable<JsonNode?> nodes) => Json(new JsonArray([.. nodes]));

    public static Reply Written(ulong revision, bool? hasSucceeded = null) =>
        (hasSucceeded is { } value ? Json(value) : new(200, null)) with { Index = revision };

    public static Reply Text(int status, string text) => new(status, null, Encoding.UTF8.GetBytes(text));

    public async Task SendAsync(HttpContext context)
    {
        var (response, body) = (context.Response, Bytes);
        WriteHeaders(response);
        if (WriteJson is not null)
        {
            var (buffer, isPretty) = (new ArrayBufferWriter<byte>(), context.Request.Query.ContainsKey("pretty"));
            using (var json = new Utf8JsonWriter(buffer, Writing with { Indented = isPretty }))
            {
                WriteJson(json);
                foreach (var write in Rest)
                {
                    if (buffer.WrittenCount + json.BytesPending >= ChunkBytes)
                    {
                        json.Flush();
                        await response.Body.WriteAsync(buffer.WrittenMemory, context.RequestAborted);
                        buffer.ResetWrittenCount();
                    }

                    write(json);
                }
            }

            buffer.Write(isPretty ? "\n"u8 : []);
            body = buffer.WrittenMemory;
        }

        if (!response.HasStarted)
        {
            response.ContentLength = body.Length;
        }

        await response.Body.WriteAsync(body, context.RequestAborted);
    }

    private void WriteHeaders(HttpResponse response)
    {
        response.StatusCode = Status;
        response.ContentType = WriteJson is not null ? "application/json" : "text/plain; charset=utf-8";

        // A value may be HTML. No browser may take it for a page, and no cache may keep it.
        (response.Headers.XContentTypeOptions, response.Headers.ContentSecurityPolicy, response.Headers.CacheControl) =
            ("nosniff", "sandbox", "no-store");
        response.Headers["X-Consul-ContentHash"] = ContentHash;
        if (Index is { } index)
        {
            response.Headers["X-Consul-Index"] = Math.Max(1, index).ToString(CultureInfo.InvariantCulture);
            response.Headers["X-Consul-KnownLeader"] = Staleness < LongestWithLeader ? "true" : "false";
            response.Headers["X-Consul-LastContact"] = Math.Ceiling(Staleness?.TotalMilliseconds ?? int.MaxValue)
                .ToString(CultureInfo.InvariantCulture);
        }
    }
}
