using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Two clusters with the defaults of <c>UseMultiDcApplication</c>. All cases share the ten seconds that a move needs.</summary>
[Trait("Tier", "cluster"), Trait("Orleans", "internals")]
public sealed class SafeFollowingTests : IAsyncLifetime
{
    private readonly World world = new();

    public async Task InitializeAsync()
    {
        await Task.WhenAll(world.StartAsync("eu", configure: UseDefaults), world.StartAsync("us", configure: UseDefaults));
        await world.SettleAsync();
    }

    public Task DisposeAsync() => world.DisposeAsync();

    [Fact]
    public async Task Grains_go_where_their_calls_come_from_unless_they_would_lose_something() =>
        await Task.WhenAll(BidFromAfarAsync(), ReadAndWriteAsync());

    private static void UseDefaults(ISiloBuilder silo) => silo.Services.AddSingleton<Auctioneer>()
        .PostConfigure<GrainTypeOptions>(static options =>
            options.Classes.UnionWith([typeof(BidGrain), typeof(InheritingBidGrain), typeof(RememberingBidGrain)]))
        .Configure<MultiDcGlobalGrainOptions>(static options =>
        {
            options.FollowCallers = null;
            options.FollowCallersOfStoredGrains = true;
        });

    private static Task<int> BidAsync(IGrain grain) => grain switch
    {
        IBidGrain injected => injected.BidAsync(),
        IInheritingBidGrain inheriting => inheriting.BidAsync(),
        _ => ((IRememberingBidGrain)grain).BidAsync(),
    };

    // The first two may move.
    private IGrain[] AuctionsIn(string cluster) =>
    [
        Grain<IBidGrain>(cluster, "saved"), Grain<IInheritingBidGrain>(cluster, "saved"),
        Grain<IBidGrain>(cluster, "unsaved"), Grain<IInheritingBidGrain>(cluster, "unsaved"), Grain<IBidGrain>(cluster, "ignored"),
        Grain<IBidGrain>(cluster, "timer"), Grain<IBidGrain>(cluster, "component"), Grain<IBidGrain>(cluster, "delayed"),
        Grain<IRememberingBidGrain>(cluster, "field"),
    ];

    private async Task BidFromAfarAsync()
    {
        await Task.WhenAll(AuctionsIn("eu").Select(BidAsync));
        var auctions = AuctionsIn("us");
        var bids = 1;
        var roundsAfterMove = 0;

        await world.UntilAsync(async () =>
        {
            bids++;
            Assert.All(await Task.WhenAll(auctions.Select(BidAsync)), counted => Assert.Equal(bids, counted));
            return await AreInAsync("us", auctions[..2]) && ++roundsAfterMove == 20;
        });

        foreach (var auction in auctions[2..])
        {
            Assert.True(await AreInAsync("eu", [auction]), $"{auction.GetGrainId()} has moved");
        }
    }

    // eu reads twenty times as often as us writes, and the writes keep the results from being cached.
    private async Task ReadAndWriteAsync()
    {
        string[] rows = ["eu-plain", "eu-cached", "us-plain", "us-cached"];
        await Task.WhenAll(rows.Select(row => Grain<IBidGrain>(row[..2], row).BidAsync()));
        IBidGrain[] grains = [.. rows.Select(row => Grain<IBidGrain>("eu", row))];
        var roundsAtReaders = 0;

        await world.UntilAsync(async () =>
        {
            await Task.WhenAll(rows.Select(async row =>
            {
                var written = await Grain<IBidGrain>("us", row).BidAsync();
                var grain = Grain<IBidGrain>("eu", row);
                for (var read = 0; read < 20; read++)
                {
                    Assert.Equal(written, await (row.EndsWith("cached") ? grain.CountCachedAsync() : grain.CountAsync()));
                }
            }));
            Assert.True(await AreInAsync("eu", grains[..2]), "A grain has left its readers.");
            return await AreInAsync("eu", grains) && ++roundsAtReaders == 20;
        });
    }

    private T Grain<T>(string cluster, string key)
        where T : IGrainWithStringKey => world[cluster].Grains.GetGrain<T>($"free/{key}");

    private async Task<bool> AreInAsync(string cluster, IEnumerable<IGrain> grains)
    {
        var owners = await Task.WhenAll(grains.Select(grain => world.Orders.LocateAsync(grain.GetGrainId(), default)));
        return owners.All(owner => owner?.Cluster == cluster);
    }
}
