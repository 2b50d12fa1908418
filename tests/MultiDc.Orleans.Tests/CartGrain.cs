using Orleans.Streams;

namespace MultiDc.OrleansApplications.Tests;

public interface ICartGrain : IGrainWithStringKey
{
    Task AddAsync(string item);

    Task<string> DescribeAsync();

    Task RemindAsync();

    Task<bool> HasReminderAsync();
}

/// <summary>Lets a test hold back the deliveries of streams in one silo.</summary>
public sealed class Deliveries
{
    public bool AreRefused { get; init; }
}

/// <summary>Adds the items that it is called with, and those of its stream.</summary>
[ImplicitStreamSubscription(Gifts)]
public sealed class CartGrain([PersistentState("cart")] IPersistentState<List<string>> cart, ILocalSiloDetails silo, Deliveries deliveries)
    : Grain, ICartGrain, IRemindable
{
    public const string Gifts = "gifts";

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        this.GetStreamProvider("events").GetStream<string>(Gifts, this.GetPrimaryKeyString())
            .SubscribeAsync((item, _) => deliveries.AreRefused ? throw new InvalidOperationException("not now") : AddAsync(item));

    public Task AddAsync(string item)
    {
        cart.State = [.. cart.State.Union([item])];
        return cart.WriteStateAsync();
    }

    public Task<string> DescribeAsync() => Task.FromResult($"{string.Join(", ", cart.State)} in {silo.ClusterId}");

    public Task RemindAsync() => this.RegisterOrUpdateReminder("expire", TimeSpan.FromHours(1), TimeSpan.FromHours(1));

    public async Task<bool> HasReminderAsync() => await this.GetReminder("expire") is not null;

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}
