using System.Collections.Concurrent;
using MultiDc.Server.Basics;
using Orleans.Concurrency;
using Orleans.Serialization.Invocation;
using Orleans.Services;

namespace MultiDc.Server.Access;

/// <summary>
/// Checks the <see cref="SiloCredential"/> of every call between silos. Those are the calls to the grain interfaces of this assembly. A
/// method that has no credential is refused, so none can forget it.
/// </summary>
internal sealed class SiloCallFilter(SiloAuthenticator authenticator) : IIncomingGrainCallFilter
{
    private const int NoCredential = -1;

    // The position of the credential among the arguments, by the type of the request. Null: anybody may call.
    private readonly ConcurrentDictionary<Type, int?> positions = new();

    public Task Invoke(IIncomingGrainCallContext context)
    {
        try
        {
            Require(context.Request);
        }
        catch (UnauthorizedAccessException) when (context.InterfaceMethod.IsDefined(typeof(OneWayAttribute), inherit: false))
        {
            // The authenticator has counted and logged the refusal. Orleans would add a stack trace for every Raft message.
            context.Response = Response.Completed;
            return Task.CompletedTask;
        }

        return context.Invoke();
    }

    /// <exception cref="UnauthorizedAccessException">Only silos of this system may make the call, and the caller is none.</exception>
    public void Require(IInvokable request)
    {
        if (positions.GetOrAdd(request.GetType(), static (_, request) => FindCredential(request), request) is { } position)
        {
            authenticator.Require(position == NoCredential ? default : (SiloCredential)request.GetArgument(position)!);
        }
    }

    private static int? FindCredential(IInvokable request)
    {
        var called = request.GetInterfaceType();
        if (called?.Assembly != typeof(SiloCallFilter).Assembly)
        {
            return null;
        }

        // Most grain services have had no credential since their first release. ClientCallFilter keeps clients from them.
        var method = request.GetMethod();
        var position = Array.FindIndex(method.GetParameters(), static parameter => parameter.ParameterType == typeof(SiloCredential));
        if (position == NoCredential && typeof(IGrainService).IsAssignableFrom(called))
        {
            return null;
        }

        // A datacenter proves to strangers that it has the key, because they show their credential only to those that do.
        return called == typeof(IHomeRegisterGrain) && method.Name == nameof(IHomeRegisterGrain.ProveAsync) ? null : position;
    }
}
