using Microsoft.Extensions.Logging;

namespace MultiDc.Bank.Streams;

/// <summary>Keeps publishing to one stream, and observes whether its consumers make progress.</summary>
internal sealed partial class StreamLoad(Producer producer, TimeSpan pause, IGrainFactory grains, ILogger logger)
{
    private const int EventsAtOnce = 3;
    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(1);

    private Task running = Task.CompletedTask;
    private volatile bool isStopping;
    private int published;
    private int arrived;
    private int counted;

    /// <summary>How often the producer, the plain consumer and the end of the chain were seen to advance.</summary>
    public string Successes => $"{published} {arrived} {counted}";

    public async Task StartAsync()
    {
        await producer.PublishUntilAcknowledgedAsync();
        running = Task.WhenAll(
            PublishAsync(),
            ObserveAsync(grains.GetGrain<IArrivalsGrain>(producer.Key).CountAsync, () => arrived++),
            ObserveAsync(grains.GetGrain<IChainGrain>(ChainGrain.KeysFrom(producer.Key)[^1]).CountAsync, () => counted++));
    }

    public async Task StopAsync()
    {
        isStopping = true;
        await running;

        // Once a later event is acknowledged, an earlier one with an unknown outcome can no longer be stored.
        await producer.PublishUntilAcknowledgedAsync();
    }

    private async Task PublishAsync()
    {
        while (!isStopping)
        {
            // The order must also hold for a producer that does not await each event.
            var outcomes = await Task.WhenAll(Enumerable.Range(0, EventsAtOnce).Select(_ => producer.TryPublishAsync()));
            published += outcomes[^1] ? 1 : 0;
            await Task.Delay(pause);
        }
    }

    private async Task ObserveAsync(Func<Task<int>> count, Action onGrowth)
    {
        var before = 0;
        while (!isStopping)
        {
            await Task.Delay(LookPause);
            try
            {
                var now = await count();
                if (now > before)
                {
                    onGrowth();
                }

                before = now;
            }
            catch (Exception exception)
            {
                LogUnreachable(logger, producer.Key, exception.GetBaseException().Message);
            }
        }
    }

    [LoggerMessage(7951, LogLevel.Warning, "A consumer of stream {Stream} did not answer: {Reason}")]
    public static partial void LogUnreachable(ILogger logger, string stream, string reason);
}
