using System.Collections.Concurrent;
using System.Globalization;
using MultiDc.Client;
using MultiDc.Client.Locks;

namespace MultiDc.EndToEnd.Application;

/// <summary>The locks of this process: those that it keeps until it ends, and one that all processes take in turn.</summary>
internal sealed class LockDesk(IMultiDcClient client, IMultiDcLocks allLocks, string holder, TimeProvider time)
{
    private static readonly TimeSpan TurnPatience = TimeSpan.FromSeconds(5);

    private readonly IMultiDcLocks locks = allLocks.With(new() { Holder = holder, TimeToLive = AcquiredLock.TimeToLive });
    private readonly ConcurrentDictionary<string, Lazy<Task>> requests = [];
    private readonly ConcurrentDictionary<string, AcquiredLock> acquired = [];

    /// <summary>Waits for the lock in the background, and never releases it.</summary>
    public void Request(string name) => _ = requests.GetOrAdd(name, new Lazy<Task>(() => AcquireAsync(name))).Value;

    /// <summary>Lists the locks that were acquired. Throws if a request has failed.</summary>
    public async Task<AcquiredLock[]> DescribeAsync()
    {
        await Task.WhenAll(requests.Values.Select(static request => request.Value).Where(static task => task.IsCompleted));
        return [.. acquired.Values];
    }

    /// <summary>Raises a counter by a read and a write, which is correct only while nobody else holds the lock.</summary>
    public async Task<IResult> TakeTurnAsync()
    {
        await using var held = await locks.TryAcquireAsync(Turn.LockName, TurnPatience);
        if (held is null || await client.GetAsync("default", Turn.CounterKey) is not ReadServed read)
        {
            return Results.Conflict();
        }

        var count = int.Parse(read.Entry?.ValueText() ?? "0", CultureInfo.InvariantCulture) + 1;
        if (await held.PutAsync(Turn.CounterKey, $"{count}") is not Applied)
        {
            return Results.Conflict();
        }

        return Results.Ok(new Turn(held.Token.Value, count));
    }

    private async Task AcquireAsync(string name)
    {
        var held = await locks.AcquireAsync(name);
        acquired[name] = new(name, held.Token.Value, LostAt: null);
        held.Lost.Register(() => acquired[name] = new(name, held.Token.Value, time.GetUtcNow()));
    }
}
