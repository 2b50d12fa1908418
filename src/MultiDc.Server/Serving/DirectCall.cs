using System.Reflection;
using MultiDc.Grains;
using Orleans.Runtime;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Serving;

/// <summary>
/// A part of a bundle, as a call to a replica's grain on this silo. It needs no message, but goes through the grain's own filter. So it
/// passes the same checks as a call that Orleans delivers.
/// </summary>
internal sealed class DirectCall : IIncomingGrainCallContext, IInvokable
{
    private static readonly MethodInfo WriteMany = typeof(IReplicaGrain).GetMethod(nameof(IReplicaGrain.WriteManyAsync))!;
    private static readonly MethodInfo ReadMany = typeof(IReplicaGrain).GetMethod(nameof(IReplicaGrain.ReadManyAsync))!;

    private readonly ReplicaGrain grain;
    private object target;
    private object request;

    private DirectCall(ReplicaGrain grain, object request, GrainId? source) =>
        (this.grain, target, this.request, SourceId) = (grain, grain, request, source);

    public IInvokable Request => this;

    public object Grain => grain;

    public GrainId? SourceId { get; }

    public GrainId TargetId => TargetContext.GrainId;

    public IGrainContext TargetContext => grain.GrainContext;

    public GrainInterfaceType InterfaceType => GrainInterfaceType.Create(InterfaceName);

    public string InterfaceName => typeof(IReplicaGrain).FullName!;

    public string MethodName => InterfaceMethod.Name;

    public MethodInfo InterfaceMethod => request is WriteManyRequest ? WriteMany : ReadMany;

    public MethodInfo ImplementationMethod => typeof(ReplicaGrain).GetMethod(MethodName)!;

    public object? Result { get; set; }

    public Response? Response
    {
        get => Result is null ? null : Response.FromResult(Result);
        set => Result = value?.Result;
    }

    /// <summary>Makes the call. Unless a check must wait, the requests are in the pump's inbox when this method returns its task.</summary>
    /// <param name="grain">The replica.</param>
    /// <param name="request">A <see cref="WriteManyRequest"/> or <see cref="ReadManyRequest"/>.</param>
    /// <param name="source">The client.</param>
    public static async Task<object?> MakeAsync(ReplicaGrain grain, object request, GrainId? source)
    {
        var call = new DirectCall(grain, request, source);
        await grain.Invoke(call);
        return call.Result;
    }

    /// <summary>Calls the method for such a request.</summary>
    public static async Task<object?> AskAsync(IReplicaGrain replica, object request) =>
        request is WriteManyRequest writes ? await replica.WriteManyAsync(writes) : await replica.ReadManyAsync((ReadManyRequest)request);

    public async Task Invoke() => Result = await AskAsync((IReplicaGrain)target, request);

    async ValueTask<Response> IInvokable.Invoke() => Response.FromResult(await AskAsync((IReplicaGrain)target, request));

    public object GetTarget() => target;

    public void SetTarget(ITargetHolder holder) => target = holder.GetTarget()!;

    public int GetArgumentCount() => 1;

    public object GetArgument(int index) => request;

    public void SetArgument(int index, object value) => request = value;

    public string GetMethodName() => MethodName;

    public string GetInterfaceName() => InterfaceName;

    public string GetActivityName() => $"{nameof(IReplicaGrain)}/{MethodName}";

    public MethodInfo GetMethod() => InterfaceMethod;

    public Type GetInterfaceType() => typeof(IReplicaGrain);

    // Orleans' own requests return to a pool here.
    void IDisposable.Dispose()
    {
    }
}
