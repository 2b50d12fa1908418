using System.Reflection;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Health;

/// <summary>
/// Asks a relay grain for its silo's <see cref="Readiness"/>. It is not a generated request, because it must pass by the application's
/// filters, which may demand a user. <see cref="IncomingFilter"/> answers it.
/// </summary>
[GenerateSerializer, Alias("MultiDc.ReadinessRequest")]
internal sealed class ReadinessRequest : RequestBase
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    [NonSerialized]
    private object? target;

    public override ValueTask<Response> Invoke() => throw new NotSupportedException("The silo lacks UseMultiDcGlobalGrains().");

    public override TimeSpan? GetDefaultResponseTimeout() => Timeout;

    public override void SetTarget(ITargetHolder holder) => target = holder.GetTarget();

    public override object GetTarget() => target!;

    public override string GetMethodName() => nameof(Readiness);

    public override string GetInterfaceName() => typeof(IRelayGrain).FullName!;

    public override string GetActivityName() => $"{nameof(IRelayGrain)}/{nameof(Readiness)}";

    public override Type GetInterfaceType() => typeof(IRelayGrain);

    public override MethodInfo GetMethod() => typeof(ReadinessRequest).GetMethod(nameof(Invoke))!;

    public override void Dispose() => target = null;
}
