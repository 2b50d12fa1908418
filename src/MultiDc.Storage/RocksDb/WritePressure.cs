using System.Globalization;
using System.Text.RegularExpressions;

namespace MultiDc.Storage;

/// <summary>
/// Measures how near RocksDB is to a stall. A stall of one family holds up all writes, even a vote. So the pressure reaches 1 before each
/// of RocksDB's own limits.
/// </summary>
internal sealed partial class WritePressure(StoreDatabase database)
{
    /// <summary>RocksDB delays writes at this many files of level 0 in a family.</summary>
    public const int DelayAtFiles = 64;

    public const int StopAtFiles = 96;

    /// <summary>RocksDB stops writes at this many unflushed memtables in a family, and delays them at one less.</summary>
    public const int StopAtMemtables = 6;

    // RocksDB's default.
    private const long DelayAtPendingBytes = 64L << 30;

    private readonly StoreDatabase.Family[] families = [database.State, database.Log, database.Hard];

    public StoreLoad Measure()
    {
        try
        {
            return new(families.Max(PressureOf), Number(database.State, "rocksdb.num-running-compactions") > 0);
        }
        catch (ObjectDisposedException)
        {
            // The next write gets the same exception.
            return StoreLoad.None;
        }
    }

    /// <summary>How often RocksDB has decided to delay or stop writes since it was opened.</summary>
    public long CountStalls()
    {
        try
        {
            return families.SelectMany(family => Totals().Matches(database.Describe(family, "rocksdb.cf-write-stall-stats")))
                .Sum(static total => long.Parse(total.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
        }
        catch (ObjectDisposedException)
        {
            // The metrics end a moment after the database.
            return 0;
        }
    }

    private double PressureOf(StoreDatabase.Family family)
    {
        var files = Between(Number(family, "rocksdb.num-files-at-level0"), DelayAtFiles / 4, DelayAtFiles * 3 / 4);
        var memtables = Between(Number(family, "rocksdb.num-immutable-mem-table"), 1, StopAtMemtables - 2);
        var bytes = Between(Number(family, "rocksdb.estimate-pending-compaction-bytes"), DelayAtPendingBytes / 8, DelayAtPendingBytes / 2);
        return Math.Max(files, Math.Max(memtables, bytes));
    }

    private double Number(StoreDatabase.Family family, string property) =>
        double.Parse(database.Describe(family, property), CultureInfo.InvariantCulture);

    private static double Between(double value, long low, long high) => Math.Clamp((value - low) / (high - low), 0, 1);

    [GeneratedRegex(@"total-(?:delays|stops): (\d+)")]
    private static partial Regex Totals();
}
