using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>East began alone, and got two more datacenters. Then it loses its disk, and its configuration still has only itself.</summary>
[Trait("Tier", "cluster")]
public sealed class OldConfigurationTests
{
    private static readonly string[] All = ["east", "west", "north"];

    [Fact]
    public async Task It_founds_no_second_system_and_if_it_was_too_quick_both_sides_say_so()
    {
        await using var silos = new LoneSilos();
        await silos.StartAsync("east", ["east"]);
        await silos.StartAsync("west", All);
        await silos.StartAsync("north", All);
        await silos.UntilAsync("a key is put", () => Client("east").PutAsync("default", "k", "42"), static result => result is Applied);
        var orders = silos.Get<IGrainFactory>("east").GetGrain<IOperatorGrain>("east");
        foreach (var added in All[1..])
        {
            await UntilDoneAsync($"{added} is added", () => orders.AddDatacenterAsync(added, [silos.GatewayOf(added)], null, null));
        }

        await UntilDoneAsync("they get replicas", () => orders.AlterAllReplicasAsync([new("west"), new("north")], [1, 1]));
        await silos.UntilAsync(
            "they have them", () => Client("west").GetRingAsync(),
            static ring => ring?.RingShard is not null && !ring.AllGroups.Any(static one => one.IsChangingReplicas));

        await RestartEmptyAsync(["east"], TimeSpan.FromSeconds(20));
        await silos.UntilLoggedAsync("belongs to a system that runs in north, west, but its configuration does not list them");
        Assert.Null(await Client("east").GetRingAsync());
        Assert.DoesNotContain(silos.Log.Lines, static line => line.Contains("second system", StringComparison.Ordinal));

        // The others are down while it starts.
        await silos.StopAsync("west");
        await silos.StopAsync("north");
        await RestartEmptyAsync(["east"], TimeSpan.Zero);
        await silos.UntilAsync("east has a ring", () => Client("east").GetRingAsync(), static ring => ring is not null);
        await silos.StartAsync("west", All);
        await silos.StartAsync("north", All);
        await silos.UntilLoggedAsync("This datacenter has founded a second system: the first one runs in north, west");
        await silos.UntilLoggedAsync("Datacenter east has founded a second system");
        Assert.NotNull((await silos.UntilAsync("west has a ring", RingOfWestAsync, static ring => ring is not null))!.RingShard);

        // The remedy.
        await RestartEmptyAsync(All, TimeSpan.Zero);
        await silos.UntilAsync(
            "all replicas run", () => Client("east").GetStatusAsync(),
            static all => all.Count(static one => one is { State: "running", Leader: not null }) == 6);
        await silos.UntilAsync(
            "the key is there", () => Client("east").GetAsync("default", "k"), static read => read is ReadServed { Entry: not null });

        IMultiDcClient Client(string datacenter) => silos.Get<IMultiDcClient>(datacenter);

        Task<RingSnapshot?> RingOfWestAsync() => silos.Get<IGrainFactory>("west").GetGrain<IRingGrain>("west").GetSnapshotAsync(default);

        Task UntilDoneAsync(string what, Func<Task<OperatorReply>> order) =>
            silos.UntilAsync(what, order, static one => one.Failure is null);

        async Task RestartEmptyAsync(string[] known, TimeSpan foundingDelay)
        {
            await silos.StopAsync("east");
            silos.Wipe("east");
            await silos.StartAsync("east", known, foundingDelay);
        }
    }
}
