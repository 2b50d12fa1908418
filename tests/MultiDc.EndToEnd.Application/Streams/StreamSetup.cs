using MultiDc.OrleansStreams;
using Orleans.Configuration;

namespace MultiDc.EndToEnd.Application.Streams;

/// <summary>Adds streams and their routes. The settings are the provider's options, and the cluster of the Readers.</summary>
internal static class StreamSetup
{
    public const string Provider = "events";

    public static void Add(ISiloBuilder silo, IConfiguration settings)
    {
        var readers = settings["Readers"];
        silo.AddMultiDcStreams(Provider, (MultiDcStreamOptions options) => settings.Bind(options));
        silo.UseMultiDcGlobalGrains(options =>
        {
            options.LeaseTime = TimeSpan.FromMinutes(5);
            options.Home = grain => grain.Type == ReaderGrain.Type ? readers : null;
        });

        // With Orleans' 15 minutes, idle consumers would hide what the streams need.
        silo.Configure<GrainCollectionOptions>(static collection =>
        {
            collection.CollectionQuantum = TimeSpan.FromSeconds(10);
            collection.CollectionAge = TimeSpan.FromSeconds(30);
        });
        silo.Services.AddSingleton<Ledger>().AddSingleton<StreamLoad>().AddSingleton<Chains>();
    }

    public static void Map(WebApplication app)
    {
        var ledger = app.Services.GetRequiredService<Ledger>();
        app.MapGet("/streams", async (IGrainFactory grains) =>
            ledger.Report(await grains.GetGrain<IManagementGrain>(0).GetTotalActivationCount()));
        app.MapPost("/streams/burst/{streams}", static (StreamLoad load, int streams) => load.StartBurst(streams));
        app.MapPost("/streams/steady", static (StreamLoad load) => load.StartSteady());
        app.MapPost("/streams/chains", static (StreamLoad load) => load.StartChains());
        app.MapPost("/streams/stop", static (StreamLoad load) => load.StopAsync());
        app.MapGet("/chains", static (Chains chains) => chains.ReadAsync());
        app.MapPost("/chains", static (Chains chains) => chains.FeedAllAsync());
    }
}
