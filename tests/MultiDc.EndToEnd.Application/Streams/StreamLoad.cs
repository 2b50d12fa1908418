using System.Security.Cryptography;
using Orleans.Streams;

namespace MultiDc.EndToEnd.Application.Streams;

/// <summary>The producers. A process runs one kind of load, once.</summary>
internal sealed class StreamLoad([FromKeyedServices(StreamSetup.Provider)] IStreamProvider provider, Chains chains, Ledger ledger)
{
    private const int BurstProducers = 256;
    private const int HotStreams = 4;
    private const int EventsPerBatch = 10;

    // Each gets an event every two minutes.
    private const int SleepyStreams = 480;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(250);

    private Task? running;
    private volatile bool isStopping;

    /// <summary>Publishes three events in two calls to each stream, as fast as possible.</summary>
    public void StartBurst(int streams) => running ??= Parallel.ForAsync(
        0, streams, new ParallelOptions { MaxDegreeOfParallelism = BurstProducers }, async (stream, _) =>
        {
            await PublishAsync(stream, first: 1, count: 2, bytes: 100);
            await PublishAsync(stream, first: 3, count: 1, bytes: 100);
        });

    /// <summary>Each second, publishes 160 kB to hot streams, wakes four sleeping streams, and sends four events along chains.</summary>
    public void StartSteady() => running ??= RepeatAsync(round => Task.WhenAll(Enumerable.Range(SleepyStreams, HotStreams)
        .Select(stream => PublishAsync(stream, (round * EventsPerBatch) + 1, EventsPerBatch, bytes: 1000))
        .Append(PublishAsync(round % SleepyStreams, (round / SleepyStreams) + 1, count: 1, bytes: 1000))
        .Append(RetryAsync(() => chains.FeedAsync(round % Chains.Count)))));

    /// <summary>Feeds all chains without a break, so that events are under way at any moment.</summary>
    public void StartChains() => running ??= Task.WhenAll(Enumerable.Range(0, Chains.Count).Select(async chain =>
    {
        while (!isStopping)
        {
            await RetryAsync(() => chains.FeedAsync(chain));
            await Task.Delay(RandomNumberGenerator.GetInt32(100));
        }
    }));

    public Task StopAsync()
    {
        isStopping = true;
        return running ?? Task.CompletedTask;
    }

    private async Task RepeatAsync(Func<int, Task> work)
    {
        using var timer = new PeriodicTimer(Round);
        for (var round = 0; await timer.WaitForNextTickAsync() && !isStopping; round++)
        {
            await work(round);
        }
    }

    private async Task PublishAsync(int stream, int first, int count, int bytes)
    {
        // The store cannot compress random bytes, so events that stay on its disk show.
        var now = TimeProvider.System.GetUtcNow();
        NumberedEvent[] events =
            [.. Enumerable.Range(first, count).Select(one => new NumberedEvent(stream, one, now, RandomNumberGenerator.GetBytes(bytes)))];
        await RetryAsync(() => provider.GetStream<NumberedEvent>(ReaderGrain.Namespace, $"{stream}").OnNextBatchAsync(events));
        ledger.NotePublished(count);
    }

    // Any call can time out on a busy machine.
    private async Task RetryAsync(Func<Task> call)
    {
        while (true)
        {
            try
            {
                await call();
                return;
            }
            catch (Exception exception)
            {
                ledger.NoteRetry();
                Console.WriteLine($"a producer retries after {exception.GetType().Name}: {exception.Message}");
                await Task.Delay(Round);
            }
        }
    }
}
