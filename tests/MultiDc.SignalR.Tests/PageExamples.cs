using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;

namespace MultiDc.SignalR.Tests;

/// <summary>The code of docs/develop/signalr.md, and the probe of orleans.md, word for word. BrowserTests runs the auction.</summary>
internal static class PageExamples
{
    public static void Register(WebApplicationBuilder builder)
    {
        #region Registration
        builder.UseOrleans(silo => silo.UseMultiDcApplication("shop"));   // or UseOrleansClient
        builder.Services.AddSignalR().AddMultiDc();
        #endregion
    }

    public static void MapProbe(WebApplication app)
    {
        #region Probe
        app.MapHealthChecks("/ready", new() { Predicate = check => check.Name == "multidc-grains" });
        #endregion
    }
}

public interface IAuctionGrain : IGrainWithStringKey
{
    Task<int> GetBidAsync();

    Task BidAsync(int amount);
}

#region The auction
public sealed class AuctionGrain([PersistentState("bid")] IPersistentState<int> bid, IHubContext<AuctionHub> hub) : Grain, IAuctionGrain
{
    public Task<int> GetBidAsync() => Task.FromResult(bid.State);

    public async Task BidAsync(int amount)
    {
        bid.State = Math.Max(bid.State, amount);
        await bid.WriteStateAsync();
        await hub.Clients.Group(this.GetPrimaryKeyString()).SendAsync("bid", bid.State);
    }
}

public sealed class AuctionHub(IGrainFactory grains) : Hub
{
    // Join first and then read, so that no bid falls in between.
    public async Task<int> Watch(string auction)
    {
        await Groups.AddToGroupAsync(Context.ConnectionId, auction);
        return await grains.GetGrain<IAuctionGrain>(auction).GetBidAsync();
    }
}
#endregion
