using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.Routing.Links;

/// <summary>Wraps the factories that open the silo port and the gateway port. An Orleans client has none.</summary>
internal static class SiloListeners
{
    public static void Wrap(
        IServiceCollection services, Func<IConnectionListenerFactory, IServiceProvider, IConnectionListenerFactory> wrap)
    {
        // The service keys are internal to Orleans.
        for (var i = 0; i < services.Count; i++)
        {
            if (services[i] is { IsKeyedService: true, KeyedImplementationFactory: { } create } listeners
                && listeners.ServiceType == typeof(IConnectionListenerFactory))
            {
                services[i] = ServiceDescriptor.KeyedSingleton<IConnectionListenerFactory>(
                    listeners.ServiceKey, (provider, key) => wrap((IConnectionListenerFactory)create(provider, key), provider));
            }
        }
    }

    /// <summary>Runs a check immediately before a port is opened. Its exception stops the silo.</summary>
    public static void CheckBeforeBinding(IServiceCollection services, Func<IServiceProvider, IPEndPoint, Task> check) =>
        Wrap(services, (inner, provider) => new Checked(inner, endpoint => check(provider, endpoint)));

    private sealed class Checked(IConnectionListenerFactory inner, Func<IPEndPoint, Task> check) : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            await check((IPEndPoint)endpoint).ConfigureAwait(false);
            return await inner.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        }
    }
}
