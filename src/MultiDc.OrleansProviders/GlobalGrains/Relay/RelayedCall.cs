using System.Diagnostics;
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
    public KeyValuePair<string, object>[] Context { get; init; } = [];

    /// <summary>True if other calls wait for this one, so that a switch should let it pass.</summary>
    [field: NonSerialized]
    public bool IsNested { get; init; }

    [field: NonSerialized]
    public CancellationToken Cancellation { get; private set; }

    public TimeSpan Remaining => TimeSpan.FromMilliseconds(RemainingMilliseconds);

    public int RemainingMilliseconds => (int)Math.Clamp((Timeout - Stopwatch.GetElapsedTime(BeganAt)).TotalMilliseconds, 0, int.MaxValue);

    [field: NonSerialized]
    private TimeSpan Timeout { get; set; }

    [field: NonSerialized]
    private long BeganAt { get; set; }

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

    /// <summary>Starts the call's time in this process.</summary>
    public RelayedCall Begin(TimeSpan timeout, CancellationToken cancellation)
    {
        (Timeout, BeganAt, Cancellation) = (timeout, Stopwatch.GetTimestamp(), cancellation);
        return this;
    }
}
