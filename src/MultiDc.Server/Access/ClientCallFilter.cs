using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client.OrleansInternals;
using MultiDc.Grains;
using MultiDc.Server.Hosting;
using MultiDc.Server.OrleansInternals;
using Orleans.Services;

namespace MultiDc.Server.Access;

/// <summary>
/// Runs before every call to a grain of this silo. It checks the calls to MultiDc's grains, except those to replicas, which do that
/// themselves. And it keeps clients from Orleans' own grains: these can end any grain, and list all clients. It does not look at the
/// application's grains.
/// </summary>
internal sealed class ClientCallFilter(AccessGate gate, AuditLog audit, IOptions<MultiDcOptions> options) : IIncomingGrainCallFilter
{
    private static readonly Assembly Own = typeof(IReplicaGrain).Assembly;

    private readonly AccessOptions settings = options.Value.Access;
    private readonly ConcurrentDictionary<Type, bool> closed = new();

    public Task Invoke(IIncomingGrainCallContext context)
    {
        var method = context.InterfaceMethod;
        return method?.DeclaringType is not { } called || called == typeof(IReplicaGrain) ? context.Invoke()
            : called.Assembly == Own ? InvokeOwnAsync(context, method)
            : ClientIds.IsExternal(context.SourceId) && closed.GetOrAdd(called, IsClosed) ? RefuseAsync(context, called)
            : context.Invoke();
    }

    /// <summary>True if the configuration allows clients to call one of Orleans' own interfaces.</summary>
    public static bool IsListed(AccessOptions settings, string name) => settings.OrleansInterfaces.Any(allowed =>
        allowed.EndsWith('*') ? name.StartsWith(allowed[..^1], StringComparison.Ordinal) : name == allowed);

    /// <summary>True if clients may not call an interface.</summary>
    private bool IsClosed(Type called) => typeof(IGrainService).IsAssignableFrom(called) || (
        ClientInterfaces.IsOfOrleans(called.Assembly) && called.FullName is { } name
        && !ClientInterfaces.IsNeeded(name) && !IsListed(settings, name));

    private async Task InvokeOwnAsync(IIncomingGrainCallContext context, MethodInfo method)
    {
        ClientAddresses.CurrentSource = context.SourceId;
        var rule = AccessRules.Find(method);
        if (rule is { NeedsLogin: false })
        {
            await context.Invoke();
            return;
        }

        var (caller, isAllowed) = (gate.Identify(null) with { Source = context.SourceId }, true);
        if (!caller.IsSilo)
        {
            var keyspace = rule?.KeyspaceOf?.Invoke(context.Request) ?? AccessRole.AllKeyspaces;
            var rights = gate.RightsOf(caller, keyspace);
            var right = rule is null ? AccessRight.Admin : rule.Right ?? AccessRight.Read;
            right = rule?.AdmitsWriters?.Invoke(context.Request) == true ? AccessRight.Write : right;
            isAllowed = rule is not null && rights is not null && (rule.Right is null || rights.Has(right));
            isAllowed |= rule is { AdmitsSiloCertificates: true } && caller.HasSiloCertificate;
            if (!isAllowed && gate.Refuse(caller, Describe(rule, context), right, keyspace, rights) is { } refusal)
            {
                if (rule?.Describe is { } change)
                {
                    audit.Changed(caller, change(context.Request), Refusals.Describe(refusal), isAllowed: false);
                }

                context.Result = Refusals.As(method.ReturnType, refusal);
                return;
            }
        }

        var outcome = "failed";
        try
        {
            await context.Invoke();
            outcome = Refusals.Describe(context.Result);
        }
        finally
        {
            if (rule?.Describe is { } describe)
            {
                audit.Changed(caller, describe(context.Request), outcome, isAllowed);
            }
        }
    }

    private static string Describe(AccessRule? rule, IIncomingGrainCallContext context) =>
        rule?.Describe?.Invoke(context.Request) ?? $"call {context.MethodName}";

    private Task RefuseAsync(IIncomingGrainCallContext context, Type called)
    {
        var isServed = gate.Mode != AccessMode.Enforce;
        audit.RefusedInterface(context.SourceId, called.FullName!, isServed);
        return isServed ? context.Invoke() : throw new UnauthorizedAccessException(
            $"clients may not call {called.FullName}. If your application needs that, add it to MultiDc:Access:OrleansInterfaces");
    }
}
