namespace MultiDc.EndToEnd.Application;

internal interface IClockGrain : IGrainWithStringKey
{
    Task StartAsync();

    Task<int> CountTicksAsync();
}

/// <summary>Counts the ticks of its reminder. It always reads first, because any cluster may have counted the last tick.</summary>
internal sealed class ClockGrain([PersistentState("ticks")] IPersistentState<int> ticks) : Grain, IClockGrain, IRemindable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(3);

    public Task StartAsync() => this.RegisterOrUpdateReminder("tick", Period, Period);

    public async Task<int> CountTicksAsync()
    {
        await ticks.ReadStateAsync();
        return ticks.State;
    }

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        await ticks.ReadStateAsync();
        ticks.State++;
        await ticks.WriteStateAsync();
    }
}
