using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.OrleansProviders;
using Orleans.Configuration;
using Orleans.Runtime.Placement;
using Orleans.Storage;

namespace MultiDc.Comparison.Processor;

/// <summary>Two silos in this process. All calls begin in the near one, and a grain's key begins with the name of its silo.</summary>
/// <remarks>They end with the process, because a graceful stop would move every grain to the other silo.</remarks>
internal sealed class SiloPair(IHost near, IHost far)
{
    public const string Near = "near";
    public const string Far = "far";

    private const string Application = "processor";

    private IGrainFactory Grains => field ??= near.Services.GetRequiredService<IGrainFactory>();

    /// <summary>Two clusters with the recommended setup.</summary>
    /// <param name="port">The first of two ports.</param>
    /// <param name="settingsFile">What <c>multidc app create processor</c> has written.</param>
    public static SiloPair OfMultiDc(int port, string settingsFile)
    {
        return new(Build(Near, port, silo => Configure(silo, Near)), Build(Far, port + 1, silo => Configure(silo, Far)));

        void Configure(ISiloBuilder silo, string cluster) => silo
            .Configure<ClusterOptions>(options => options.ClusterId = cluster)
            .Configure<MultiDcGlobalGrainOptions>(static options => options.Home = HomeOf)
            .UseMultiDcApplication(Application, options => options.SettingsFile = settingsFile);
    }

    /// <summary>Plain Orleans.</summary>
    /// <param name="port">The first of two ports.</param>
    /// <param name="isOneCluster">False keeps the silos apart, so that an activation needs no call to the other one's directory.</param>
    public static SiloPair OfOrleans(int port, bool isOneCluster)
    {
        var primaryOfFar = isOneCluster ? port : port + 1;
        return new(Build(Near, port, silo => Configure(silo, port)), Build(Far, port + 1, silo => Configure(silo, primaryOfFar)));

        static void Configure(ISiloBuilder silo, int primaryPort) => silo
            .UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, primaryPort))
            .Services.AddSingleton<IGrainStorage, JsonMemoryStorage>();
    }

    public async Task StartAsync()
    {
        await near.StartAsync();
        await far.StartAsync();
    }

    public ICartGrain GetGrain(string silo, string name) => Grains.GetGrain<ICartGrain>($"{silo}/{name}");

    /// <summary>Activates a grain in the given silo. Plain Orleans has no homes, so it gets a hint.</summary>
    public async Task<ICartGrain> PlaceAsync(string silo, string name)
    {
        var host = silo == Near ? near : far;
        RequestContext.Set(IPlacementDirector.PlacementHintKey, host.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        var grain = GetGrain(silo, name);
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICartGrain>(grain.GetGrainId()).GetSiloAsync();
        return grain;
    }

    private static string HomeOf(GrainId grain) => grain.Key.AsSpan().StartsWith("far/"u8) ? Far : Near;

    private static IHost Build(string name, int port, Action<ISiloBuilder> configure)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning)
            .AddFilter("Orleans.Runtime.Silo", LogLevel.Error).AddFilter("Orleans.Runtime.Watchdog", LogLevel.Error);
        builder.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.PostConfigure<GrainTypeOptions>(static types => types.Classes.RemoveWhere(IsOfOtherBenchmark));
        builder.UseOrleans(silo => configure(silo
            .Configure<SiloOptions>(options => options.SiloName = name)
            .ConfigureEndpoints(IPAddress.Loopback, port, gatewayPort: 0)));
        return builder.Build();
    }

    private static bool IsOfOtherBenchmark(Type type) =>
        type != typeof(CartGrain) && type.Assembly.GetName().Name is "MultiDc.Comparison" or "MultiDc.Comparison.Servers" or "multidc";
}
