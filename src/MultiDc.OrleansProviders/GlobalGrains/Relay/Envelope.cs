using System.Reflection;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Carries a request to a global grain in this cluster, with its caller and the time that the caller has left.
/// </summary>
/// <remarks>The application never sees it: <see cref="IncomingFilter"/> and <see cref="InterleavingPredicates"/> open it.</remarks>
[GenerateSerializer, Alias("MultiDc.Envelope")]
internal sealed class Envelope : RequestBase
{
    [Id(0)]
    public IInvokable Inner { get; init; } = null!;

    /// <summary>A silo of 0.6.0 leaves it zero.</summary>
    [Id(1)]
    public TimeSpan Timeout { get; init; }

    /// <summary>The source that call filters must see. Null if it is the sender, and from a silo of 0.6.0.</summary>
    [Id(2)]
    public GrainId? Caller { get; init; }

    /// <summary>Null except in the sender's silo.</summary>
    [field: NonSerialized]
    public RelayedCall? Call { get; init; }

    /// <summary>False unless the caller wants a cancellation, because the sender's silo may have <c>CancelRequestOnTimeout</c>.</summary>
    public override bool IsCancellable =>
        Inner.IsCancellable && Call is not { CancelsOnTimeout: false, Cancellation.IsCancellationRequested: false };

    // Only the silo of a global grain is sure to open it before the application's filters run.
    public override void SetTarget(ITargetHolder holder) => Inner.SetTarget(
        (holder as IGrainContext)?.GetComponent<Ownership>() is not null ? holder : throw new NotSupportedException(
            $"The target of {GetInterfaceName()} is not global in its silo. Use 'multidc grains off' while such a change is rolled out."));

    public override TimeSpan? GetDefaultResponseTimeout() => Timeout;

    public override ValueTask<Response> Invoke() => Inner.Invoke();

    public override object GetTarget() => Inner.GetTarget()!;

    public override int GetArgumentCount() => Inner.GetArgumentCount();

    public override object GetArgument(int index) => Inner.GetArgument(index)!;

    public override void SetArgument(int index, object value) => Inner.SetArgument(index, value);

    public override string GetMethodName() => Inner.GetMethodName();

    public override string GetInterfaceName() => Inner.GetInterfaceName();

    public override string GetActivityName() => Inner.GetActivityName();

    public override Type GetInterfaceType() => Inner.GetInterfaceType();

    public override MethodInfo GetMethod() => Inner.GetMethod();

    public override CancellationToken GetCancellationToken() => Inner.GetCancellationToken();

    public override bool TryCancel() => Inner.TryCancel();

    public override void Dispose() => Inner.Dispose();
}
