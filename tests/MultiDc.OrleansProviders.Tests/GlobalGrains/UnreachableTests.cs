using System.Diagnostics.Metrics;
using System.Net;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.Tests.Silos;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Each test adds the cluster mars, whose network is faulty.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class UnreachableTests(World world, ITestOutputHelper output) : WorldTests(world)
{
    private const string Metric = "multidc.orleans.global.unreachable";

    [Fact]
    public async Task Grains_leave_their_home_while_its_incoming_connections_hang()
    {
        var relay = new IPEndPoint(IPAddress.Loopback, AppHost.FreePort());
        using var proxy = new HangingProxy(relay);
        await StartMarsAsync(options =>
        {
            options.RelayEndpoint = relay;
            options.AdvertisedRelayEndpoint = proxy.Endpoint;
            options.Probation = TimeSpan.FromSeconds(1);
        });
        try
        {
            using var readings = new MeterReadings(Service<IMeterFactory>("mars"));
            var atHome = $"mars/{Key}";
            await Tally("us", atHome).AddWhenDeactivatedAsync();
            Assert.Equal("mars", await OwnerAsync(atHome));
            var stuck = Tally("mars").WaitAsync(default);
            await UntilNotedAsync("waits");

            proxy.Hang();
            var beganAt = TimeProvider.System.GetTimestamp();
            await World.UntilAsync(() => Service<LocalSilo>("us").State.Links is { Silent: [_, ..] });
            Assert.Equal(1, await Tally("us", atHome).GetAsync());
            output.WriteLine($"the idle grain answered after {TimeProvider.System.GetElapsedTime(beganAt)}");
            Assert.Equal(1, await Tally("us").AddAsync());
            output.WriteLine($"the stuck grain answered after {TimeProvider.System.GetElapsedTime(beganAt)}");
            await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => stuck);
            Assert.NotEqual("mars", (await Tally("mars", $"{atHome}-new").DescribeAsync()).Silo);

            var view = await World.Orders.ReadAsync(default);
            Assert.Equal("mars", Assert.Single(view.Summarize(), static one => one.State == "unreachable").Cluster);
            Assert.Contains(Reachability.FindWarnings(view), warning => warning.Contains($"can reach its relay at {proxy.Endpoint}"));
            Assert.Single(World["mars"].Log.Of(6364));
            Assert.Single(World["mars"].Log.Of(6366));
            Assert.Equal(1, readings.SumOf(Metric));

            proxy.Resume();
            await World.UntilAsync(async () => (await Tally("us", atHome).DescribeAsync()).Silo == "mars");
            Assert.Equal(0, readings.SumOf(Metric));
        }
        finally
        {
            World.Notes.GateOf(Key).TrySetResult();
            await World.StopAsync("mars");
        }
    }

    [Fact]
    public async Task Calls_take_a_detour_around_one_broken_link()
    {
        var owner = await Tally("us").DescribeAsync();
        await StartMarsAsync(static options => options.Reaches = static cluster => cluster != "us");
        try
        {
            Assert.Equal(owner, await Tally("mars").DescribeAsync());

            using var cancellation = new CancellationTokenSource();
            var cancelled = Tally("mars").WaitAsync(cancellation.Token);
            await UntilNotedAsync("waits");
            await cancellation.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
            await UntilNotedAsync("has waited");

            // The detour's second link breaks after the call has begun, so the call must not be retried.
            var interrupted = Tally("mars").WaitAsync(default);
            await UntilNotedAsync("waits", 2);
            World.Unreachable = "us";
            await Tally("us").GoOnAsync();
            await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => interrupted);
        }
        finally
        {
            World.Unreachable = null;
            await World.StopAsync("mars");
        }
    }

    private async Task StartMarsAsync(Action<MultiDcGlobalGrainOptions> configure)
    {
        await World.StartAsync("mars", configure: silo => silo.UseMultiDcGlobalGrains(configure));
        await World.SettleAsync();
    }
}
