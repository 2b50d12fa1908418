using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;

namespace MultiDc.OrleansProviders.Tests.Support;

/// <summary>A clock on which each delay passes at once, after the test has had its turn.</summary>
internal sealed class HurriedTime : FakeTimeProvider
{
    public ConcurrentQueue<TimeSpan> Delays { get; } = new();

    /// <summary>What happens during each delay.</summary>
    public Func<Task> Meanwhile { get; set; } = static () => Task.CompletedTask;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Delays.Enqueue(dueTime);
        var timer = base.CreateTimer(callback, state, dueTime, period);
        _ = Task.Run(Meanwhile).ContinueWith(_ => Advance(dueTime), TaskScheduler.Default);
        return timer;
    }
}
