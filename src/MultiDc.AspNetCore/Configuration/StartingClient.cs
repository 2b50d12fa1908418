using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;

namespace MultiDc.AspNetCore.Configuration;

/// <summary>Lends a client to the first read of the settings, which comes before the host has services.</summary>
internal static class StartingClient
{
    /// <exception cref="InvalidOperationException">The host is a silo, and the settings are not optional.</exception>
    public static async Task ReadAsync(
        IHostApplicationBuilder builder, MultiDcConfigurationOptions options, Func<IMultiDcClient, Task> read)
    {
        if (options.ConnectionString is null && FindReady(builder, options.ServiceKey) is { } ready)
        {
            await read(ready).ConfigureAwait(false);
        }
        else if (options is not { ConnectionString: null, ServiceKey: null } || !builder.Services.HostsMultiDc())
        {
            var settings = options.ConnectionString is { } text
                ? MultiDcClientOptions.Parse(text)
                : MultiDcClientOptions.Read(builder.Configuration, options.ServiceKey);
            await using var connection = MultiDcConnection.Create(settings);
            await read(connection).ConfigureAwait(false);
        }
        else if (!options.Optional)
        {
            throw new InvalidOperationException(
                "This process is a silo of MultiDc, so it cannot wait for settings from MultiDc before it starts. " +
                "Set the option Optional: they are then loaded as soon as the silo serves.");
        }
    }

    // A client that was registered as an object, such as one in memory.
    private static IMultiDcClient? FindReady(IHostApplicationBuilder builder, string? serviceKey)
    {
        var found = builder.Services.LastOrDefault(one => one.ServiceType == typeof(IMultiDcClient) && Equals(one.ServiceKey, serviceKey));
        return (serviceKey is null ? found?.ImplementationInstance : found?.KeyedImplementationInstance) as IMultiDcClient;
    }
}
