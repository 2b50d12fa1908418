using MultiDc.Client;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.Grains;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Rows that nobody changes. They make the copy last long enough to be interrupted.</summary>
internal static class Ballast
{
    private const int RowsPerBatch = 50;

    // The rows of a group share a tag, so that they can be written in batches.
    private static readonly Rows[] Groups = [.. Enumerable.Range(0, 24).Select(static tag => new Rows($"row/{{{tag}}}/", 1000, 200))];

    public static Task WriteAsync(IMultiDcClient client) => Task.WhenAll(Groups.Select(rows => WriteAsync(client, rows)));

    public static Task RequireAllAsync(IMultiDcClient client) => Task.WhenAll(Groups.Select(rows => rows.RequireAllAsync(client)));

    private static async Task WriteAsync(IMultiDcClient client, Rows rows)
    {
        foreach (var numbers in Enumerable.Range(0, rows.Count).Chunk(RowsPerBatch))
        {
            var batch = BatchOperation.Of([], numbers.Select(number => new PutOperation(rows.KeyOf(number), rows.ValueOf(number))));
            await Until.SeenAsync(
                "rows are written", () => client.WriteAsync(SizedSystem.Keyspace, batch), static write => write is Applied);
        }
    }
}
