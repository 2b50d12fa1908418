using MultiDc.Grains;

namespace MultiDc.Server.Basics;

/// <summary>Remembers why the splits that this silo drives do not advance. Any thread may use it.</summary>
internal sealed class SplitFailures(TimeProvider time)
{
    /// <summary>Shorter failures are normal, for example while the new shards elect their leaders.</summary>
    public static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(10);

    private readonly Lock access = new();
    private readonly Dictionary<string, Failure> failures = [];

    /// <summary>Null if no split is stalled.</summary>
    public StalledSplit[]? FindStalled()
    {
        lock (access)
        {
            var stalled = failures.Where(one => time.GetElapsedTime(one.Value.Since) >= StalledAfter)
                .Select(static one => new StalledSplit(one.Key, one.Value.Describe())).ToArray();
            return stalled.Length > 0 ? stalled : null;
        }
    }

    public void StepFailed(string keyspace, string obstacle)
    {
        lock (access)
        {
            var earlier = failures.GetValueOrDefault(keyspace);
            failures[keyspace] = new(earlier?.Since ?? time.GetTimestamp(), obstacle, earlier?.CallError);
        }
    }

    /// <summary>Records the error of a call, if the split's previous step has failed too.</summary>
    public void CallFailed(string keyspace, string error)
    {
        lock (access)
        {
            if (failures.TryGetValue(keyspace, out var failure))
            {
                failures[keyspace] = failure with { CallError = error };
            }
        }
    }

    /// <summary>The split has advanced or ended, or another silo drives it now.</summary>
    public void Forget(string keyspace)
    {
        lock (access)
        {
            failures.Remove(keyspace);
        }
    }

    private sealed record Failure(long Since, string Obstacle, string? CallError)
    {
        public string Describe() => CallError is null ? Obstacle : $"{Obstacle}. Last error: {CallError}";
    }
}
