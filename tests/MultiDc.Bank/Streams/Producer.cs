using MultiDc.OrleansStreams;
using Orleans.Streams;

namespace MultiDc.Bank.Streams;

/// <summary>Publishes numbered events to one stream and logs their outcomes. It never publishes an event twice.</summary>
internal sealed class Producer(string name, IAsyncStream<NumberedEvent> stream, EventFile events)
{
    private const int MaxAttempts = 10;

    private int lastNumber;

    public string Key { get; } = stream.StreamId.GetKeyAsString();

    /// <summary>True if the event was acknowledged.</summary>
    public async Task<bool> TryPublishAsync()
    {
        var item = new NumberedEvent(name, ++lastNumber);
        events.Write("sent", Key, item);
        try
        {
            await stream.OnNextAsync(item);
            events.Write("acknowledged", Key, item);
            return true;
        }
        catch (MultiDcStreamException exception)
        {
            var outcome = exception is StreamRejectedException ? "rejected" : "unknown";
            events.Write(outcome, Key, $"{name} {item.Number} {exception.Message.ReplaceLineEndings(" ")}");
            return false;
        }
    }

    public async Task PublishUntilAcknowledgedAsync()
    {
        for (var attempt = 1; !await TryPublishAsync(); attempt++)
        {
            if (attempt == MaxAttempts)
            {
                throw new TimeoutException($"Stream {Key} has acknowledged none of {MaxAttempts} events.");
            }
        }
    }
}
