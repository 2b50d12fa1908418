namespace MultiDc.Server.Basics;

/// <summary>
/// A Bloom filter of watched keys and prefixes, small enough for every frame. It matches all keys that were added. The more they are, the
/// more others it matches too.
/// </summary>
/// <param name="Lengths">Bit n: it has a prefix of n bytes. Longer ones are cut to <see cref="MaxPrefixBytes"/>.</param>
/// <param name="Hashes">Three bits for each prefix.</param>
internal readonly record struct WatchedKeys(ulong Lengths, ulong Hashes)
{
    private const int MaxPrefixBytes = 63;

    public bool IsEmpty => Lengths == 0;

    public static WatchedKeys Of(ReadOnlySpan<byte> prefix) =>
        prefix.Length > MaxPrefixBytes ? Of(prefix[..MaxPrefixBytes]) : new(1UL << prefix.Length, BitsOf(prefix));

    public WatchedKeys Union(WatchedKeys other) => new(Lengths | other.Lengths, Hashes | other.Hashes);

    public bool MayMatch(ReadOnlySpan<byte> key)
    {
        for (var left = Lengths; left != 0 && (int)ulong.TrailingZeroCount(left) is var length && length <= key.Length; left &= left - 1)
        {
            if ((BitsOf(key[..length]) & ~Hashes) == 0)
            {
                return true;
            }
        }

        return false;
    }

    // A shift takes the lowest six bits of its count.
    private static ulong BitsOf(ReadOnlySpan<byte> prefix)
    {
        var hash = (int)System.IO.Hashing.XxHash3.HashToUInt64(prefix);
        return (1UL << hash) | (1UL << (hash >> 6)) | (1UL << (hash >> 12));
    }
}
