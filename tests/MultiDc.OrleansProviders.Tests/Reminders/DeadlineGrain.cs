using System.Collections.Concurrent;

namespace MultiDc.OrleansProviders.Tests.Reminders;

public interface IDeadlineGrain : IGrainWithStringKey
{
    Task RemindAsync(TimeSpan dueTime, TimeSpan period);
}

/// <summary>The ticks of all silos of a test.</summary>
public sealed class Deadlines
{
    /// <summary>Each is the grain's key and the number of the due time, such as "ada 0", and the request context's user if any.</summary>
    public ConcurrentQueue<string> Ticks { get; } = new();

    /// <summary>A handler returns when this task has completed.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;
}

[Orleans.Concurrency.Reentrant]
public sealed class DeadlineGrain(Deadlines deadlines) : Grain, IDeadlineGrain, IRemindable
{
    public Task RemindAsync(TimeSpan dueTime, TimeSpan period) => this.RegisterOrUpdateReminder("deadline", dueTime, period);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        var number = (status.CurrentTickTime - status.FirstTickTime).Ticks / status.Period.Ticks;
        deadlines.Ticks.Enqueue($"{this.GetPrimaryKeyString()} {number}{RequestContext.Get("user")}");
        return deadlines.Gate;
    }
}
