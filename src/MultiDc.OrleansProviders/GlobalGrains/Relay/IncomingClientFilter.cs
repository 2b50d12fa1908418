using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>The first incoming filter of a client. In a silo, <see cref="IncomingFilter"/> does its work.</summary>
internal sealed class IncomingClientFilter(IServiceProvider services) : IIncomingGrainCallFilter
{
    private readonly StoppingGateways gateways = new(services);

    public Task Invoke(IIncomingGrainCallContext context)
    {
        OriginalCaller.Show(context);
        if (StreamGrains.CarriesEvents(context.Request))
        {
            services.GetRequiredService<DeliveryContext>().Show(context);
        }

        return OrleansGateways.FindStoppingGateway(context) is { } stopping ? LeaveGatewayAsync(context, stopping) : context.Invoke();
    }

    private async Task LeaveGatewayAsync(IIncomingGrainCallContext announcement, SiloAddress stopping)
    {
        await announcement.Invoke();
        await gateways.LeaveAsync(stopping);
    }
}
