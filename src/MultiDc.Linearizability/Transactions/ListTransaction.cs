namespace MultiDc.Linearizability;

/// <summary>
/// One transaction of a history in which each key holds a list of numbers. All lists are empty at the start. A plain get or append is a
/// transaction of one step. Times are in nanoseconds, on one clock for all clients.
/// </summary>
/// <param name="Client">The client. It is only printed.</param>
/// <param name="Start">When the client began it.</param>
/// <param name="End">When the client got the answer. Needed if the result is Ok, and ignored otherwise.</param>
/// <param name="Result">What the client knows about the outcome. Reads count only if it is Ok.</param>
/// <param name="Steps">What it did, in order.</param>
public sealed record ListTransaction(int Client, long Start, long? End, OperationResult Result, IReadOnlyList<ListStep> Steps);

/// <summary>A <see cref="ListAppend"/> or a <see cref="ListRead"/>.</summary>
/// <param name="Key">The key of the list.</param>
public abstract record ListStep(string Key);

/// <summary>Appends a number, which no other step of the history appends to this key.</summary>
/// <param name="Key">The key of the list.</param>
/// <param name="Number">The number.</param>
public sealed record ListAppend(string Key, long Number) : ListStep(Key);

/// <summary>Reads a whole list.</summary>
/// <param name="Key">The key of the list.</param>
/// <param name="Numbers">What the read returned, with the earlier appends of its own transaction.</param>
public sealed record ListRead(string Key, IReadOnlyList<long> Numbers) : ListStep(Key);
