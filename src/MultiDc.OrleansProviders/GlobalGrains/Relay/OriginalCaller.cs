using MultiDc.Client.OrleansInternals;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Shows call filters who has made a relayed call, instead of the silo that has handed it to Orleans. The caller travels in the request
/// context, because observers and grains that are not global get no <see cref="Envelope"/>.
/// </summary>
/// <remarks>It is the first incoming filter of a client. In a silo, <see cref="IncomingFilter"/> does its work.</remarks>
internal sealed class OriginalCaller : IIncomingGrainCallFilter
{
    /// <summary>
    /// In the request context: the target and the caller. This is a format on the wire. A receiver without the relay leaves the entry in
    /// its context, so the target keeps it from applying to further calls.
    /// </summary>
    public const string Key = "multidc.caller";

    /// <summary>Names the caller in the next message to the call's target, unless that is the sender anyway.</summary>
    public static void Announce(RelayedCall call, GrainId sender)
    {
        if (call.Caller is { } caller && caller != sender)
        {
            RequestContext.Set(Key, KeyValuePair.Create(call.Target, caller));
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
        if (entry is KeyValuePair<GrainId, GrainId>(var target, var caller) && target == context.TargetId
            && !ClientIds.IsExternal(context.SourceId))
        {
            IncomingCalls.ShowSource(context, caller);
        }
    }

    public Task Invoke(IIncomingGrainCallContext context)
    {
        Show(context);
        return context.Invoke();
    }
}
