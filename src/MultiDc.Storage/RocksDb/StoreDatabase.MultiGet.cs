using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>RocksDB's batched lookup.</summary>
internal sealed partial class StoreDatabase
{
    // As rocksdb/c.h has them.
    private const int PerfCountsOnly = 2;
    private const PerfMetric BlockReadCount = (PerfMetric)2;

    private readonly ReadOptions latest = new();

    /// <summary>Looks up a few keys together. They must be in ascending order.</summary>
    public unsafe FoundRows GetMany(Family family, byte[][] keys, int maxBytes)
    {
        const byte areSorted = 1;
        using var lease = gate.Enter();
        var joined = new byte[keys.Sum(static key => key.Length)];
        nint[] starts = new nint[keys.Length], slices = new nint[keys.Length], errors = new nint[keys.Length];
        var lengths = Array.ConvertAll(keys, static key => (nuint)key.Length);
        var blocksBefore = CountBlocksReadByThread();
        fixed (byte* first = joined)
        fixed (nint* results = slices)
        {
            var offset = 0;
            for (var i = 0; i < keys.Length; i++)
            {
                keys[i].CopyTo(joined, offset);
                starts[i] = (nint)(first + offset);
                offset += keys[i].Length;
            }

            Native.Instance.rocksdb_batched_multi_get_cf(
                database.Handle, latest.Handle, family.Handle.Handle, (nuint)keys.Length, starts, lengths, (nint)results, errors,
                areSorted);
        }

        try
        {
            // Counting frees the text of every error.
            var succeeded = errors.Count(IsNone);
            var bytes = slices.Sum(static slice => (long)BytesOf(slice).Length);
            var values = succeeded == keys.Length && bytes <= maxBytes ? Array.ConvertAll(slices, CopyOf) : [];
            return new(values, bytes, HasReadFile: CountBlocksReadByThread() > blocksBefore);
        }
        finally
        {
            foreach (var slice in slices)
            {
                Native.Instance.rocksdb_pinnableslice_destroy(slice);
            }
        }
    }

    private static byte[]? CopyOf(nint slice) => slice == 0 ? null : BytesOf(slice).ToArray();

    private static unsafe ReadOnlySpan<byte> BytesOf(nint slice)
    {
        if (slice == 0)
        {
            return [];
        }

        var start = Native.Instance.rocksdb_pinnableslice_value(slice, out var length);
        return new ReadOnlySpan<byte>((void*)start, (int)length);
    }

    private static ulong CountBlocksReadByThread()
    {
        Native.Instance.rocksdb_set_perf_level(PerfCountsOnly);
        var context = Native.Instance.rocksdb_perfcontext_create();
        var count = Native.Instance.rocksdb_perfcontext_metric(context, BlockReadCount);
        Native.Instance.rocksdb_perfcontext_destroy(context);
        return count;
    }
}

/// <summary>The result of <see cref="StoreDatabase.GetMany"/>.</summary>
/// <param name="Values">The value of each key, or null if it does not exist. Empty if any lookup failed, or they are too large.</param>
/// <param name="Bytes">The size of the values that were read.</param>
/// <param name="HasReadFile">False if RocksDB had everything in memory.</param>
internal readonly record struct FoundRows(byte[]?[] Values, long Bytes, bool HasReadFile);
