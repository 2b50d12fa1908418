using System.Text;

namespace MultiDc.Simulation.Transactions;

/// <summary>
/// All that has become of one key. Its values are the truth: a transaction changes them all at its commit. Its entries are what its shard
/// has stored, which follows at the finish.
/// </summary>
internal sealed class KeyRecord(int shard, int number, bool isList)
{
    public int Shard => shard;

    public bool IsList => isList;

    public string Name { get; init; } = $"{(char)('a' + shard)}{number}";

    public ReadOnlyMemory<byte> Bytes => Encoding.ASCII.GetBytes(Name);

    /// <summary>Null: absent.</summary>
    public List<(TimeSpan Since, string? Text)> Values { get; } = [(TimeSpan.Zero, null)];

    public List<(ulong Since, KeyValueEntry? Entry)> Entries { get; } = [(0, null)];

    public string? Value => Values[^1].Text;

    public KeyValueEntry? Entry => Entries[^1].Entry;

    /// <summary>The position of the present value.</summary>
    public int Latest => Values.Count - 1;

    /// <summary>True while a committed transaction has written it, and is not finished in its shard.</summary>
    public bool IsUnfinished { get; set; }

    /// <summary>The time before which its time to live must not end it.</summary>
    public TimeSpan LivesUntil { get; set; }

    public KeyValueEntry? EntryAt(Revision revision) => Entries.FindLast(one => one.Since <= revision.Value).Entry;

    public override string ToString() => Name;
}
