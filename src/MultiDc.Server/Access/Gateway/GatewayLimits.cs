using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Server.Hosting;
using MultiDc.Server.OrleansInternals;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Serialization;

namespace MultiDc.Server.Access.Gateway;

/// <summary>
/// Decides which messages a gateway refuses for their size. Those for MultiDc's grains have MultiDc's limits, and those for an
/// application's grains keep Orleans' limits.
/// </summary>
internal sealed class GatewayLimits(
    GrainTypeResolver types, Serializer serializer, IOptions<SiloMessagingOptions> orleans, IOptions<MultiDcOptions> options,
    TimeProvider time, DedicatedSilo? dedicated = null) : IMessageRules
{
    /// <summary>The largest request fits with its encoding, and so does any message between silos.</summary>
    public const int MaxBodyBytes = 2 * RequestLimits.MaxRequestBytes;

    /// <summary>The head has the grain's key and Orleans' request context.</summary>
    public const int MaxHeadBytes = 32 * 1024;

    public const int MaxDepth = 64;

    private readonly ReceiveBudget budget = new(options.Value.Memory.ReceiveBytes, time);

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

    public string? FindBodyProblem(ReadOnlySpan<byte> head, ReadOnlySequence<byte> body) =>
        IsOwn(head) && MessageDepth.Exceeds(body, MaxDepth) ? $"the message's objects are nested more than {MaxDepth} levels deep" : null;

    public byte[] CreateRefusal(ReadOnlySpan<byte> head, string problem) =>
        MessageHead.ReplaceRequest(head, serializer.SerializeToArray<object>(new RefusedBody(problem)))
        ?? throw new ConnectionAbortedException($"A client's connection was ended: {problem}");

    private bool IsOwn(ReadOnlySpan<byte> head) => dedicated is not null || MessageHead.IsFor(head, own);

    private async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var open = connection.Transport;
        using var input = new LimitedInput(open.Input, this, ReserveAsync);
        connection.Transport = new Ends(input, open.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = open;
        }

        async ValueTask<IDisposable?> ReserveAsync(long bytes, CancellationToken cancellationToken) =>
            bytes <= ReceiveBudget.FreeBytes ? null : await budget.TakeAsync(bytes, Abort, cancellationToken);

        void Abort() => connection.Abort(new("A client's connection was ended: it sent a large message too slowly while others waited"));
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

/// <summary>As a service of a silo, it says that no application's grains are called through this silo's gateway.</summary>
internal sealed class DedicatedSilo;
