using System.Reflection;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>The methods of <see cref="ModelGrain"/>.</summary>
internal enum GrainMethod
{
    /// <summary>Answers from memory, and interleaves with other calls.</summary>
    Read,
    Write,

    /// <summary>Changes the state in memory. The next write or the deactivation stores it.</summary>
    Buffer,
    CallOther,
    Deactivate,
    Migrate,
    CallSelf,

    /// <summary>Calls another grain through a silo that lacks the relay, and passes its exception on.</summary>
    CallWithoutRelay,

    /// <summary>Like <see cref="Read"/>, but callers in other clusters may cache its result.</summary>
    CachedRead,

    /// <summary>A timer changes the state in memory.</summary>
    Tick,

    /// <summary>Gives the activation a timer.</summary>
    StartTimer,
}

/// <summary>One call of the application, and what has become of it.</summary>
internal class ModelRequest(int number, GrainId target, GrainMethod method) : RequestBase
{
    public int Number => number;

    public GrainId Target => target;

    public GrainMethod Method => method;

    public TimeSpan? Timeout { get; init; }

    public bool IsOneWay => Options.HasFlag(InvokeMethodOptions.OneWay);

    public bool IsRead => method is GrainMethod.Read or GrainMethod.CachedRead;

    /// <summary>Of a cached read: what the grain has returned, and at the end what its caller has got.</summary>
    public object? Result { get; set; }

    public bool WasSentDirectly { get; set; }

    public bool HasRun { get; set; }

    /// <summary>True if its caller was told that it has not run and never will.</summary>
    public bool IsRefused { get; set; }

    /// <summary>True if Orleans alone has routed it, because its type was off.</summary>
    public bool WasSentWhileOff { get; set; }

    public override TimeSpan? GetDefaultResponseTimeout() => Timeout;

    public override string GetInterfaceName() => ModelGrain.Interface;

    public override Type GetInterfaceType() => typeof(ModelGrain);

    public override string GetMethodName() => method.ToString();

    public override string GetActivityName() => GetMethodName();

    public override MethodInfo GetMethod() => method switch
    {
        GrainMethod.Read => typeof(IModelMethods).GetMethod(nameof(IModelMethods.ReadAsync))!,
        GrainMethod.CachedRead => typeof(IModelMethods).GetMethod(nameof(IModelMethods.CachedReadAsync))!,
        GrainMethod.Tick => typeof(IRemindable).GetMethods()[0],
        _ => typeof(IModelMethods).GetMethod(nameof(IModelMethods.ChangeAsync))!,
    };

    public override object GetTarget() => throw new NotSupportedException();

    public override void SetTarget(ITargetHolder holder) => throw new NotSupportedException();

    public override ValueTask<Response> Invoke() => throw new NotSupportedException();

    [System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA1816", Justification = "It holds nothing.")]
    public override void Dispose()
    {
    }

    public override string ToString() => $"call {number} ({method} of {target}{(IsOneWay ? ", one-way" : "")})";
}

/// <summary>Like Orleans' transactional requests, it is its own filter, and expects one response each time that the filter runs.</summary>
internal sealed class TransactionalRequest(int number, GrainId target, GrainMethod method)
    : ModelRequest(number, target, method), IOutgoingGrainCallFilter
{
    public int Forks { get; private set; }

    public bool HasJoined { get; private set; }

    async Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context)
    {
        Forks++;
        await context.Invoke();
        HasJoined = Number.Equals(context.Response?.Result);
    }
}
