using System.Globalization;
using RocksDbSharp;

namespace MultiDc.Storage;

internal sealed partial class StoreDatabase
{
    public BacklogTable Backlogs { get; } = new();

    /// <summary>The size of a family's table files.</summary>
    public long TableBytesOf(Family family)
    {
        using var lease = gate.Enter();
        return long.Parse(database.GetProperty("rocksdb.live-sst-files-size", family.Handle), CultureInfo.InvariantCulture);
    }

    /// <summary>Reads entries until those after the first exceed the bytes. Nobody reads them again, so they bypass the cache.</summary>
    public List<byte[]> ReadBacklog(uint slot, ulong first, ulong last, long maxBytes)
    {
        using var lease = gate.Enter();
        var options = new ReadOptions().SetFillCache(false).SetIterateUpperBound(StoreKeys.Log(slot, last + 1));
        try
        {
            var (entries, bytes) = (new List<byte[]>(), 0L);
            using var iterator = database.NewIterator(Log.Handle, options);
            for (iterator.Seek(StoreKeys.Log(slot, first)); bytes <= maxBytes && Checked(iterator); iterator.Next())
            {
                entries.Add(iterator.Value());
                bytes += entries.Count > 1 ? entries[^1].Length : 0;
            }

            return entries;
        }
        finally
        {
            GC.KeepAlive(options);
        }
    }
}
