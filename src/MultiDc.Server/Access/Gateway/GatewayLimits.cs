using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.OrleansInternals;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.Session;

namespace MultiDc.Server.Access.Gateway;

/// <summary>
/// Decides which messages a gateway refuses for their size. Only those for an application's grains keep Orleans' limits. All others have
/// MultiDc's, because every user may call MultiDc's grains and Orleans' services.
/// </summary>
internal sealed class GatewayLimits(
    GrainTypeResolver types, Serializer serializer, SerializerSessionPool sessions, IOptions<SiloMessagingOptions> orleans,
    ReceiveMemory memory, DedicatedSilo? dedicated = null) : IMessageRules
{
    /// <summary>The largest request fits with its encoding, and so does any message between silos.</summary>
    public const int MaxBodyBytes = 2 * RequestLimits.MaxRequestBytes;

    /// <summary>The head has the grain's key and Orleans' request context.</summary>
    public const int MaxHeadBytes = 32 * 1024;

    private readonly byte[][] own =
    [
        .. typeof(GatewayLimits).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Grain)) && !type.IsAbstract)
            .Select(type => types.GetGrainType(type).AsSpan().ToArray()),
    ];

    /// <summary>Applies the limits to each connection. It is the last middleware, because only Orleans understands a refusal.</summary>
    public static void AddTo(IConnectionBuilder pipe) =>
        pipe.Use(next => connection => pipe.ApplicationServices.GetRequiredService<GatewayLimits>().RunAsync(connection, next));

    public string? FindSizeProblem(ReadOnlySpan<byte> head, int headBytes, int bodyBytes)
    {
        var isOwn = IsOwn(head);
        var maxHeadBytes = isOwn ? MaxHeadBytes : orleans.Value.MaxMessageHeaderSize;
        if (headBytes > maxHeadBytes)
        {
            return $"the grain's key and the request context have {headBytes} bytes; this gateway accepts at most {maxHeadBytes}";
        }

        var maxBodyBytes = isOwn ? MaxBodyBytes : orleans.Value.MaxMessageBodySize;
        return bodyBytes > maxBodyBytes ? $"the message has {bodyBytes} bytes; this gateway accepts at most {maxBodyBytes}" : null;
    }

    public string? FindContentProblem(ReadOnlySpan<byte> head, ReadOnlySequence<byte> wholeHead, ReadOnlySequence<byte> body) =>
        IsOwn(head) ? MessageScan.FindProblem(wholeHead, body, MaxBodyBytes, sessions) : null;

    public byte[] CreateRefusal(ReadOnlySpan<byte> head, string problem) =>
        MessageHead.ReplaceRequest(head, serializer.SerializeToArray<object>(new RefusedBody(problem)))
        ?? throw new ConnectionAbortedException($"A client's connection was ended: {problem}");

    private bool IsOwn(ReadOnlySpan<byte> head) => dedicated is not null || !MessageHead.IsCertainlyForApplication(head, own);

    private async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var open = connection.Transport;
        using var input = new LimitedInput(open.Input, this, memory.For(connection));
        connection.Transport = new Ends(input, open.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = open;
        }
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

/// <summary>As a service of a silo, it says that no application's grains are called through this silo's gateway.</summary>
internal sealed class DedicatedSilo;
