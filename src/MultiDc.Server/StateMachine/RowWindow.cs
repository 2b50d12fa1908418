using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// Reads the rows of one apply from a database, several in a round trip. The store's rows do not change until that apply ends.
/// </summary>
/// <param name="state">Must take several reads at once.</param>
/// <param name="keys">The keys that the entries name, in their order. Other rows are read one by one.</param>
internal sealed class RowWindow(IReplicaState state, IEnumerable<ReadOnlyMemory<byte>> keys)
{
    private const int MaxKeys = 2048;
    private const int RowsAtOnce = 16;
    private const int LargeRowBytes = 64 * 1024;

    private readonly List<ReadOnlyMemory<byte>> unread =
        [.. keys.Take(MaxKeys).Distinct(ByteMemoryComparer.Instance).Select(static key => StateRows.EntryKey(key.Span))];

    private List<ReadOnlyMemory<byte>> rows = [];
    private ReadOnlyMemory<byte>?[] values = [];

    public async ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> row)
    {
        if (rows.FindIndex(IsRow) is >= 0 and var known)
        {
            return values[known];
        }

        var first = unread.FindIndex(IsRow);
        if (first < 0)
        {
            return await state.GetAsync(row);
        }

        // Many shards apply at once, so they must not hold many large values each.
        var areSmall = values.Length > 0 && !values.Any(static value => value?.Length > LargeRowBytes);
        rows = unread.GetRange(first, Math.Min(areSmall ? RowsAtOnce : 1, unread.Count - first));
        unread.RemoveRange(first, rows.Count);
        values = await Task.WhenAll(rows.Select(next => state.GetAsync(next).AsTask()));
        return values[0];

        bool IsRow(ReadOnlyMemory<byte> other) => other.Span.SequenceEqual(row.Span);
    }
}
