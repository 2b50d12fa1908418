namespace MultiDc.Upgrade.Client;

internal interface IAlarmGrain : IGrainWithStringKey
{
    Task SetAsync();

    Task<int> CountAsync();
}

/// <summary>Counts the ticks of its reminder in its state.</summary>
internal sealed class AlarmGrain([PersistentState("ticks")] IPersistentState<int> ticks) : Grain, IAlarmGrain, IRemindable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public Task SetAsync() => this.RegisterOrUpdateReminder("tick", Period, Period);

    public Task<int> CountAsync() => Task.FromResult(ticks.State);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        ticks.State++;
        return ticks.WriteStateAsync();
    }
}
