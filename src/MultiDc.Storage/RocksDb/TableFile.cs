namespace MultiDc.Storage;

/// <summary>One of RocksDB's table files.</summary>
/// <param name="FirstKey">Its first key.</param>
/// <param name="LastKey">Its last key.</param>
/// <param name="Bytes">Its size.</param>
/// <param name="IsMerged">
/// True if it holds no deletion and only one version of each key. RocksDB marks such a file by setting all its sequence numbers to zero.
/// </param>
internal sealed record TableFile(byte[] FirstKey, byte[] LastKey, long Bytes, bool IsMerged)
{
    /// <summary>True if the file can have keys of a range with both its ends. Null: no end.</summary>
    public bool Overlaps(byte[]? first, byte[]? last) =>
        LastKey.AsSpan().SequenceCompareTo(first) >= 0 && (last is null || FirstKey.AsSpan().SequenceCompareTo(last) <= 0);
}
