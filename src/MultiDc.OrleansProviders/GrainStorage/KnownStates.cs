using MultiDc.Client.Patching;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// The stored bytes of the states that this silo has last read or written, so that the next write can send only its change. A value is
/// kept with its revision, and what a key has had at a revision never changes. So no failed write can make an entry wrong, and a missing
/// entry only costs bytes. If the budget is exceeded, the entries that were stored longest ago leave. Any thread may call it.
/// </summary>
internal sealed class KnownStates(ProviderMetrics metrics)
{
    private const int ShareOfMemory = 32;
    private const int OverheadOfEntry = 256;

    private readonly Lock gate = new();
    private readonly Dictionary<Name, LinkedListNode<Entry>> entries = [];
    private readonly LinkedList<Entry> byAge = [];

    public long MaxBytes { get; init; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / ShareOfMemory;

    public long Bytes { get; private set; }

    /// <summary>The value that the key has had at this revision. Empty if it is not known.</summary>
    public ReadOnlyMemory<byte> Find(Name name, ulong revision)
    {
        lock (gate)
        {
            return entries.TryGetValue(name, out var node) && node.Value.Revision == revision ? node.Value.Value : default;
        }
    }

    /// <summary>Replaces what is known of a key. The store must have confirmed the value at this revision.</summary>
    public void Remember(Name name, ulong revision, ReadOnlyMemory<byte> value)
    {
        lock (gate)
        {
            Remove(name);
            var entry = new Entry(name, revision, value);
            if (value.Length < PatchEncoder.MinValueBytes || entry.Bytes > MaxBytes)
            {
                return;
            }

            while (Bytes + entry.Bytes > MaxBytes)
            {
                Remove(byAge.First!.Value.Name);
            }

            entries[name] = byAge.AddLast(entry);
            Count(entry.Bytes);
        }
    }

    public void Forget(Name name)
    {
        lock (gate)
        {
            Remove(name);
        }
    }

    /// <summary>Forgets a key when its activation ends. Call it on the activation's turn.</summary>
    public void ForgetAfter(IGrainContext activation, Name name)
    {
        lock (gate)
        {
            // Most states are too small to be remembered.
            if (!entries.ContainsKey(name))
            {
                return;
            }
        }

        if (activation.GetComponent<AwaitedNames>() is not { } awaited)
        {
            activation.SetComponent(awaited = []);
        }

        if (awaited.Add(name))
        {
            activation.Deactivated.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => Forget(name));
        }
    }

    private void Remove(Name name)
    {
        if (entries.Remove(name, out var node))
        {
            byAge.Remove(node);
            Count(-node.Value.Bytes);
        }
    }

    private void Count(long bytes)
    {
        Bytes += bytes;
        metrics.KnownStateBytes.Add(bytes);
    }

    /// <summary>A state's key. Two storages can have the same key in different keyspaces.</summary>
    public readonly record struct Name(StateStore Store, string Key);

    private readonly record struct Entry(Name Name, ulong Revision, ReadOnlyMemory<byte> Value)
    {
        public long Bytes => OverheadOfEntry + (sizeof(char) * Name.Key.Length) + Value.Length;
    }

    private sealed class AwaitedNames : HashSet<Name>;
}
