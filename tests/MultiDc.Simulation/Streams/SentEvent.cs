using MultiDc.OrleansStreams.Core;

namespace MultiDc.Simulation.Streams;

/// <summary>An event that the application has created, and what has become of it. Its payload is its number.</summary>
internal sealed class SentEvent(StreamLedger stream, int number, string producer, SentEvent? cause)
{
    public StreamLedger Stream => stream;

    public int Number { get; } = number;

    public string Producer => producer;

    /// <summary>The event of the previous stream whose handler has published this one.</summary>
    public SentEvent? Cause => cause;

    public StreamEvent Content { get; } = new(BitConverter.GetBytes(number), []);

    public bool IsPoison { get; set; }

    public bool FailsOnce { get; set; }

    public bool BreaksFilters { get; init; }

    /// <summary>True if it was published directly, and its producer has not heard that it was not stored.</summary>
    public bool IsOffered { get; set; }

    /// <summary>The revision at which it was committed to an outbox, or zero.</summary>
    public ulong InOutboxAt { get; set; }

    /// <summary>The revision at which it was appended to its stream, or zero.</summary>
    public ulong StoredAt { get; set; }

    public Position Position { get; set; }

    /// <summary>The application's stream filter.</summary>
    public bool Matches(Subscriber subscriber) => subscriber.FilterData is null || Number % 2 == 0;

    public bool BreaksFilterOf(Subscriber subscriber) => BreaksFilters && subscriber.FilterData is not null;

    public override string ToString() => $"event {Number} of {stream} (token {Position})";
}
