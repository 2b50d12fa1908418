using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>The first incoming filter of a client. In a silo, <see cref="IncomingFilter"/> does its work.</summary>
internal sealed class IncomingClientFilter(IServiceProvider services) : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        OriginalCaller.Show(context);
        if (StreamGrains.CarriesEvents(context.Request))
        {
            services.GetRequiredService<DeliveryContext>().Show(context);
        }

        return context.Invoke();
    }
}
