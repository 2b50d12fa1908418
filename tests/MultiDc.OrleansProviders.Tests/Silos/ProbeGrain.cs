using System.Collections.Concurrent;
using Orleans.Streams;

namespace MultiDc.OrleansProviders.Tests.Silos;

public interface IProbeGrain : IGrainWithStringKey
{
    Task<string?> GetAsync();

    Task SetAsync(string item);

    Task SetWhenDeactivatedAsync(string item);

    Task<SiloAddress> GetSiloAsync();

    Task RemindAsync(TimeSpan period);

    Task ForgetAsync();

    Task SubscribeAsync();
}

/// <summary>What the grains of one silo have received.</summary>
public sealed class Received
{
    /// <summary>The number of each due time, counted from the reminder's start.</summary>
    public ConcurrentQueue<long> Ticks { get; } = new();

    public ConcurrentQueue<string> Events { get; } = new();

    public ConcurrentQueue<string> Activations { get; } = new();
}

public sealed class ProbeGrain([PersistentState("basket")] IPersistentState<Basket> basket, Received received)
    : Grain, IProbeGrain, IRemindable
{
    private string? lastItem;

    private IAsyncStream<string> News => this.GetStreamProvider("events").GetStream<string>("news");

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        received.Activations.Enqueue(this.GetPrimaryKeyString());
        if (basket.State.Item == "subscribed")
        {
            await (await News.GetAllSubscriptionHandles()).Single().ResumeAsync(OnNewsAsync);
        }
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (lastItem is not null)
        {
            // Several writes, so that they outlast whatever else stops at this moment.
            for (var i = 0; i < 20; i++)
            {
                await SetAsync(i < 19 ? "not yet" : lastItem);
            }
        }
    }

    public Task<string?> GetAsync() => Task.FromResult(basket.State.Item);

    public Task SetAsync(string item)
    {
        basket.State.Item = item;
        return basket.WriteStateAsync();
    }

    public Task SetWhenDeactivatedAsync(string item) => Task.FromResult(lastItem = item);

    public Task<SiloAddress> GetSiloAsync() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public Task RemindAsync(TimeSpan period) => this.RegisterOrUpdateReminder("remind", period, period);

    public async Task ForgetAsync() => await this.UnregisterReminder((await this.GetReminders()).Single());

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        received.Ticks.Enqueue((status.CurrentTickTime - status.FirstTickTime).Ticks / status.Period.Ticks);
        return Task.CompletedTask;
    }

    public async Task SubscribeAsync()
    {
        await News.SubscribeAsync(OnNewsAsync);
        await SetAsync("subscribed");
    }

    private Task OnNewsAsync(string text, StreamSequenceToken? token)
    {
        received.Events.Enqueue(text);
        return Task.CompletedTask;
    }
}
