using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Hosting;

/// <summary>Finds the providers that may keep data under Orleans' ServiceId.</summary>
internal static class OtherProviders
{
    // An object that was registered is older than the id.
    public static bool MayBeOne(ServiceDescriptor service) =>
        ProviderTypes.IsContract(service.ServiceType) && service.ServiceKey is not RingMemory.StorageName
        && (service.IsKeyedService ? service.KeyedImplementationInstance : service.ImplementationInstance) is null;

    /// <summary>Creates the providers, and lists their types. Empty if there is none.</summary>
    public static async Task<string> DescribeAsync(IServiceProvider services, IServiceCollection registered)
    {
        await using var scope = services.CreateAsyncScope();
        return string.Join(", ", registered
            .Where(MayBeOne)
            .SelectMany(service => scope.ServiceProvider.GetKeyedServices(service.ServiceType, service.ServiceKey))
            .OfType<object>()
            .Select(static provider => provider.GetType())
            .Where(ProviderTypes.MayUseServiceId)
            .Select(static type => type.Name)
            .Distinct());
    }
}
