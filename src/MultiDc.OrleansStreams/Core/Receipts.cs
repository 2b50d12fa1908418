namespace MultiDc.OrleansStreams.Core;

/// <summary>Remembers what a stream has appended, so that a retry appends nothing twice.</summary>
internal sealed class Receipts(StreamHead head)
{
    /// <summary>Only the time in which the stream is active counts, so a wrong clock cannot shorten it.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private readonly Dictionary<Guid, LastCall> producers =
        head.Producers.ToDictionary(static one => one.Id, static one => new LastCall(one.Sequence, TimeSpan.FromSeconds(-one.Age)));

    private readonly List<OutboxReceipt> outboxes = [.. head.Outboxes];

    public IReadOnlyList<OutboxReceipt> Outboxes => outboxes;

    public bool Covers(StreamRequest.Publish call) => producers.TryGetValue(call.Producer, out var last) && call.Sequence <= last.Sequence;

    /// <summary>False if there are too many producers.</summary>
    public bool TryAdd(StreamRequest.Publish call, TimeSpan now)
    {
        if (!producers.ContainsKey(call.Producer))
        {
            Expire(now);
            if (producers.Count >= StreamLimits.Producers)
            {
                return false;
            }
        }

        producers[call.Producer] = new(call.Sequence, now);
        return true;
    }

    public void Add(OutboxReceipt receipt) => outboxes.Add(receipt);

    public OutboxReceipt? FindOutbox(string source) => outboxes.Find(one => one.Source == source);

    /// <summary>Call it only when the entries' keys are certainly gone.</summary>
    public void Forget(OutboxReceipt receipt) => outboxes.Remove(receipt);

    public StreamHead WriteTo(StreamHead next, TimeSpan now)
    {
        Expire(now);
        var calls = producers.Select(one => new ProducerReceipt(one.Key, one.Value.Sequence, (int)(now - one.Value.At).TotalSeconds));
        return next with { Producers = [.. calls], Outboxes = [.. outboxes] };
    }

    private void Expire(TimeSpan now)
    {
        foreach (var (producer, last) in producers)
        {
            if (now - last.At > Lifetime)
            {
                producers.Remove(producer);
            }
        }
    }

    private readonly record struct LastCall(long Sequence, TimeSpan At);
}
