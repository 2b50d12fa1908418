namespace MultiDc.SignalR.Core;

/// <summary>Consecutive messages of one sender. Without any, it is a heartbeat. It has only durations, because clocks differ.</summary>
/// <param name="Sender">The process. A restart gives it a new id.</param>
/// <param name="First">The number of the first message. A sender numbers its messages from 1.</param>
/// <param name="Messages">The messages.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Batch")]
internal sealed record Batch([property: Id(0)] Guid Sender, [property: Id(1)] long First, [property: Id(2)] Message[] Messages)
{
    /// <summary>The age of the message before <see cref="First"/>. A connection that is younger has not missed it.</summary>
    [Id(3)]
    public TimeSpan AgeOfPrevious { get; init; }

    /// <summary>The sends of all messages below this number have returned.</summary>
    [Id(4)]
    public long Completed { get; init; }

    /// <summary>The age of the sender's latest message.</summary>
    [Id(5)]
    public TimeSpan AgeOfLatest { get; init; }

    /// <summary>True if an earlier batch is still on its way. The router refuses this one if it overtakes that.</summary>
    [Id(6)]
    public bool Follows { get; init; }

    /// <summary>The messages before <see cref="First"/> that the sender has discarded before the router accepted them.</summary>
    [Id(7)]
    public Skip? Skipped { get; init; }

    [Id(8)]
    public SilentSender[] Silent { get; init; } = [];

    /// <summary>True if the sender stops, and has no further message.</summary>
    [Id(9)]
    public bool IsLast { get; init; }

    public long Next => First + Messages.Length;
}

/// <summary>The messages from number <paramref name="First"/> on concerned only these <see cref="Core.Slots"/>.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Skip")]
internal sealed record Skip([property: Id(0)] long First, [property: Id(1)] int[] Slots);

/// <summary>What a server last heard from a silent sender. It tells the servers that were cut off what they lack.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.SilentSender")]
internal sealed record SilentSender(
    [property: Id(0)] Guid Sender, [property: Id(1)] long Completed, [property: Id(2)] TimeSpan AgeOfLatest);
