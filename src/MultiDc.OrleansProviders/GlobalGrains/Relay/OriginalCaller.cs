using MultiDc.Client.OrleansInternals;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Shows call filters who has made a relayed call, instead of the silo that has handed it to Orleans. The caller travels in the request
/// context to observers and to grains that are not global, because they get no <see cref="Envelope"/>.
/// </summary>
internal static class OriginalCaller
{
    /// <summary>
    /// In the request context: the target, the caller and a <see cref="RelaySeal"/>. This is a format on the wire. A grain sees the entry
    /// while it is activated, so the target keeps it from applying to other grains.
    /// </summary>
    public const string Key = "multidc.caller";

    /// <summary>The value of the entry.</summary>
    public static object ClaimOf(GrainId target, GrainId caller) => (target, caller, (object)RelaySeal.Own);

    /// <summary>Names the caller in the next message to the call's target, unless that is the sender anyway.</summary>
    public static void Announce(RelayedCall call, GrainId sender)
    {
        if (call.Caller is { } caller && caller != sender)
        {
            RequestContext.Set(Key, ClaimOf(call.Target, caller));
        }
        else
        {
            RequestContext.Remove(Key);
        }
    }

    /// <summary>Makes the announced caller the call's source. Only a silo can announce one.</summary>
    public static void Show(IIncomingGrainCallContext context)
    {
        if (RequestContext.Get(Key) is not { } entry)
        {
            return;
        }

        RequestContext.Remove(Key);
        if (entry is ValueTuple<GrainId, GrainId, object>(var target, var caller, RelaySeal { IsIntact: true })
            && target == context.TargetId && !ClientIds.IsExternal(context.SourceId))
        {
            IncomingCalls.ShowSource(context, caller);
        }
    }
}
