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

    /// <summary>The first key, quoted for a message.</summary>
    public string? First { get; private set; }

    public void Add(ReadOnlyMemory<byte> key, string outcome)
    {
        lock (named)
        {
            // A restore can visit a key twice, such as in a keyspace with a quota.
            if (named.Count < MaxNamed && !named.Add(Convert.ToHexString(key.Span)))
            {
                return;
            }

            First ??= Shown.Quoted(key.Span);
            var number = Interlocked.Increment(ref count);
            if (number <= MaxNamed)
            {
                var more = number == MaxNamed ? ". Further keys are only counted" : "";
                work.Progress.Notice($"{keyspace.Name}: key {Shown.Quoted(key.Span)} {outcome}{more}");
            }
        }
    }
}
