using System.Text;
using MultiDc.Client.Snapshots;
using MultiDc.Grains;

namespace MultiDc.Client.Tests;

/// <summary>Scans and changes that do not fit into memory, compared with a dictionary.</summary>
public sealed class SpillTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(5_000, false)]
    [InlineData(int.MaxValue, true)]
    public void The_result_does_not_depend_on_the_memory_limit(long memoryBytes, bool backwards)
    {
        const ulong Cut = 500;
        var random = new Random(7);
        var order = new KeyOrder(backwards);
        var expected = Enumerable.Range(0, 300).Where(static number => number % 3 > 0).Select(number => Entry(number, 1))
            .ToDictionary(static entry => entry.KeyText());
        using var builder = new SnapshotBuilder(order, memoryBytes);
        using var changes = new ChangeBuffer(new ScanRequest("k"u8.ToArray(), null, 1, default) { Backwards = backwards }, memoryBytes);
        expected.Values.OrderBy(static entry => entry.Key, order).ToList().ForEach(builder.Add);

        for (var revision = 2UL; revision < 600; revision++)
        {
            var entry = Entry(random.Next(300), revision);
            var isDelete = random.Next(3) == 0;
            changes.Add(0, new(new(revision), [new(entry.Key, isDelete ? null : entry, null), new("other"u8.ToArray(), null, null)]));
            if (revision <= Cut)
            {
                expected.Remove(entry.KeyText());
                if (!isDelete)
                {
                    expected.Add(entry.KeyText(), entry);
                }
            }
        }

        var result = builder.Build(changes.Read(WatchToken.OfAllShards("shop", [new(Cut)])));
        Assert.Equal(expected.Values.OrderBy(static entry => entry.Key, order).Select(Describe), result.Select(Describe));
    }

    private static KeyValueEntry Entry(int number, ulong revision) => new(
        Encoding.UTF8.GetBytes($"k{number}"), Encoding.UTF8.GetBytes(new string('v', number % 7)), new(1), new(revision), revision + 3,
        new((ulong)number));

    private static string Describe(KeyValueEntry entry) => $"{entry} {entry.ValueText()}";
}
