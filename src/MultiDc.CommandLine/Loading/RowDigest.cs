using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace MultiDc.CommandLine.Loading;

/// <summary>Identifies what a file would write, whatever its name, its date and the options that read it are.</summary>
internal sealed class RowDigest
{
    private readonly XxHash128 hash = new();

    public long Rows { get; private set; }

    public byte[]? FirstKey { get; private set; }

    public void Add(Row row)
    {
        Rows++;
        FirstKey ??= row.KeyBytes;
        hash.Append(MemoryMarshal.AsBytes<int>([row.KeyBytes.Length, row.ValueBytes.Length]));
        hash.Append(row.KeyBytes);
        hash.Append(row.ValueBytes);
    }

    public override string ToString() => Convert.ToHexStringLower(hash.GetCurrentHash());
}
