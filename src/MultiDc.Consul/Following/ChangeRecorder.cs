namespace MultiDc.Consul.Following;

/// <summary>Keeps the last change of each key with some prefixes, until it is taken. The <see cref="Mirror"/>'s lock guards it.</summary>
internal sealed class ChangeRecorder(string[] prefixes, bool hasValues, MemoryBudget budget)
{
    private Dictionary<string, Change>? changes = [];
    private long takenBytes;

    public void Add(string key, Change change)
    {
        if (changes is null || !Array.Exists(prefixes, prefix => key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            return;
        }

        var kept = hasValues || change.Entry is null ? change : change with { Entry = change.Entry with { Value = default } };
        var moreBytes = BytesOf(key, kept) - (changes.TryGetValue(key, out var former) ? BytesOf(key, former) : 0);
        if (budget.TryTake(moreBytes))
        {
            (changes[key], takenBytes) = (kept, takenBytes + moreBytes);
        }
        else
        {
            Lose();
        }
    }

    /// <summary>Notes that changes were missed.</summary>
    public void Lose()
    {
        Take();
        changes = null;
    }

    /// <summary>Returns the changes, and begins anew. Null if some are missing.</summary>
    public Dictionary<string, Change>? Take()
    {
        budget.Return(takenBytes);
        (var taken, changes, takenBytes) = (changes, [], 0);
        return taken;
    }

    private static long BytesOf(string key, Change change) => 256L + (3 * key.Length) + (change.Entry?.Value.Length ?? 0);
}
