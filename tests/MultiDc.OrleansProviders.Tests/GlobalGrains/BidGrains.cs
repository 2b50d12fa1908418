using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Timers;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

public interface IBidGrain : IGrainWithStringKey
{
    /// <summary>Returns the number of bids. The grain's key says what else it does.</summary>
    Task<int> BidAsync();

    [ReadOnly]
    Task<int> CountAsync();

    [ReadOnly, CachedRead]
    Task<int> CountCachedAsync();
}

public sealed class Bids
{
    public List<string> Bidders { get; set; } = [];

    public Dictionary<string, DateTime> LastBids { get; set; } = [];

    public ImmutableList<decimal> Amounts { get; set; } = [];

    [Newtonsoft.Json.JsonIgnore]
    public int NotStored { get; set; }
}

/// <summary>A singleton that changes its caller's activation, which the code of the grain does not show.</summary>
public sealed class Auctioneer(IGrainContextAccessor accessor, ITimerRegistry timers)
{
    public void StartTimer() => timers.RegisterGrainTimer(
        accessor.GrainContext, static (_, _) => Task.CompletedTask, 0, new(TimeSpan.FromHours(1), TimeSpan.FromHours(1)));

    public void Attach() => accessor.GrainContext.SetComponent(new Bids());
}

public sealed partial class BidGrain(
    [PersistentState("bids")] IPersistentState<Bids> bids, ILogger<BidGrain> logger, IGrainFactory grains, Auctioneer auctioneer)
    : Grain, IBidGrain
{
    public async Task<int> BidAsync()
    {
        var kind = this.GetPrimaryKeyString().Split('/')[^1];
        LogBid(logger, grains.GetGrain<INearGrain>(kind).GetPrimaryKeyString());
        bids.State.Bidders.Add(kind);
        bids.State.LastBids[kind] = DateTime.UtcNow;
        bids.State.Amounts = bids.State.Amounts.Add(1.50m);
        switch (kind)
        {
            case "unsaved":
                return bids.State.Bidders.Count;
            case "ignored":
                bids.State.NotStored++;
                break;
            case "timer" when bids.State.Bidders.Count == 1:
                auctioneer.StartTimer();
                break;
            case "component":
                auctioneer.Attach();
                break;
            case "delayed":
                DelayDeactivation(TimeSpan.FromHours(1));
                break;
        }

        await bids.WriteStateAsync();
        return bids.State.Bidders.Count(bidder => bidder == kind);
    }

    public Task<int> CountAsync() => Task.FromResult(bids.State.Bidders.Count);

    public Task<int> CountCachedAsync() => CountAsync();

    [LoggerMessage(LogLevel.Trace, "A bid for {Item}")]
    private static partial void LogBid(ILogger logger, string item);
}

public interface IInheritingBidGrain : IGrainWithStringKey
{
    Task<int> BidAsync();
}

public sealed class InheritingBidGrain : Grain<Bids>, IInheritingBidGrain
{
    public async Task<int> BidAsync()
    {
        State.Bidders.Add("ada");
        if (!this.GetPrimaryKeyString().EndsWith("unsaved", StringComparison.Ordinal))
        {
            await WriteStateAsync();
        }

        return State.Bidders.Count;
    }
}

public interface IRememberingBidGrain : IGrainWithStringKey
{
    Task<int> BidAsync();
}

public sealed class RememberingBidGrain : Grain<Bids>, IRememberingBidGrain
{
    private readonly List<string> bidders = [];

    public Task<int> BidAsync()
    {
        bidders.Add("ada");
        return Task.FromResult(bidders.Count);
    }
}
