using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Messaging;

/// <summary>
/// The clusters us and eu, each with two silos and two clients, and mars, whose calls to us take a detour. The hosts whose names end with 2
/// wait for acknowledged cancellation and cancel calls that time out. The others have Orleans' defaults.
/// </summary>
public sealed class MessagingWorld : IAsyncLifetime
{
    private static readonly string[] Silos = ["us", "us2", "eu", "eu2", "mars", "mars2"];
    private static readonly string[] Clients = ["client of us", "client of us2", "client of eu", "client of eu2"];

    private readonly Dictionary<string, IHost> clients = [];

    public static string[] Callers => [.. Silos, .. Clients];

    public World World { get; } = new();

    public static bool HasOptions(string host) => host.EndsWith('2');

    public IGrainFactory GrainsOf(string host) =>
        (clients.GetValueOrDefault(host)?.Services ?? World.ServicesOf(host)).GetRequiredService<IGrainFactory>();

    public string[] LogOf(int eventId) => [.. Silos.SelectMany(silo => World[silo].Log.Of(eventId))];

    public async Task InitializeAsync()
    {
        await Task.WhenAll(Silos.Where(static name => !HasOptions(name)).Select(StartAsync));
        await Task.WhenAll(Silos.Where(HasOptions).Select(StartAsync));
        await World.SettleAsync();
        foreach (var name in Clients)
        {
            // Each client's gateway has the defaults.
            clients[name] = await World.ConnectAsync(
                client => client.UseMultiDcGlobalGrains().Configure<ClientMessagingOptions>(options => Configure(options, name)),
                name.Split(' ')[^1].TrimEnd('2'));
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var client in clients.Values)
        {
            await client.StopAsync();
            client.Dispose();
        }

        await World.DisposeAsync();
    }

    private static void Configure(MessagingOptions options, string host)
    {
        options.WaitForCancellationAcknowledgement = HasOptions(host);
        options.CancelRequestOnTimeout = HasOptions(host);
    }

    private Task StartAsync(string name) => World.StartAsync(name, configure: silo =>
    {
        Type[] classes = [typeof(ErrandGrain), typeof(LocalErrandGrain)];
        silo.Services.PostConfigure<GrainTypeOptions>(options => options.Classes.UnionWith(classes));
        silo.Configure<SiloMessagingOptions>(options => Configure(options, name));
        silo.UseMultiDcGlobalGrains(options => options.Reaches = cluster => name.TrimEnd('2') != "mars" || cluster != "us");
    });
}
