namespace MultiDc.Upgrade.Frozen;

[GenerateSerializer]
internal sealed record Order([property: Id(0)] string? Customer, [property: Id(1)] long Total);

internal interface IOrderGrain : IGrainWithStringKey
{
    Task SetAsync(Order order);

    Task<Order> GetAsync();

    Task RemindAsync();
}

internal sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> state, GrainData data) : Grain, IOrderGrain, IRemindable
{
    public static readonly TimeSpan ReminderPeriod = TimeSpan.FromSeconds(2);

    public Task SetAsync(Order order)
    {
        state.State = order;
        return state.WriteStateAsync();
    }

    public Task<Order> GetAsync() => Task.FromResult(state.State);

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tick", TimeSpan.Zero, ReminderPeriod);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        data.Ticks[this.GetPrimaryKeyString()] = $"{reminderName} every {status.Period}";
        return Task.CompletedTask;
    }
}
