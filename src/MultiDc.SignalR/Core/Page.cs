namespace MultiDc.SignalR.Core;

/// <summary>A position in the log of one activation of a router. The default stands for a server that has read nothing yet.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Cursor")]
internal readonly record struct Cursor([property: Id(0)] Guid Router, [property: Id(1)] long Position);

/// <summary>A batch, and how long the router has had it.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Arrival")]
internal sealed record Arrival([property: Id(0)] Batch Batch, [property: Id(1)] TimeSpan Age);

/// <summary>What a server reads from its router.</summary>
/// <param name="First">Where it begins. If that is not what the server has asked for, something may be lost.</param>
/// <param name="Next">Where the server continues.</param>
/// <param name="Arrivals">The batches.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SignalR.Page")]
internal sealed record Page([property: Id(0)] Cursor First, [property: Id(1)] Cursor Next, [property: Id(2)] Arrival[] Arrivals);
