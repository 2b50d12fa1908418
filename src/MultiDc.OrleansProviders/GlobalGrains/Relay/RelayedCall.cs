using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>The end of one attempt. Without a response, the call has certainly not run.</summary>
internal readonly record struct Attempt(Response? Response, string Refusal = "", bool IsUnreachable = false)
{
    public static Attempt Refused(string why) => new(null, why);
}

/// <summary>A call on its way to a global grain or an observer. The members with an id are a format on the wire.</summary>
[GenerateSerializer, Alias("MultiDc.RelayedCall")]
internal sealed class RelayedCall
{
    /// <summary>How long a silo waits for the answer to a one-way call. It must not count as an open-ended call at the receiver.</summary>
    public static readonly TimeSpan OneWayTimeout = TimeSpan.FromHours(1);

    [Id(0)]
    public GrainId Target { get; init; }

    [Id(1)]
    public GrainInterfaceType Interface { get; init; }

    [Id(2)]
    public InvokeMethodOptions Options { get; init; }

    [Id(3)]
    public IInvokable Request { get; init; } = null!;

    /// <summary>Orleans' request context.</summary>
    [Id(4)]
    public KeyValuePair<string, object>[] Context { get; set; } = [];

    /// <summary>The caller's version of the interface. Zero if it has none.</summary>
    [Id(5)]
    public ushort Version { get; init; }

    /// <summary>If set, the owner must hand the grain over to this cluster. There is no request then, as it might be unreadable.</summary>
    [Id(6)]
    public string? Successor { get; init; }

    /// <summary>If set, the call goes to a grain of this cluster that is not global, such as a stream's consumer.</summary>
    [Id(7)]
    public string? Cluster { get; set; }

    /// <summary>The lease id of the silo that has relayed the call.</summary>
    [Id(8)]
    public string? Sender { get; set; }

    [Id(9)]
    public CacheStep Step { get; set; }

    /// <summary>The permit that a <see cref="CacheStep.Renew"/> extends.</summary>
    [Id(10)]
    public long Epoch { get; init; }

    /// <summary>The source that call filters must see. A client's gateway sets it, and a silo of 0.6.0 leaves it null.</summary>
    [Id(11)]
    public GrainId? Caller { get; init; }

    /// <summary>The caller wants the method's own outcome after a cancellation. A process of 0.6.0 leaves it false.</summary>
    [Id(12)]
    public bool WaitsForAcknowledgement { get; init; }

    /// <summary>The caller wants the method to be cancelled when the call's time is up. A process of 0.6.0 leaves it false.</summary>
    [Id(13)]
    public bool CancelsOnTimeout { get; init; }

    public bool IsOneWay => (Options & InvokeMethodOptions.OneWay) != 0;

    [field: NonSerialized]
    public CallSource Source { get; init; }

    /// <summary>The activation that makes the call, if it is global.</summary>
    [field: NonSerialized]
    public Ownership? Origin { get; init; }

    [field: NonSerialized]
    public CancellationToken Cancellation { get; private set; }

    /// <summary>Limits the search for the target, if the call itself may take much longer.</summary>
    [field: NonSerialized]
    public TimeSpan? RoutingTimeout { get; set; }

    public TimeSpan RemainingToRoute => RoutingTimeout < Timeout ? RoutingTimeout.Value - Time.GetElapsedTime(BeganAt) : Remaining;

    public TimeSpan Remaining => TimeSpan.FromMilliseconds(RemainingMilliseconds);

    public int RemainingMilliseconds => (int)Math.Clamp((Timeout - Time.GetElapsedTime(BeganAt)).TotalMilliseconds, 0, int.MaxValue);

    [field: NonSerialized]
    private TimeSpan Timeout { get; set; }

    [field: NonSerialized]
    private long BeganAt { get; set; }

    [field: NonSerialized]
    private TimeProvider Time { get => field ?? TimeProvider.System; set; }

    public static bool IsToObserver(GrainId target, IInvokable request) =>
        target.IsClient() && request.GetInterfaceType().IsAssignableTo(typeof(IGrainObserver));

    /// <summary>A token does not travel, and a refused attempt has replaced it.</summary>
    public static void RestoreToken(IInvokable request, CancellationToken cancellation)
    {
        for (var i = 0; request.IsCancellable && i < request.GetArgumentCount(); i++)
        {
            if (request.GetArgument(i) is CancellationToken)
            {
                request.SetArgument(i, cancellation);
            }
        }
    }

    /// <summary>Keeps only what a client could also choose in a direct call, and takes the current request context.</summary>
    public RelayedCall AcceptFrom(GrainId? sender) => new RelayedCall
    {
        Target = Target,
        Interface = Interface,
        Options = Options,
        Request = Request,
        Context = [.. RequestContext.Entries],
        Version = Version,
        Caller = sender,
        WaitsForAcknowledgement = WaitsForAcknowledgement,
        CancelsOnTimeout = CancelsOnTimeout,
    }.Begin(Remaining, Time, IsOneWay ? CancellationToken.None : Cancellation);

    /// <summary>The timeout of a one-way call limits only the search for its target. A refusal can still arrive much later.</summary>
    public void LimitOnlyRouting()
    {
        RoutingTimeout = Timeout;
        Timeout = OneWayTimeout;
    }

    /// <summary>Starts the call's time in this process.</summary>
    public RelayedCall Begin(TimeSpan timeout, CancellationToken cancellation) => Begin(timeout, TimeProvider.System, cancellation);

    /// <inheritdoc cref="Begin(TimeSpan, CancellationToken)"/>
    public RelayedCall Begin(TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        Time = time;
        (Timeout, BeganAt, Cancellation) = (timeout, time.GetTimestamp(), cancellation);
        return this;
    }
}
