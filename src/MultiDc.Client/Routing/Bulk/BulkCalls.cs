using System.Collections.Concurrent;
using System.Reflection;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Bulk;

/// <summary>
/// Moves the bulk data among the calls to one gateway to a connection of its own, which it opens when it first needs it. All grain
/// references of the gateway pass their calls through here, so callers need not know about it. While that connection is unavailable, bulk
/// calls use the ordinary one, and are still limited by the <see cref="CallWindow"/>.
/// </summary>
/// <param name="light">The ordinary connection.</param>
/// <param name="open">Opens the bulk connection.</param>
/// <param name="time">The clock.</param>
/// <param name="metrics">Counts the calls.</param>
internal sealed class BulkCalls(GatewayClient light, Func<GatewayClient> open, TimeProvider time, LinkMetrics metrics)
{
    private const int MaxCounters = 4096;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan OpeningTime = TimeSpan.FromSeconds(2);
    private static readonly ConcurrentDictionary<Type, ITypedSender> Senders = new();

    private readonly ConcurrentDictionary<(string Keyspace, CallKind Kind), CallTraffic> traffic = new();
    private readonly CallWindow requests = new(time);
    private readonly CallWindow replies = new(time);
    private Task? opening;
    private object? openingGate;
    private volatile GatewayClient? bulk;

    private interface ITypedSender
    {
        Task SendAsync(BulkCalls calls, GrainCall call, CallLoad load);
    }

    /// <summary>True while requests are on their way over a connection that works.</summary>
    public bool IsSending => requests.IsBusy && bulk is { IsUp: true };

    private long LightBytes => BulkLimits.LightBytes(light.Distance ?? light.RoundTripTime);

    /// <summary>Makes a call, and returns its task.</summary>
    public object? Send(GrainCall call) => CallLoad.Of(call.Arguments) is { } load
        ? Senders.GetOrAdd(call.Method.ReturnType, CreateSender).SendAsync(this, call, load)
        : call.InvokeOn(call.Target.Grain);

    private static ITypedSender CreateSender(Type task) =>
        (ITypedSender)Activator.CreateInstance(typeof(TypedSender<>).MakeGenericType(task.GenericTypeArguments))!;

    private static async Task<T> SendOnAsync<T>(GatewayClient connection, object grain, GrainCall call)
    {
        var lost = connection.Lost;
        try
        {
            return await ((Task<T>)call.InvokeOn(grain)!).WaitAsync(lost).ConfigureAwait(false);
        }
        catch (OperationCanceledException exception) when (lost.IsCancellationRequested)
        {
            throw new IOException("the connection for bulk data was closed", exception);
        }
    }

    private async Task<T> SendAsync<T>(GrainCall call, CallLoad load)
    {
        var counter = CounterOf(call, load.Kind);
        var counted = counter.Begin(load, LightBytes);
        long? replyBytes = null;
        try
        {
            var sending = counted.IsBulk
                ? SendBulkAsync<T>(call, load, counted.Bytes, counter.Turn)
                : (Task<T>)call.InvokeOn(call.Target.Grain)!;
            var reply = await sending.ConfigureAwait(false);
            replyBytes = CallLoad.BytesOfReply(reply) / load.Count;
            return reply;
        }
        finally
        {
            counter.End(counted, replyBytes);
        }
    }

    private CallTraffic CounterOf(GrainCall call, CallKind kind)
    {
        var keyspace = call.Arguments switch
        {
            [Bundle { Parts: [{ Replica: { } replica }, ..] }] => CallTarget.KeyspaceOf(replica),
            [string registers, _, _] => registers,
            _ => call.Target.Keyspace,
        };
        if (traffic.TryGetValue((keyspace, kind), out var known))
        {
            return known;
        }

        if (traffic.Count >= MaxCounters)
        {
            traffic.Clear();
        }

        return traffic.GetOrAdd((keyspace, kind), static _ => new());
    }

    private async Task<T> SendBulkAsync<T>(GrainCall call, CallLoad load, long bytes, SemaphoreSlim turn)
    {
        var startedAt = time.GetTimestamp();
        metrics.BulkCalls.Add(1, LinkMetrics.TagsOf(light));
        var maxWait = load.Timeout > TimeSpan.Zero && load.Timeout / 2 < MaxWait ? load.Timeout / 2 : MaxWait;
        var opened = LazyInitializer.EnsureInitialized(ref opening, ref openingGate, () => Background.Begin(() => Task.Run(OpenAsync)));
        if (bytes > LightBytes)
        {
            await opened.WaitAsync(maxWait / 2, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var connection = light;
        var grain = call.Target.Grain;
        if (bulk is { IsUp: true, Grains: { } grains } own && Suits(own, call) && call.Target.FindIn(grains) is { } found)
        {
            connection = own;
            grain = found;
        }

        if (load.Kind == CallKind.Watch)
        {
            return await SendOnAsync<T>(connection, grain, call).ConfigureAwait(false);
        }

        if (!await turn.WaitAsync(WaitTime.Left(maxWait, time.GetElapsedTime(startedAt))).ConfigureAwait(false))
        {
            return Refuse<T>(call);
        }

        Task<T>? begun;
        try
        {
            // The answer to a ping waits behind large replies, just as the ping waits behind large requests.
            var window = 2 * load.RequestBytes >= bytes ? requests : replies;
            begun = await window.TryBeginAsync(
                bytes, WaitTime.Left(maxWait, time.GetElapsedTime(startedAt)), connection != light && light.AcceptsPacing,
                () => SendOnAsync<T>(connection, grain, call), () => PingAsync(connection)).ConfigureAwait(false);
        }
        finally
        {
            turn.Release();
        }

        if (begun is null)
        {
            return Refuse<T>(call);
        }

        return await begun.ConfigureAwait(false);
    }

    private static Task PingAsync(GatewayClient connection) =>
        connection.Grains?.Get<IPingGrain>(connection.Gateway).PingAsync() ?? throw new IOException("the gateway is not connected");

    // The late answers of a bundle are collected over the ordinary connection. A load balancer may have led that to another silo.
    private bool Suits(GatewayClient connection, GrainCall call) => call.Arguments is not [Bundle] || Equals(connection.Silo, light.Silo);

    private T Refuse<T>(GrainCall call)
    {
        metrics.BulkRefusals.Add(1, LinkMetrics.TagsOf(light));
        var reason = $"the network to datacenter {light.Datacenter} is too slow for the data that this process transfers";
        return CallLoad.Refuse(call.Arguments, new(RejectionReason.Overloaded, reason)) is T refusal
            ? refusal
            : throw new TimeoutException(reason);
    }

    private async Task OpenAsync()
    {
        bulk = open();
        await bulk.FirstAnswer.WaitAsync(OpeningTime, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private sealed class TypedSender<T> : ITypedSender
    {
        public Task SendAsync(BulkCalls calls, GrainCall call, CallLoad load) => calls.SendAsync<T>(call, load);
    }
}

/// <summary>A grain that can be called over either connection.</summary>
/// <param name="Grain">Its reference on the ordinary connection.</param>
/// <param name="Keyspace">Its keyspace, if it is a replica.</param>
/// <param name="FindIn">Gets its reference on another connection.</param>
internal sealed record CallTarget(object Grain, string Keyspace, Func<GrainReferences, object?> FindIn)
{
    public static string KeyspaceOf(string key) => key[..Math.Max(0, key.IndexOf('/', StringComparison.Ordinal))];
}

/// <summary>A call that has not been made yet.</summary>
internal readonly record struct GrainCall(CallTarget Target, MethodInfo Method, object?[]? Arguments)
{
    public object? InvokeOn(object grain) => Method.Invoke(grain, BindingFlags.DoNotWrapExceptions, null, Arguments, null);
}
