using System.Diagnostics.Metrics;

namespace MultiDc.EndToEnd.Application.Streams;

/// <summary>Checks the order of every event that arrives in this process, and keeps the figures of its report.</summary>
internal sealed class Ledger : IDisposable
{
    private readonly Lock gate = new();
    private readonly Dictionary<int, int> lastNumbers = [];
    private readonly MeterListener listener = new();
    private List<double> latencies = [];
    private string? violation;
    private long published;
    private long retries;
    private long arrived;
    private long repeated;
    private long activeStreams;

    public Ledger()
    {
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "multidc.orleans.streams.active")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, change, _, _) => Interlocked.Add(ref activeStreams, change));
        listener.Start();
    }

    public void NotePublished(int events) => Interlocked.Add(ref published, events);

    public void NoteRetry() => Interlocked.Increment(ref retries);

    public void NoteViolation(string what) => Interlocked.CompareExchange(ref violation, what, null);

    public void NoteArrival(NumberedEvent item)
    {
        lock (gate)
        {
            var last = lastNumbers.GetValueOrDefault(item.Stream);
            if (item.Number <= last)
            {
                repeated++;
                return;
            }

            if (item.Number != last + 1)
            {
                NoteViolation($"event {item.Number} of stream {item.Stream} came after event {last}");
            }

            lastNumbers[item.Stream] = item.Number;
            latencies.Add((TimeProvider.System.GetUtcNow() - item.SentAt).TotalMilliseconds);
            arrived++;
        }
    }

    public StreamReport Report(int activations)
    {
        GC.Collect();
        var liveBytes = GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
        lock (gate)
        {
            double[] sorted = [.. latencies.DefaultIfEmpty().Order()];
            latencies = [];
            return new(
                published, retries, arrived, repeated, violation, activeStreams, activations, liveBytes,
                sorted[sorted.Length / 2], sorted[sorted.Length * 99 / 100]);
        }
    }

    public void Dispose() => listener.Dispose();
}
