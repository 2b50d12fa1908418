using System.Reflection;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What Orleans shows to a call filter.</summary>
internal sealed class FilterContext(ModelRequest request, ushort version, Func<FilterContext, Task> next)
    : IOutgoingGrainCallContext, IIncomingGrainCallContext
{
    private static readonly GrainInterfaceType Interface = GrainInterfaceType.Create(ModelGrain.Interface);

    public IInvokable Request => request;

    public object Grain => new Reference(new(TargetId.Type, Interface, version, null!, default, null!, null!, null!), TargetId.Key);

    public GrainId? SourceId { get; init; }

    public IGrainContext? SourceContext => null;

    public GrainId TargetId => request.Target;

    public IGrainContext TargetContext { get; init; } = null!;

    public GrainInterfaceType InterfaceType => Interface;

    public string InterfaceName => request.GetInterfaceName();

    public string MethodName => request.GetMethodName();

    public MethodInfo InterfaceMethod => request.GetMethod();

    public MethodInfo ImplementationMethod => request.GetMethod();

    public object? Result { get; set; }

    public Response? Response { get; set; }

    public Task Invoke() => next(this);

    private sealed class Reference(GrainReferenceShared shared, IdSpan key) : GrainReference(shared, key);
}
