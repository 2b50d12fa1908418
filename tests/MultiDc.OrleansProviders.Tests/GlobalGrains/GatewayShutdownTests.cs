using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>A client of the cluster with the silos "moon" and "moon2" calls grains in us while its gateways stop.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class GatewayShutdownTests(World world) : StoppingSiloTests(world)
{
    // Enough to use every connection of the client.
    private const int Grains = 32;

    [Fact]
    public async Task A_client_leaves_a_stopping_gateway_for_one_that_has_just_restarted()
    {
        await World.StartAsync("moon");
        await StartLingeringSiloAsync();
        var port = World["moon"].GatewayPort;
        var membership = Service<IClusterMembershipService>("moon2");
        var ports = new Dictionary<string, int> { ["moon"] = port, ["moon2"] = World["moon2"].GatewayPort };
        var gateways = new Gateways(() => [.. membership.CurrentSnapshot.Members.Values
            .Where(static member => member.Status == SiloStatus.Active)
            .Select(member => $"{ports[member.Name]}/{member.SiloAddress.Generation}")]);
        using var client = await ConnectAsync(gateways, static _ => { });
        await AddAsync(client);

        // Orleans tells the client to avoid each gateway as it stops, and the client remembers that for a minute.
        await World.StopAsync("moon");
        await World.StartAsync("moon", configure: silo => silo.Services.PostConfigure<EndpointOptions>(one => one.GatewayPort = port));
        await World.SettleAsync();
        var stopping = World.StopAsync("moon2");
        try
        {
            await UntilNotedAsync("is still listed");
            await World.UntilAsync(async () => (await AddAsync(client)).Length > 0 && gateways.Reloads > 0);
            World.Notes.GateOf($"{Key} is still listed").SetResult();
            await UntilNotedAsync("rejects calls");
            Assert.Single((await AddAsync(client)).Distinct());
        }
        finally
        {
            await FinishAsync(client, stopping);
        }
    }

    [Fact]
    public async Task A_client_retries_the_calls_that_a_stopping_gateway_has_rejected()
    {
        await World.StartAsync("moon");
        await StartLingeringSiloAsync();
        var port = World["moon2"].GatewayPort;
        using var client = await ConnectAsync(new(() => [$"{port}/0"]), static builder => builder
            .Configure<ClientMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromMinutes(30))
            .Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = TimeSpan.FromMilliseconds(200)));
        await AddAsync(client);
        World.Notes.GateOf($"{Key} is still listed").SetResult();
        var stopping = World.StopAsync("moon2");
        try
        {
            await UntilNotedAsync("rejects calls");
            var added = AddAsync(client);
            await Task.WhenAny(added, Task.Delay(HarmTime));
            port = World["moon"].GatewayPort;
            Assert.All(await added, static count => Assert.Equal(2, count));
        }
        finally
        {
            await FinishAsync(client, stopping);
        }
    }

    private async Task StartLingeringSiloAsync()
    {
        await World.StartAsync("moon2", configure: silo =>
            MakePatient(silo).Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(new Stages(World.Notes, Key)));
        await World.SettleAsync();
    }

    private Task<IHost> ConnectAsync(Gateways gateways, Action<IClientBuilder> configure) => World.ConnectAsync(builder =>
    {
        builder.UseMultiDcGlobalGrains().Configure<ClusterOptions>(static options => options.ClusterId = "moon")
            .Services.AddSingleton<IGatewayListProvider>(gateways);
        configure(builder);
    });

    private Task<int[]> AddAsync(IHost client) => Task.WhenAll(Enumerable.Range(0, Grains)
        .Select(number => client.Services.GetRequiredService<IGrainFactory>().GetGrain<ITallyGrain>($"us/{Key}-{number}").AddAsync()));

    private async Task FinishAsync(IHost client, Task stopping)
    {
        World.Notes.GateOf($"{Key} is still listed").TrySetResult();
        World.Notes.GateOf($"{Key} rejects calls").SetResult();
        await client.StopAsync();
        await stopping;
        await World.StopAsync("moon");
    }

    /// <summary>Pauses the shutdown after Orleans has told the clients, and again shortly before it closes their connections.</summary>
    private sealed class Stages(Notes notes, string key) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            Pause(lifecycle, ServiceLifecycleStage.Active, "is still listed");
            Pause(lifecycle, ServiceLifecycleStage.RuntimeServices - 1, "rejects calls");
        }

        private void Pause(ISiloLifecycle lifecycle, int stage, string note) =>
            lifecycle.Subscribe(nameof(Stages), stage, static _ => Task.CompletedTask, _ =>
            {
                notes.Add(key, note);
                return notes.GateOf($"{key} {note}").Task;
            });
    }

    /// <summary>Lists the gateways by port and generation.</summary>
    private sealed class Gateways(Func<string[]> list) : IGatewayListProvider
    {
        private int loads;

        public int Reloads => Volatile.Read(ref loads) - 1;

        public TimeSpan MaxStaleness => TimeSpan.FromMinutes(10);

        public bool IsUpdatable => true;

        public Task InitializeGatewayListProvider() => Task.CompletedTask;

        public Task<IList<Uri>> GetGateways()
        {
            IList<Uri> gateways = [.. list().Select(static one => new Uri($"gwy.tcp://127.0.0.1:{one}"))];
            Interlocked.Increment(ref loads);
            return Task.FromResult(gateways);
        }
    }
}
