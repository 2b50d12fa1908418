using System.Collections.Concurrent;

namespace MultiDc.OrleansStreams.Tests.Support;

/// <summary>What grains and observers have seen, by a key that each test chooses. All hosts of a world share one.</summary>
public sealed class Journal
{
    private readonly ConcurrentDictionary<string, ConcurrentQueue<string>> lines = new();

    public string[] this[string key] => lines.TryGetValue(key, out var found) ? [.. found] : [];

    public Task AddAsync(string key, object? line)
    {
        lines.GetOrAdd(key, static _ => new()).Enqueue($"{line}");
        return Task.CompletedTask;
    }
}
