using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Host.Playground;

namespace MultiDc.Host.Tests.Playground;

/// <summary>The load must cry "lost" exactly when an acknowledged write is gone.</summary>
[Trait("Tier", "quick")]
public sealed class PlaygroundLoadTests : IAsyncLifetime
{
    private readonly FakeTimeProvider time = new();
    private readonly InMemoryMultiDc multiDc = new();
    private readonly CancellationTokenSource stop = new();
    private readonly PlaygroundLoad load;
    private Task running = Task.CompletedTask;

    public PlaygroundLoadTests() => load = new(multiDc.Client, time);

    public async Task InitializeAsync()
    {
        await multiDc.Client.CreateKeyspaceAsync(PlaygroundLoad.Keyspace, 2);
        running = load.RunAsync(stop.Token);
    }

    public async Task DisposeAsync()
    {
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        multiDc.Dispose();
    }

    [Fact]
    public async Task Writes_without_an_answer_are_not_lost_whether_they_happen_or_not()
    {
        foreach (var fault in new[] { WriteFault.AnswerLost, WriteFault.RequestLost, WriteFault.Late })
        {
            multiDc.Faults.NextWrites(fault);
            await WriteAsync(more: 100);
        }

        Assert.Equal((0, 3), (load.Counts.Lost, load.Counts.Unconfirmed));
    }

    [Fact]
    public async Task Writes_that_vanish_after_they_were_verified_are_counted_once()
    {
        await WriteAsync(more: 10 * PlaygroundLoad.Counters);
        var taken = await TakeBackAsync("counter/0", most: 1) + await TakeBackAsync("counter/1", most: long.MaxValue);

        // The load is stopped.
        await UntilAsync(counts => counts.Lost >= taken);
        await WriteAsync(more: 10 * PlaygroundLoad.Counters);

        Assert.InRange(taken, 2, long.MaxValue);
        Assert.Equal(taken, load.Counts.Lost);
    }

    // A last write of the load may still be on its way.
    private async Task<long> TakeBackAsync(string key, long most)
    {
        var value = long.Parse(await multiDc.Client.Keyspace(PlaygroundLoad.Keyspace).GetStringAsync(key) ?? "0");
        var taken = Math.Min(value, most);
        return await multiDc.Client.CompareAndSetAsync(PlaygroundLoad.Keyspace, key, $"{value}", $"{value - taken}") is Applied
            ? taken
            : await TakeBackAsync(key, most);
    }

    // Returns when all writes have been read back.
    private async Task WriteAsync(int more)
    {
        var wanted = load.Counts.Acknowledged + more;
        load.IsRunning = true;
        await UntilAsync(counts => counts.Acknowledged >= wanted);
        load.IsRunning = false;
        await UntilAsync(static counts => counts.Verified + counts.Lost == counts.Acknowledged);
    }

    private async Task UntilAsync(Func<LoadCounts, bool> holds)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!holds(load.Counts))
        {
            time.Advance(PlaygroundLoad.Pause);
            await Task.Delay(1, patience.Token);
        }
    }
}
