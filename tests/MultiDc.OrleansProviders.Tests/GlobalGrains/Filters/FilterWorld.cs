using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Filters;

/// <summary>
/// The clusters us, with the silos us and us2, and eu, mars and moon. The links from mars to us are broken, so its calls take a detour.
/// All silos but moon have the <see cref="Gatekeeper"/> as their filter. Us and eu have a client.
/// </summary>
public sealed class FilterWorld : IAsyncLifetime
{
    private static readonly Type[] Classes =
        [typeof(VaultGrain), typeof(LocalVaultGrain), typeof(GuardedVaultGrain), typeof(SkippableVaultGrain), typeof(CourierGrain)];

    private readonly Dictionary<string, IHost> clients = [];

    public World World { get; } = new();

    public Gatekeeper Gatekeeper { get; } = new();

    public IServiceProvider ServicesOf(string host) => clients.GetValueOrDefault(host)?.Services ?? World.ServicesOf(host);

    public async Task InitializeAsync()
    {
        await Task.WhenAll(StartAsync("us"), StartAsync("eu"), StartAsync("mars"), StartAsync("moon"));
        await StartAsync("us2");
        await World.SettleAsync();
        clients["client of us"] = await World.ConnectAsync(static client => client.UseMultiDcGlobalGrains(), "us");
        clients["client of eu"] = await World.ConnectAsync(static client => client.UseMultiDcGlobalGrains(), "eu");
        clients["plain client of us"] = await World.ConnectAsync(static _ => { }, "us");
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

    private Task StartAsync(string name) => World.StartAsync(name, configure: silo =>
    {
        var services = silo.Services;
        services.AddSingleton(Gatekeeper).PostConfigure<GrainTypeOptions>(static options => options.Classes.UnionWith(Classes));
        services.Remove(services.Single(static one => one.ServiceType == typeof(IIncomingGrainCallFilter)
            && one.ImplementationInstance?.GetType().DeclaringType == typeof(World)));

        // Every cluster fires every reminder, so that a test need not hope for a tick from a certain one.
        silo.UseMultiDcReminderService(static options => options.ClaimTicks = false);
        silo.UseMultiDcGlobalGrains(options =>
        {
            options.Reaches = cluster => name != "mars" || cluster != "us";
            options.SkippableFilters.Add(typeof(SkippableVaultGrain));
        });

        // Even a filter that is registered before all others sees only original calls.
        if (name != "moon")
        {
            services.Insert(0, ServiceDescriptor.Singleton<IIncomingGrainCallFilter>(Gatekeeper));
        }
    });
}
