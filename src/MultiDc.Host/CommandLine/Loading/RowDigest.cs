using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace MultiDc.CommandLine.Loading;

/// <summary>Identifies what a file would write, whatever its name, its date and the options that read it are.</summary>
internal sealed class RowDigest
{
    private const int BlockRows = 4096;
    private const int BlockBytes = 1 << 20;

    private readonly XxHash128 hash = new();

    // The hash of all rows up to the end of each block.
    private readonly List<UInt128> blocks = [];
    private int bytesInBlock;

    public long Rows { get; private set; }

    public byte[]? FirstKey { get; private set; }

    public bool IsAtEndOfBlock { get; private set; }

    public void Add(Row row)
    {
        Rows++;
        FirstKey ??= row.KeyBytes;
        hash.Append(MemoryMarshal.AsBytes<int>([row.KeyBytes.Length, row.ValueBytes.Length]));
        hash.Append(row.KeyBytes);
        hash.Append(row.ValueBytes);
        if (row.Expires is { } expires)
        {
            hash.Append(BitConverter.GetBytes(expires.UtcTicks));
        }

        bytesInBlock += row.KeyBytes.Length + row.ValueBytes.Length;
        IsAtEndOfBlock = Rows % BlockRows == 0 || bytesInBlock >= BlockBytes;
        if (IsAtEndOfBlock)
        {
            blocks.Add(hash.GetCurrentHashAsUInt128());
            bytesInBlock = 0;
        }
    }

    /// <summary>The other digest must have at least one complete block.</summary>
    public bool BeginsWithBlocksOf(RowDigest other) =>
        other.blocks.Count <= blocks.Count && other.blocks[^1] == blocks[other.blocks.Count - 1];

    public override string ToString() => Convert.ToHexStringLower(hash.GetCurrentHash());
}
