using System.Buffers;
using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace MultiDc.Consul.Http;

/// <summary>A request that was admitted.</summary>
/// <param name="context">The request.</param>
/// <param name="name">What follows the route in the path, decoded: a key, an id or a name.</param>
/// <param name="rights">The visitor's rights.</param>
/// <param name="memory">Pays for what the request holds.</param>
internal sealed class ConsulRequest(HttpContext context, string name, Rights rights, MemoryShare memory)
{
    public const int MaxBodyBytes = 512 * 1024;

    private const int MaxDiscardedBytes = 64 * 1024 * 1024;

    public HttpContext Context => context;

    public string Name => name;

    public CancellationToken Aborted => context.RequestAborted;

    /// <summary>They are read again while a blocking query waits, and when it ends.</summary>
    public Rights Rights { get; set; } = rights;

    public MemoryShare Memory => memory;

    /// <summary>
    /// Always named, because a keyspace can have a weaker default. <c>max_stale</c> gets a fresh read, which meets any bound.
    /// </summary>
    public ReadLevel Level => !Has("stale") || Has("max_stale") ? ReadLevel.Linearizable
        : Has("consistent")
            ? throw RefusedException.BadRequest("Cannot specify ?stale with ?consistent, conflicting semantics") : ReadLevel.Local;

    /// <summary>The address from which it came.</summary>
    public string RemoteAddress => TextOf(context.Connection.RemoteIpAddress);

    public string LocalAddress => TextOf(context.Connection.LocalIpAddress);

    /// <summary>A flag counts when it is present, whatever its value is.</summary>
    public bool Has(string parameter) => context.Request.Query.ContainsKey(parameter);

    public string Text(string parameter) => context.Request.Query[parameter] is [{ } first, ..] ? first : "";

    /// <summary>Without repetitions, because each value is compared with every instance.</summary>
    public string[] Texts(string parameter) =>
        [.. context.Request.Query[parameter].OfType<string>().Where(static text => text.Length > 0).Distinct()];

    public ulong? Number(string parameter) => !Has(parameter) ? null
        : ulong.TryParse(Text(parameter), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw RefusedException.BadRequest(
            $"Invalid {parameter} \"{Text(parameter)}\": it must be a whole number from 0 to {ulong.MaxValue}");

    /// <summary>A flag that may also be written as true or false.</summary>
    public bool IsOn(string parameter) => Has(parameter) && Text(parameter).ToLowerInvariant() switch
    {
        "" or "1" or "t" or "true" => true,
        "0" or "f" or "false" => false,
        var other => throw RefusedException.BadRequest($"Invalid value for ?{parameter}: \"{other}\" is neither true nor false"),
    };

    /// <summary>There is one namespace, and no peer. A request for another must not get this one's data.</summary>
    public void RequireOwnScope()
    {
        foreach (var parameter in (ReadOnlySpan<string>)["ns", "partition", "peer", "sameness-group"])
        {
            if (Text(parameter) is not "" and var value && (parameter, value) is not ("ns" or "partition", "default"))
            {
                throw RefusedException.BadRequest(
                    $"Invalid query parameter: \"{parameter}\". MultiDc has no namespaces, partitions or peers");
            }
        }

        foreach (var header in (ReadOnlySpan<string>)["X-Consul-Namespace", "X-Consul-Partition"])
        {
            if (context.Request.Headers[header] is [not ("" or "default"), ..])
            {
                throw RefusedException.BadRequest($"{header} is not served. MultiDc has no namespaces or partitions");
            }
        }

        if ((IsOn("connect") ? "connect" : IsOn("ingress") ? "ingress" : Text("segment") is "" or "_all" ? null : "segment") is { } other)
        {
            throw RefusedException.BadRequest($"Invalid query parameter: \"{other}\". MultiDc has no service mesh and no segments");
        }
    }

    public string RequireName(string what) => name.Length > 0 ? name : throw RefusedException.BadRequest($"Missing {what}");

    public async Task<JsonFields> ReadJsonAsync() => JsonFields.Parse(await ReadBodyAsync()).RequireOwnScope();

    /// <summary>The body as bytes, whatever its content type says.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadBodyAsync()
    {
        // The server discards the rest of a body that is too long, because many clients send all before they read the refusal.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = MaxDiscardedBytes;
        }

        RequireSmall(context.Request.ContentLength ?? 0);
        var reader = context.Request.BodyReader;
        for (var takenBytes = 0L; ;)
        {
            var read = await reader.ReadAsync(context.RequestAborted);
            var (buffer, isKept) = (read.Buffer, false);
            try
            {
                RequireSmall(buffer.Length);
                memory.Take(buffer.Length - takenBytes);
                (takenBytes, isKept) = (buffer.Length, !read.IsCompleted);
                if (read.IsCompleted)
                {
                    return buffer.ToArray();
                }
            }
            finally
            {
                reader.AdvanceTo(isKept ? buffer.Start : buffer.End, buffer.End);
            }
        }
    }

    private static void RequireSmall(long bytes)
    {
        if (bytes > MaxBodyBytes)
        {
            throw RefusedException.TooLarge($"Request body too large: at most {MaxBodyBytes} bytes are allowed");
        }
    }

    private static string TextOf(IPAddress? address) =>
        (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "";
}
