using System.Reflection;
using Orleans.Concurrency;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>The address at which clients hand their calls to a silo. <see cref="IncomingFilter"/> takes them.</summary>
[Alias("MultiDc.IRelayGrain"), GrainInterfaceType("multidc.relay")]
internal interface IRelayGrain : IGrainWithIntegerKey;

/// <inheritdoc/>
[GrainType(TypeName), StatelessWorker(1), Reentrant]
internal sealed class RelayGrain : Grain, IRelayGrain
{
    public const string TypeName = "multidc.relay";
}

/// <summary>A client's call, for a silo to route. Orleans' generated requests cannot take their time limit from another call.</summary>
[GenerateSerializer, Alias("MultiDc.ClientRequest")]
internal sealed class ClientRequest : RequestBase, IOutgoingGrainCallFilter
{
    private const string NotGlobalKey = "multidc.notglobal";

    // The silo's refusal must arrive before the client gives up.
    private static readonly TimeSpan ReturnTime = TimeSpan.FromSeconds(1);

    [NonSerialized]
    private CancellationTokenSource? cancellation;

    [NonSerialized]
    private TimeSpan timeout;

    [Id(0)]
    public RelayedCall Call { get; init; } = null!;

    /// <summary>Only the serializer reads it. Orleans' own callbacks need a service, which a gateway without the relay lacks.</summary>
    [Id(1)]
    public TimeSpan Timeout
    {
        get
        {
            WasSerialized = true;
            return timeout;
        }

        set => timeout = value;
    }

    /// <summary>While this is false, the request has certainly not left the client.</summary>
    [field: NonSerialized]
    public bool WasSerialized { get; private set; }

    [field: NonSerialized]
    public Response? Response { get; private set; }

    public override bool IsCancellable => Call.Request.IsCancellable;

    /// <summary>The usual refusal of a relayed call, with a mark in its data that tells the client to call directly.</summary>
    public static UnauthorizedAccessException RefuseAsNotGlobal(GrainId target)
    {
        var refusal = CallReceiver.NotRelayed(target);
        refusal.Data[NotGlobalKey] = $"{target}";
        return refusal;
    }

    public static bool WasRefusedAsNotGlobal(Exception exception, GrainId target) => $"{target}".Equals(exception.Data[NotGlobalKey]);

    async Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context)
    {
        await context.Invoke().ConfigureAwait(false);
        Response = context.Response;
    }

    public override void SetTarget(ITargetHolder holder)
    {
        cancellation = holder.GetTarget() is RelayGrain ? new() : throw new NotSupportedException("Only the relay takes this request.");
        Call.Begin(timeout, cancellation.Token);
    }

    public override ValueTask<Response> Invoke() => throw new GlobalGrainUnavailableException(
        Call.Target, "this client's gateway lacks UseMultiDcGlobalGrains(). Give it to all silos before the clients");

    public override bool TryCancel()
    {
        cancellation?.Cancel();
        return cancellation is not null;
    }

    public override TimeSpan? GetDefaultResponseTimeout() => timeout + ReturnTime;

    public override CancellationToken GetCancellationToken() => Call.Cancellation;

    // Orleans prints it as a part of this request.
    public override object GetTarget() => Call.Target;

    public override string GetMethodName() => Call.Request.GetMethodName();

    public override string GetInterfaceName() => Call.Request.GetInterfaceName();

    public override string GetActivityName() => Call.Request.GetActivityName();

    public override Type GetInterfaceType() => typeof(IRelayGrain);

    public override MethodInfo GetMethod() => Call.Request.GetMethod();

    public override void Dispose() => Interlocked.Exchange(ref cancellation, null)?.Dispose();
}
