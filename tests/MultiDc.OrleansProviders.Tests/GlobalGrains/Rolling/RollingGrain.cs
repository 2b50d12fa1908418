using System.Collections.Concurrent;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Rolling;

public interface IRollingGrain : IGrainWithStringKey
{
    Task AddAsync(Guid call);

    /// <summary>Works for a moment, and then calls the other grain.</summary>
    Task AddToAsync(IRollingGrain other, Guid call);

    Task<int> GetAsync();

    Task RemindAsync();
}

/// <summary>What has run in any silo of a trial.</summary>
public sealed class Executions
{
    public ConcurrentQueue<Guid> Calls { get; } = new();

    public ConcurrentQueue<(string Grain, long Number)> Ticks { get; } = new();
}

public sealed class RollingGrain([PersistentState("count")] IPersistentState<int> count, Executions executions)
    : Grain, IRollingGrain, IRemindable
{
    private static readonly TimeSpan TickPeriod = TimeSpan.FromSeconds(3);

    public Task AddAsync(Guid call)
    {
        executions.Calls.Enqueue(call);
        count.State++;
        return count.WriteStateAsync();
    }

    public async Task AddToAsync(IRollingGrain other, Guid call)
    {
        await Task.Delay(200);
        await other.AddAsync(call);
    }

    public Task<int> GetAsync() => Task.FromResult(count.State);

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tick", TickPeriod * Random.Shared.NextDouble(), TickPeriod);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        // A timer can fire slightly early.
        var number = (long)(((status.CurrentTickTime - status.FirstTickTime) / status.Period) + 0.02);
        executions.Ticks.Enqueue((this.GetPrimaryKeyString(), number));
        return Task.CompletedTask;
    }
}
