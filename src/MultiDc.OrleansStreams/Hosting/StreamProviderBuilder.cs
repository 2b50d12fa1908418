using Microsoft.Extensions.Configuration;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansStreams.Hosting;
using Orleans.Providers;

[assembly: RegisterProvider("MultiDc", "Streaming", "Silo", typeof(StreamProviderBuilder))]
[assembly: RegisterProvider("MultiDc", "Streaming", "Client", typeof(StreamProviderBuilder))]

namespace MultiDc.OrleansStreams.Hosting;

/// <summary>Adds a stream provider from the configuration. A client ignores the settings, so it can share the silos' section.</summary>
internal sealed class StreamProviderBuilder : ProviderBuilder, IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddMultiDcStreams(name!, From<MultiDcStreamOptions>(configurationSection));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddMultiDcStreams(name!);
}
