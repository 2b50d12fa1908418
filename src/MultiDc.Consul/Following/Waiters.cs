namespace MultiDc.Consul.Following;

/// <summary>What a query waits for: a name, or all names that begin so.</summary>
internal readonly record struct Topic(string Name, bool IsPrefix = false)
{
    // No key of Consul's API begins with '#'.
    public static Topic Sessions => new("#sessions");

    public static Topic Registry => new("#registry");

    public static Topic Registrations => new("#registrations");

    public static Topic OfGroup(string group) => new($"#{group.ToLowerInvariant()}");

    public bool Covers(string name) => IsPrefix ? name.StartsWith(Name, StringComparison.Ordinal) : name == Name;
}

/// <summary>What has woken a query.</summary>
/// <param name="Revision">The revision of the change.</param>
/// <param name="Entry">For a key: its new entry. Null if it was deleted.</param>
internal sealed record Change(ulong Revision, KeyValueEntry? Entry = null);

/// <summary>The queries that wait. A change wakes only those of its own topics. Safe for concurrent use.</summary>
internal sealed class Waiters
{
    private readonly Lock gate = new();
    private readonly Dictionary<string, HashSet<Waiter>> ofNames = [];
    private readonly Dictionary<string, HashSet<Waiter>> ofPrefixes = [];

    /// <summary>Begins to wait. Do that before you read, so that no change comes in between.</summary>
    public Waiter Add(Topic[] topics)
    {
        var waiter = new Waiter(this, topics);
        lock (gate)
        {
            foreach (var topic in topics)
            {
                TableOf(topic).TryAdd(topic.Name, []);
                TableOf(topic)[topic.Name].Add(waiter);
            }
        }

        return waiter;
    }

    public void Wake(string name, Change change)
    {
        lock (gate)
        {
            Wake(ofNames.GetValueOrDefault(name), change);
            var prefixes = ofPrefixes.GetAlternateLookup<ReadOnlySpan<char>>();
            for (var length = 1; length <= name.Length && ofPrefixes.Count > 0; length++)
            {
                Wake(prefixes.TryGetValue(name.AsSpan(0, length), out var waiters) ? waiters : null, change);
            }
        }
    }

    /// <summary>Wakes all, because changes may have been missed.</summary>
    public void WakeAll()
    {
        lock (gate)
        {
            foreach (var waiters in ofNames.Values.Concat(ofPrefixes.Values))
            {
                Wake(waiters, null);
            }
        }
    }

    private static void Wake(HashSet<Waiter>? waiters, Change? change)
    {
        if (waiters is not null)
        {
            foreach (var waiter in waiters)
            {
                waiter.Wake(change);
            }
        }
    }

    private Dictionary<string, HashSet<Waiter>> TableOf(Topic topic) => topic.IsPrefix ? ofPrefixes : ofNames;

    private void Remove(Waiter waiter, Topic[] topics)
    {
        lock (gate)
        {
            foreach (var topic in topics)
            {
                if (TableOf(topic).TryGetValue(topic.Name, out var waiters) && waiters.Remove(waiter) && waiters.Count == 0)
                {
                    TableOf(topic).Remove(topic.Name);
                }
            }
        }
    }

    /// <summary>One query. It is woken once.</summary>
    internal sealed class Waiter(Waiters all, Topic[] topics) : IDisposable
    {
        private readonly TaskCompletionSource<Change?> woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The first change. Null if it is not known what has changed.</summary>
        public Task<Change?> Woken => woken.Task;

        public void Wake(Change? change) => woken.TrySetResult(change);

        public void Dispose() => all.Remove(this, topics);
    }
}
