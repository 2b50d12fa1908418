using System.Collections.Concurrent;
using MultiDc.Client;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>Keeps writing new keys, and remembers which writes were acknowledged.</summary>
internal sealed class AcknowledgedWrites : IAsyncDisposable
{
    private const int Writers = 4;

    private readonly ConcurrentQueue<string> acknowledged = new();
    private readonly ConcurrentQueue<WriteResult> failures = new();
    private readonly IMultiDcClient client;
    private readonly Task writing;
    private volatile bool isEnding;

    public AcknowledgedWrites(IMultiDcClient client)
    {
        this.client = client;
        writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(WriteAsync));
    }

    public IReadOnlyCollection<WriteResult> Failures => failures;

    public Task WaitForMoreAsync()
    {
        var goal = acknowledged.Count + 50;
        return Until.SeenAsync(() => Task.FromResult(acknowledged.Count), count => count >= goal);
    }

    /// <summary>Stops writing, and reads every acknowledged key. Returns their number.</summary>
    public async Task<int> VerifyAsync()
    {
        await DisposeAsync();
        foreach (var keys in acknowledged.Chunk(100))
        {
            Assert.Equal(keys.AsEnumerable(), await Task.WhenAll(keys.Select(key => client.Keyspace("default").GetStringAsync(key))));
        }

        return acknowledged.Count;
    }

    public async ValueTask DisposeAsync()
    {
        isEnding = true;
        await writing;
    }

    private async Task WriteAsync(int writer)
    {
        for (var number = 0; !isEnding; number++)
        {
            var key = $"{writer}/{number}";
            var result = await client.PutAsync("default", key, key);
            if (result is Applied)
            {
                acknowledged.Enqueue(key);
            }
            else
            {
                failures.Enqueue(result);
            }

            await Task.Delay(200);
        }
    }
}
