namespace MultiDc.Upgrade.Frozen;

/// <summary>A kind of data. Frozen facts name it and hold its values, so a kind is never renamed, changed or removed.</summary>
/// <param name="Name">The first column of its facts.</param>
/// <param name="StoreAsync">Stores it under a name, and returns what every later release must read, without reading that back.</param>
/// <param name="ReadAsync">Returns what it finds under a name.</param>
internal sealed record DataKind(string Name, Func<string, Task<string>> StoreAsync, Func<string, Task<string>> ReadAsync);
