using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.Tests.Support;

/// <summary>Gives each test a MultiDc in memory, and providers from hosts that are built and not started.</summary>
public abstract class ProviderTests : IDisposable
{
    private readonly List<IHost> hosts = [];

    protected InMemoryMultiDc Store { get; } = new();

    protected ClientFaults Faults => Store.Faults;

    protected MultiDcKeyspace Keyspace => Store.CreateClient().Keyspace("default");

    protected LogLines Log { get; } = new();

    public void Dispose()
    {
        hosts.ForEach(static host => host.Dispose());
        Store.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <param name="configure">Adds the providers.</param>
    /// <param name="settings">Each is <c>key=value</c>.</param>
    protected IServiceProvider Silo(Action<ISiloBuilder> configure, params string[] settings) => Build(
        builder => builder.UseOrleans(silo =>
        {
            // The default cache takes 9 MB, and its timer outlives a silo that was never started. These tests build hundreds.
            silo.Configure<Orleans.Configuration.GrainDirectoryOptions>(static directory => directory.CacheSize = 100);
            configure(silo);

            // Orleans' JSON serializer needs a whole silo.
            if (silo.Services.All(static service => service.ServiceType != typeof(IMembershipTable)))
            {
                silo.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, 25998));
            }
        }),
        settings);

    protected IServiceProvider OrleansClient(Action<IClientBuilder> configure, params string[] settings) =>
        Build(builder => builder.UseOrleansClient(configure), settings);

    protected async Task<string[]> KeysAsync() =>
        await Keyspace.ScanAsync("").Select(static entry => entry.KeyText()).ToArrayAsync();

    private IServiceProvider Build(Action<HostApplicationBuilder> configure, string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(settings);
        builder.Logging.AddProvider(Log);
        Store.AddTo(builder.Services);
        configure(builder);
        hosts.Add(builder.Build());
        return hosts[^1].Services;
    }
}
