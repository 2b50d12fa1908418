using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>In the silo "moon", the limits of a deactivation are up after a second, unless an option has raised them.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class DeactivationLimitTests(World world) : StoppingSiloTests(world)
{
    private static readonly TimeSpan DefaultLimit = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("shutdown", "ShutdownTimeout")]
    [InlineData("drain", "DeactivationTimeout")]
    [InlineData("drain", "ResponseTimeout")]
    [InlineData("drain", "ResponseTimeout of the client")]
    [InlineData("switch", "DeactivationTimeout")]
    public async Task A_running_call_gets_the_time_that_the_application_has_configured(string cause, string option) =>
        Assert.Null(await InterruptCallAsync(cause, option));

    [Fact]
    public async Task A_call_that_outlasts_the_limits_does_not_block_a_drain() =>
        Assert.IsType<GlobalGrainOutcomeUnknownException>(await InterruptCallAsync("drain", "ShutdownTimeout"));

    [Fact]
    public async Task A_stopping_silo_outlives_the_calls_that_other_clusters_have_sent_through_it()
    {
        await World.StartAsync("moon", configure: static silo => Configure(silo, "ShutdownTimeout"));
        await World.StartAsync("moon2");
        try
        {
            await World.SettleAsync();
            await World.UntilAsync(() => Service<IClusterManifestProvider>("moon").Current.Silos.Count == 2);

            // The directory entry must stay, or Orleans would deactivate the grain.
            var survivor = World["moon2"].Address;
            var key = Enumerable.Range(0, int.MaxValue).Select(number => $"{Key}-{number}")
                .First(one => survivor.Equals(OrleansRuntime.FindDirectorySilo(World.ServicesOf("moon"), GrainId.Create("tally", one))));
            await Tally("us").GoOnAsync();
            await Tally("us").WaitAsync(default);

            // It is sent to moon, whose placement chooses moon2.
            var target = (GrainReference)Tally("us", key);
            var call = new RelayedCall
            {
                Target = target.GrainId,
                Interface = target.InterfaceType,
                Request = World.LastWait!,
                Context = [new(IPlacementDirector.PlacementHintKey, survivor)],
            }.Begin(Patience, default);
            var links = Service<RelayLinks>("us");
            var gate = Service<LocalSilo>("moon").Lease!.Record;
            await World.UntilAsync(() => links.Probe(gate));
            var sent = links.SendAsync(gate, FrameKind.Call, call);
            await World.UntilAsync(() => World.Notes[key, "waits"] == 1);
            await BeginStopAsync();
            await Task.WhenAny(sent, Task.Delay(4 * HarmTime));
            World.Notes.GateOf(key).SetResult();
            Assert.True(await sent is { Response.Exception: null });
        }
        finally
        {
            await (Stopped ?? World.StopAsync("moon"));
            await World.StopAsync("moon2");
        }
    }

    private static void Configure(ISiloBuilder silo, string option)
    {
        silo.Configure<MultiDcGlobalGrainOptions>(static options => options.Time = new HastyClock())
            .Configure<HostOptions>(options => options.ShutdownTimeout = LimitOf("ShutdownTimeout"))
            .Configure<GrainCollectionOptions>(options => options.DeactivationTimeout = LimitOf("DeactivationTimeout"))
            .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = LimitOf("ResponseTimeout"));

        TimeSpan LimitOf(string name) => name == option ? 10 * Patience : DefaultLimit;
    }

    private async Task<Exception?> InterruptCallAsync(string cause, string option)
    {
        await World.StartAsync("moon", configure: silo => Configure(silo, option));
        using var client = await World.ConnectAsync(builder => builder.UseMultiDcGlobalGrains().Configure<ClientMessagingOptions>(
            options => options.ResponseTimeout = option == "ResponseTimeout of the client" ? 10 * Patience : DefaultLimit));
        try
        {
            await World.SettleAsync();
            await Tally("moon").GetAsync();
            var tally = client.Services.GetRequiredService<IGrainFactory>().GetGrain<ITallyGrain>(Key);
            var call = Record.ExceptionAsync(() => tally.WaitAsync(default));
            await UntilNotedAsync("waits");
            var ownership = Service<GlobalActivations>("moon").Find(GrainId.Create("tally", Key))!;
            var order = BeginAsync(cause);
            await World.UntilAsync(() => !ownership.TakesCalls);
            await Task.WhenAny(call, Task.Delay(HarmTime));
            if (cause == "drain" && option == "ShutdownTimeout")
            {
                await order;
            }

            World.Notes.GateOf(Key).SetResult();
            await order;
            return await call;
        }
        finally
        {
            await client.StopAsync();
            await EndAsync(cause);
        }
    }

    private async Task BeginAsync(string cause)
    {
        if (cause == "shutdown")
        {
            await BeginStopAsync();
        }
        else if (cause == "drain")
        {
            await World.Orders.DrainAsync("moon", default);
        }
        else
        {
            await World.Orders.TurnOffAsync(["tally"], default);
        }
    }

    private async Task EndAsync(string cause)
    {
        if (cause == "drain")
        {
            await World.Orders.OpenAsync("moon", default);
        }
        else if (cause == "switch")
        {
            await World.Orders.TurnOnAsync(["moon"], default);
        }

        await (Stopped ?? World.StopAsync("moon"));
    }

    // Its timers of ten to thirty seconds fire within one.
    private sealed class HastyClock : TimeProvider
    {
        private static readonly TimeSpan ShortestLimit = TimeSpan.FromSeconds(10);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime >= ShortestLimit && dueTime <= DefaultLimit ? dueTime / 30 : dueTime, period);
    }
}
