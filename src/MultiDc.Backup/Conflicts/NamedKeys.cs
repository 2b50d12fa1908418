using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Counts the keys that clients change during a restore, and names the first ones in notices. Calls can overlap.</summary>
internal sealed class NamedKeys(SystemWork work, KeyspaceDescriptor keyspace)
{
    private const int MaxNamed = 1000;

    private readonly HashSet<string> named = [];
    private long count;

    public long Count => Interlocked.Read(ref count);

    public void Add(ReadOnlyMemory<byte> key, string outcome)
    {
        lock (named)
        {
            // A restore can visit a key twice, when it repeats a batch.
            if (named.Count < MaxNamed && !named.Add(Convert.ToHexString(key.Span)))
            {
                return;
            }

            var number = Interlocked.Increment(ref count);
            if (number <= MaxNamed)
            {
                var more = number == MaxNamed ? ". Further keys are only counted" : "";
                work.Progress.Notice($"{keyspace.Name}: key {Shown.Quoted(key.Span)} {outcome}{more}");
            }
        }
    }
}
