using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Locks;

/// <summary>What the key of a lock contains for exactly as long as one holder has the lock. Pure.</summary>
/// <param name="key">The key.</param>
/// <param name="owner">Its value, which no other holder ever has, in whatever keyspace or system.</param>
/// <param name="token">The revision that wrote it.</param>
internal sealed class Holding(string key, string owner, Revision token)
{
    public const int ConditionCount = 2;

    private readonly byte[] keyBytes = Encoding.UTF8.GetBytes(key);
    private readonly Compare[] held = [When.ModifiedAt(key, token), When.ValueEquals(key, owner)];

    public string Key => key;

    public ReadOnlyMemory<byte> KeyBytes => keyBytes;

    public string Owner => owner;

    public Revision Token => token;

    /// <inheritdoc cref="LockIdentity.RaisesToken"/>
    public bool RaisesToken { get; init; }

    /// <summary>The conditions that hold exactly as long as the holder has the lock.</summary>
    public IReadOnlyList<Compare> Conditions => held;

    /// <summary>True if the entry of the key shows that the holder has the lock.</summary>
    public bool IsShownBy(KeyValueEntry? entry) => held.All(condition => condition.HoldsOf(entry));

    /// <summary>Creates a batch that changes something only while the lock is held. Otherwise it reads the lock's key.</summary>
    public BatchOperation Protect(IEnumerable<Compare>? conditions, IEnumerable<WriteOperation> operations) =>
        BatchOperation.Of([.. held, .. conditions ?? []], operations, [Do.Get(key)]);

    /// <summary>
    /// Describes a key of the batch that lacks the lock's tag. Null if there is none. Such a key may be in the lock's shard by chance, but
    /// then a program would work with few shards and fail with many.
    /// </summary>
    public string? DescribeStranger(BatchOperation batch)
    {
        var tag = HashRange.PartitionOf(keyBytes);
        foreach (var other in batch.Keys)
        {
            if (!HashRange.PartitionOf(other.Span).SequenceEqual(tag))
            {
                return $"the lock protects only keys with the tag {{{Encoding.UTF8.GetString(tag)}}}, "
                    + $"and '{Encoding.UTF8.GetString(other.Span)}' does not have it. Write other keys with the lock's Guard";
            }
        }

        return null;
    }
}
