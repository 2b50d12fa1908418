using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Shows the application's incoming filters the request context with which a stream's handler will run. The call itself may lack it,
/// because the stream sends none to a client, and cannot send one whose types only the consumer has.
/// </summary>
internal sealed class DeliveryContext(IServiceProvider services, Serializer serializer)
{
    private bool? hasFilters;

    private bool HasFilters => hasFilters ??= FilterCatalog.OfApplication(services.GetServices<IIncomingGrainCallFilter>()).Any();

    /// <summary>Throws if there are filters and this process cannot read the context, so that the delivery fails.</summary>
    public void Show(IIncomingGrainCallContext call)
    {
        if ((!HasFilters && call.Grain is not IIncomingGrainCallFilter) || call.Request.GetArgument(0) is not IStreamDelivery delivery)
        {
            return;
        }

        // A call has only one context. The stream sends the events that remain in another call.
        call.Request.SetArgument(0, delivery.CutAtNextContext());
        if (delivery.FirstContext is [])
        {
            return;
        }

        foreach (var (key, value) in serializer.Deserialize<Dictionary<string, object>>(delivery.FirstContext)!)
        {
            // An outgoing filter may have replaced an entry for this call, such as a signature.
            RequestContext.Set(key, RequestContext.Get(key) ?? value);
        }
    }
}
