using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using MultiDc.Grains;
using MultiDc.Routing.Bulk;

namespace MultiDc.Routing.Links;

/// <summary>
/// Calls a grain with only MultiDc's own entries in Orleans' request context. Orleans sends the whole context with each call, and a silo
/// drops a message that contains a type which it does not know. The caller's context stays as it is. Every call of a client passes
/// here, so this is also where a call that exceeds the <see cref="RequestLimits"/> is refused.
/// </summary>
/// <remarks>An outgoing call filter could do this too, but it would slow down all calls of the application.</remarks>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
internal class OwnContextGrain : DispatchProxy
{
    /// <summary>The entry with a silo's credential.</summary>
    public const string SiloKey = "multidc.silo";

    /// <summary>The entry with the client for which a silo calls.</summary>
    public const string ClientKey = "multidc.client";

    private CallTarget target = null!;
    private BulkCalls? bulk;
    private bool hasLimits;

    public static TGrain Of<TGrain>(TGrain grain, string key, BulkCalls? bulk)
        where TGrain : class, IGrainWithStringKey
    {
        var proxy = Create<TGrain, OwnContextGrain>();
        var own = (OwnContextGrain)(object)proxy;
        own.target = new(grain, CallTarget.KeyspaceOf(key), other => other.Find<TGrain>(key));
        own.bulk = bulk;
        own.hasLimits = typeof(TGrain).Assembly == typeof(RequestLimits).Assembly;
        return proxy;
    }

    // Orleans copies the context before the call returns its task.
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (FindExceededLimit(args) is { } problem)
        {
            return Refuse(targetMethod!.ReturnType, problem);
        }

        KeyValuePair<string, object>[] foreign = RequestContext.Keys.Any(IsForeign)
            ? [.. RequestContext.Entries.Where(static entry => IsForeign(entry.Key))]
            : [];
        foreach (var (key, _) in foreign)
        {
            RequestContext.Remove(key);
        }

        try
        {
            var call = new GrainCall(target, targetMethod!, args);
            return bulk is null ? call.InvokeOn(target.Grain) : bulk.Send(call);
        }
        finally
        {
            foreach (var (key, value) in foreign)
            {
                RequestContext.Set(key, value);
            }
        }
    }

    private string? FindExceededLimit(object?[]? arguments)
    {
        if (!hasLimits)
        {
            return null;
        }

        foreach (var argument in arguments ?? [])
        {
            if (RequestLimits.DescribeProblem(argument) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    private static object? Refuse(Type returned, string problem)
    {
        var reply = RefusalReplies.OfExceededLimit(returned, problem);
        return typeof(Task).GetMethod(nameof(Task.FromResult))!.MakeGenericMethod(returned.GenericTypeArguments).Invoke(null, [reply]);
    }

    private static bool IsForeign(string key) => key is not (IAccessGrain.TicketKey or SiloKey or ClientKey or RestorePass.ContextKey);
}
