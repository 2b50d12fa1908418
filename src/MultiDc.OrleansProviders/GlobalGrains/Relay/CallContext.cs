using System.Reflection;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Lets one filter run outside Orleans' chain, around <paramref name="next"/>.</summary>
internal sealed class CallContext(IGrainCallContext outer, RelayedCall call, Func<Task> next)
    : IOutgoingGrainCallContext, IIncomingGrainCallContext
{
    public IInvokable Request => call.Request;

    public GrainId TargetId => call.Target;

    public GrainInterfaceType InterfaceType => call.Interface;

    public string InterfaceName => Request.GetInterfaceName();

    public string MethodName => Request.GetMethodName();

    public MethodInfo InterfaceMethod => Request.GetMethod();

    public MethodInfo ImplementationMethod => InterfaceMethod;

    public object Grain => outer.Grain;

    public GrainId? SourceId => outer.SourceId;

    public IGrainContext? SourceContext => ((IOutgoingGrainCallContext)outer).SourceContext;

    public IGrainContext TargetContext => ((IIncomingGrainCallContext)outer).TargetContext;

    public object? Result { get => outer.Result; set => outer.Result = value; }

    public Response? Response { get => outer.Response; set => outer.Response = value; }

    public Task Invoke() => next();
}
