using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace MultiDc.AspNetCore.Tests.Support;

/// <summary>A host of the application <c>shop</c>, with its own client and log.</summary>
internal sealed record FarmProcess(IHost Host, ClientFaults Faults, LogLines Log)
{
    public T Get<T>()
        where T : notnull => Host.Services.GetRequiredService<T>();
}

/// <summary>Processes that share a MultiDc in memory.</summary>
internal sealed class MemoryFarm(TimeProvider? clock = null) : IDisposable
{
    private readonly List<IHost> hosts = [];

    public InMemoryMultiDc MultiDc { get; } = new(clock);

    /// <summary>The keyspace <c>default</c>, without faults.</summary>
    public MultiDcKeyspace Keys => MultiDc.Client.Keyspace("default");

    public async Task<string[]> KeysAsync(string prefix = "") => await Keys.ScanAsync(prefix).Select(one => one.KeyText()).ToArrayAsync();

    public FarmProcess Build(Action<HostApplicationBuilder> configure, ClientFaults? faults = null, string folder = "")
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(
            new() { ContentRootPath = Path.Combine(AppContext.BaseDirectory, folder) });
        var log = new LogLines();
        faults ??= new();
        builder.Logging.AddProvider(log);
        builder.Configuration.AddInMemoryCollection([new("MultiDc:Application", "shop")]);
        builder.Services.AddSingleton(MultiDc.CreateClient(faults)).AddSingleton(clock ?? TimeProvider.System);
        configure(builder);
        hosts.Add(builder.Build());
        return new(hosts[^1], faults, log);
    }

    public async Task<FarmProcess> StartAsync(Action<HostApplicationBuilder> configure, ClientFaults? faults = null)
    {
        var process = Build(configure, faults);
        await process.Host.StartAsync();
        return process;
    }

    public void Dispose()
    {
        hosts.ForEach(static host => host.Dispose());
        MultiDc.Dispose();
    }
}
